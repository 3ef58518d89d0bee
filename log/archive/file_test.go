package archive

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
)

// samples have all that a record can have.
var samples = []log.Record{
	{Offset: 3, Timestamp: 1447286400123, Key: []byte("k"), Value: []byte(`{"city":"Oslo"}`),
		Headers: []crdt.Header{{Key: "b", Value: []byte("1")}, {Key: "a", Value: []byte{}}, {Key: "b"}, {Key: "\xff"}}},
	{Offset: 4, Timestamp: log.NoTimestamp, Value: []byte(`{"city":"Oslo"}`)},
	{Offset: 9, Timestamp: 0, Key: []byte{}, Headers: []crdt.Header{{}}},
}

func encoded(t interface{ Fatal(...any) }, from int64, records []log.Record) []byte {
	s := summary{Log: "east/rides/id/0/", From: from, Next: from + 1}
	if n := len(records); n > 0 {
		s.Last = linkTo(&records[n-1])
		s.Next = s.Last.After
	}
	content, err := encode(s, records)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestAFileHoldsRecordsExactly(t *testing.T) {
	nullable := rapid.OneOf(rapid.Just([]byte(nil)), rapid.Just([]byte{}), rapid.SliceOfN(rapid.Byte(), 1, 300))
	header := rapid.Custom(func(t *rapid.T) crdt.Header {
		return crdt.Header{Key: string(nullable.Draw(t, "name")), Value: nullable.Draw(t, "value")}
	})
	record := rapid.Custom(func(t *rapid.T) log.Record {
		return log.Record{Timestamp: rapid.OneOf(rapid.Just(int64(log.NoTimestamp)), rapid.Int64Min(0)).Draw(t, "timestamp"),
			Key: nullable.Draw(t, "key"), Value: nullable.Draw(t, "value"), Headers: append([]crdt.Header(nil), rapid.SliceOfN(header, 0, 4).Draw(t, "headers")...)}
	})
	var f file // as a consumer does, it decodes into what held another file
	rapid.Check(t, func(t *rapid.T) {
		var want []log.Record
		for _, r := range rapid.SliceOf(record).Draw(t, "records") {
			for range rapid.SampledFrom([]int{1, 1, 1, 9, 1500}).Draw(t, "times") { // long runs fill several pages
				r.Offset = int64(2 * len(want))
				want = append(want, r)
			}
		}
		if err := f.decode(encoded(t, 0, want)); err != nil || len(f.records) != len(want) {
			t.Fatalf("%d of %d records: %v", len(f.records), len(want), err)
		}
		for i := range want {
			if !reflect.DeepEqual(f.records[i], want[i]) {
				t.Fatalf("%#v became %#v", want[i], f.records[i])
			}
		}
	})
}

func TestAChangedOrShortFileIsNeverReadAsOtherRecords(t *testing.T) {
	content := encoded(t, 0, samples)
	var whole, f file
	must(t, whole.decode(content))
	for i := range content {
		if err := f.decode(content[:i]); !errors.Is(err, errDamaged) {
			t.Fatalf("the first %d of %d bytes: %v", i, len(content), err)
		}
		for _, bit := range []byte{1, 0x80} {
			content[i] ^= bit
			err := f.decode(content)
			if err == nil && (f.summary != whole.summary || !reflect.DeepEqual(f.records, samples)) || err != nil && !errors.Is(err, errDamaged) {
				t.Fatalf("with byte %d changed: %+v, %v, %v", i, f.summary, f.records, err)
			}
			content[i] ^= bit
		}
	}
}

// sealed returns a file of pages whose checksums are right.
func sealed(t testing.TB, s summary, pages []byte) []byte {
	content := append([]byte(magic), pages...)
	s.PagesEnd, s.Checksum = len(content), checksum(content)
	text, err := json.Marshal(s)
	must(t, err)
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), &format.FileMetaData{
		KeyValueMetadata: []format.KeyValue{{Key: summaryKey, Value: string(text)}, {Key: checksumKey, Value: checksumText(string(text))}}})
	must(t, err)
	return append(binary.LittleEndian.AppendUint32(append(content, footer...), uint32(len(footer))), magic...)
}

// pageOf returns a page that is not really compressed, and that claims a size.
func pageOf(t testing.TB, count int32, claimed uint64, plain []byte) []byte {
	body := binary.AppendUvarint(nil, claimed)
	for _, b := range plain {
		body = append(body, 0, b) // a literal of one byte
	}
	header, err := thrift.Marshal(new(thrift.CompactProtocol), &format.PageHeader{CompressedPageSize: int32(len(body)),
		DataPageHeader: thrift.New(format.DataPageHeader{NumValues: count})})
	must(t, err)
	return append(header, body...)
}

func TestSizesThatAFileClaimsAreNotAllocated(t *testing.T) {
	s := summary{Version: FormatVersion, Next: 1, Rows: 1}
	many := s
	many.Rows = 1 << 40
	for name, content := range map[string][]byte{
		"rows":          sealed(t, many, nil),
		"a page":        sealed(t, s, pageOf(t, 1, 1<<31, nil)),
		"values":        sealed(t, s, pageOf(t, 1<<30, 0, nil)),
		"a list":        []byte("PAR1\x59\xfc\xff\xff\xff\xff\x07\x07\x00\x00\x00PAR1"),
		"a long footer": []byte("PAR1\xff\xff\xff\xffPAR1"),
	} {
		var f file
		if err := f.decode(content); !errors.Is(err, errDamaged) || cap(f.plain) > 1<<10 || cap(f.records) > 1<<10 {
			t.Errorf("%s: %v, with %d bytes and %d records", name, err, cap(f.plain), cap(f.records))
		}
	}
}

func TestAFileOfALaterVersionAsksForAnUpgrade(t *testing.T) {
	err := new(file).decode(sealed(t, summary{Version: FormatVersion + 1}, nil))
	if err == nil || errors.Is(err, errDamaged) || !strings.Contains(err.Error(), "upgrade") {
		t.Error(err)
	}
}

// The file was written once, and stays as it is.
func TestAFileOfVersion1IsRead(t *testing.T) {
	content, err := os.ReadFile("testdata/version1.parquet")
	must(t, err)
	var f file
	if err := f.decode(content); err != nil || !reflect.DeepEqual(f.records, samples) {
		t.Errorf("%v: %v", f.records, err)
	}
}

// FuzzDecode reads bytes as a file, as the pages of one, and as the content of one of its pages.
func FuzzDecode(f *testing.F) {
	content := encoded(f, 0, samples)
	var whole file
	must(f, whole.decode(content))
	pages, err := whole.decompress(content[len(magic):whole.PagesEnd])
	must(f, err)
	f.Add(content, uint8(0), uint8(0))
	f.Add(content[len(magic):whole.PagesEnd], uint8(0), uint8(0))
	for i, p := range pages {
		f.Add(p.values, uint8(i), uint8(p.count))
	}
	f.Fuzz(func(t *testing.T, b []byte, which, count uint8) {
		var changed []byte
		for i, p := range pages {
			if i == int(which) {
				p.values, p.count = b, int(count)
			}
			changed = append(changed, pageOf(t, int32(p.count), uint64(len(p.values)), p.values)...)
		}
		for _, content := range [][]byte{b, sealed(t, whole.summary, b), sealed(t, whole.summary, changed)} {
			var first, second file
			if first.decode(content) == nil && len(first.records) > 0 {
				must(t, second.decode(encoded(t, first.From, first.records)))
				sameRecords(t, second.records, first.records)
			}
		}
	})
}

// Keys, values and headers have no bounds. If they had an index with empty ones, a reader that skips pages by it would find none of them.
func TestNoColumnIndexExcludesAValue(t *testing.T) {
	content := encoded(t, 0, samples)
	file, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
	must(t, err)
	for i, column := range file.Metadata().RowGroups[0].Columns {
		if indexed := column.ColumnIndexOffset != 0; indexed != (column.MetaData.Statistics.MaxValue != nil) || indexed != (i < keyColumn) {
			t.Errorf("column %s has an index: %t, and the bounds %+v", column.MetaData.PathInSchema, indexed, column.MetaData.Statistics)
		}
	}
}

// The library does index a column of only nulls. One value must keep it from that, among nulls or before a page of them.
func TestKeysHaveAnIndexOnlyIfAllAreNull(t *testing.T) {
	const count = 1000
	for _, keyed := range []int{-1, 0, count - 1} {
		records := make([]log.Record, count)
		for i := range records {
			records[i].Offset = int64(i)
			if i == keyed {
				records[i].Key = make([]byte, 1<<20) // fills a page
			}
		}
		content := encoded(t, 0, records)
		file, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
		must(t, err)
		index, err := file.RowGroups()[0].ColumnChunks()[keyColumn].ColumnIndex()
		if errors.Is(err, parquet.ErrMissingColumnIndex) {
			continue
		}
		must(t, err)
		for page := range index.NumPages() {
			if keyed >= 0 || !index.NullPage(page) {
				t.Errorf("with a key in record %d, page %d has the bounds %q and %q", keyed, page, index.MinValue(page), index.MaxValue(page))
			}
		}
	}
}

func TestDuckDBAndArrowReadTheFilesAsTheyAre(t *testing.T) {
	long.Test(t, "it runs Python")
	t.Parallel()
	page, err := os.ReadFile("../../docs/operations/archive.md")
	must(t, err)
	query := regexp.MustCompile("(?s)```sql\n(.*?)```").FindSubmatch(page)[1]
	dir := t.TempDir()
	for from, records := range map[int64][]log.Record{0: nil, 1: samples} {
		must(t, folder(dir).create(t.Context(), "archive/us-east/rides/id/0/"+fileName(from), encoded(t, from, records)))
	}
	cmd := exec.CommandContext(t.Context(), cmp.Or(os.Getenv("WATERSHED_PYTHON"), "python3"), "-c", `
import duckdb, pyarrow.parquet
for row in duckdb.sql("""SELECT * REPLACE (epoch_ms(timestamp) AS timestamp) FROM 'archive/**/*.parquet' ORDER BY "offset" """).fetchall():
    print(*row)
print(pyarrow.parquet.read_table("archive").sort_by("offset")["key"].to_pylist())
print(duckdb.sql('''`+string(query)+`''').fetchall())`)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil && os.Getenv("WATERSHED_PYTHON") == "" && (cmd.Process == nil || strings.Contains(stderr.String(), "ModuleNotFoundError")) {
		leftout.Skip(t, "readers of Parquet", "set WATERSHED_PYTHON to a Python with duckdb and pyarrow")
	}
	const want = `3 1447286400123 b'k' b'{"city":"Oslo"}' [{'key': b'b', 'value': b'1'}, {'key': b'a', 'value': b''}, {'key': b'b', 'value': None}, {'key': b'\xff', 'value': None}]
4 None None b'{"city":"Oslo"}' []
9 0 b'' None [{'key': b'', 'value': None}]
[b'k', None, b'']
[('Oslo', 2), (None, 1)]
`
	if err != nil || string(out) != want {
		t.Errorf("%v: %s\n%s\nwant\n%s", err, &stderr, out, want)
	}
}
