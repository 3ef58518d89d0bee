package files

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/processor/capture"
	"github.com/watershed-db/watershed/processor/capture/polled"
)

// tableOf reads columns such as "kind:text", of which the first is the key, and options such as "header=false".
func tableOf(path, declared string) captured.Table {
	t := captured.Table{Target: captured.Target{Kind: captured.Files, Name: "lake"}, Name: path, Options: map[string]string{}}
	for word := range strings.FieldsSeq(declared) {
		if name, value, ok := strings.Cut(word, "="); ok {
			t.Options[name] = value
		} else if name, typ, ok := strings.Cut(word, ":"); ok {
			t.Columns = append(t.Columns, captured.Column{Name: name, Type: captured.Type(typ)})
		}
	}
	t.Key = []string{t.Columns[0].Name}
	return t
}

func sourceOf(t *testing.T, files map[string]string) (_ *Source, dir string) {
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return &Source{URL: func() (string, error) { return dir, nil }}, dir
}

// rowsOf returns the rows without their quotes, or the refusal.
func rowsOf(t *testing.T, s *Source, table captured.Table) (all string) {
	err := polled.Checked(t.Context(), s, table, func(_ xxh3.Uint128, row []byte) error {
		all += strings.ReplaceAll(string(row), `"`, "")
		return nil
	})
	if refusal, ok := errors.AsType[capture.Refusal](err); ok {
		return refusal.Why
	} else if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestAFileGivesItsRowsOrThePlaceOfItsMistake(t *testing.T) {
	const tariffs, clean = "kind:text cents:number", "{kind:day,cents:1.50}{kind:night,cents:null}"
	for _, c := range []struct{ name, text, declared, want string }{
		{"t.csv", "kind,cents\nday,1.50\nnight,\n", tariffs, clean},
		{"t.csv", "\ufeffTariffs\r\n\r\nCENTS;Kind;note\r\n1,50;day;x\r\n;;\r\n\r\n;night;\r\n", tariffs, clean},
		{"t.tsv", "day\t1.50\nnight\tNA", tariffs + ` header=false separator=\t null=NA`, clean},
		{"t.jsonl", `{"Kind":"day","cents":"1.50","more":1}` + "\n\n" + `{"kind":"night"}`, tariffs, clean},
		{"t.json", `[{"kind":"day","cents":1.50},` + "\n" + `{"kind":"night","cents":null}]`, tariffs, clean},
		{"t.csv", "1,,NA\n", "n:int s:text m:int header=false empty=text null=NA", "{n:1,s:,m:null}"},
		{"t.csv", "1,-999\n", "n:int m:int header=false null=-999", "{n:1,m:null}"},
		{"t.csv", "s\nK\xf6ln\n", "s:text encoding=windows-1252", "{s:Köln}"},
		{"t.csv", "d,t,c,a\n2026-03-05,2026-03-05 09:00:00.000001+01:00,9:05:00,\"[1,null]\"\n", "d:date t:timestamp c:time a:int[]",
			"{d:2026-03-05,t:2026-03-05T08:00:00.000001Z,c:09:05:00,a:[1,null]}"},
		{"t.csv", "kind,cents\nday,1\n\nnight,secret\n", tariffs, "t.csv, line 4: the column cents has a value where it needs a number"},
		{"t.csv", "secret,1\n", tariffs, `t.csv: invalid CSV columns: line 1, read as the header: there is no column "kind"`},
		{"t.csv", "kind;cents\nday;1.500\n", tariffs, "t.csv: the numbers don't tell whether a point or a comma"},
		{"t.csv", "kind,cents\nday,1\nnight\n", tariffs, "t.csv, line 3: malformed record: 1 fields, want 2"},
		{"t.csv", "kind,cents\nday,\n", tariffs + " not_null=cents", "t.csv, line 2: the column cents has no value"},
		{"t.csv", "cents\n1.0\n2\n1.00\n", "cents:number", "rows 1 and 3 of t.csv have the same primary key (cents)"},
		{"t.csv", "kind,cents\nday,1.50\nnight,\nTotal,1.50\n,\n", tariffs, "t.csv, line 4: the last row looks like the totals"},
		{"t.csv", "kind;cents\n1;2\n\"Summe:\";2\n", "kind:int cents:int", "t.csv, line 3: the last row looks like the totals"},
		{"t.csv", "kind,cents\nsum,1\ntotal,2\nTotal Wine,3\n", tariffs, "{kind:sum,cents:1}{kind:total,cents:2}{kind:Total Wine,cents:3}"},
		{"t.csv", "kind,cents\nday,1\ntotal,1\n", tariffs + " totals=keep", "{kind:day,cents:1}{kind:total,cents:1}"},
		{"t.csv", "kind,cents\nday,1\ntotal,secret\n", tariffs + " totals=skip", "{kind:day,cents:1}"},
		{"t.csv", "", tariffs, "t.csv: the file is empty"},
		{"t.json", `{"other":"secret"}`, tariffs, "t.json, line 1: the row has none of the table's columns"},
		{"t.json", `{"at":1772701200}`, "at:timestamp", "t.json, line 1: the column at has a value where it needs a time"},
		{"t.parquet", "kind,cents\n", tariffs, "t.parquet is not a file of Parquet"},
	} {
		s, _ := sourceOf(t, map[string]string{c.name: c.text})
		if got := rowsOf(t, s, tableOf(c.name, c.declared)); !strings.HasPrefix(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%q gives\n%s\nwant\n%s", c.text, got, c.want)
		}
	}
}

func someParquet(t testing.TB) []byte {
	type row struct {
		ID    uint64    `parquet:"ID"`
		Price int64     `parquet:"price,decimal(2:10)"`
		At    time.Time `parquet:"at,timestamp(microsecond)"`
		Day   int32     `parquet:"day,date"`
		Note  *string   `parquet:"note"`
		Raw   []byte    `parquet:"raw"`
		Tags  []string  `parquet:"tags,list"`
		Ratio float32   `parquet:"ratio"`
	}
	var b bytes.Buffer
	rows := []row{{1 << 63, -150, time.UnixMicro(1), -1, new("ä"), []byte{1, 255}, []string{"a", "b"}, 0.1}, {At: time.Unix(0, 0)}}
	if err := parquet.Write(&b, rows); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

const parquetColumns = "id:number price:number at:timestamp day:date note:text raw:bytes tags:text[] ratio:number"

func TestParquetIsReadByItsLogicalTypes(t *testing.T) {
	s, _ := sourceOf(t, map[string]string{"t.parquet": string(someParquet(t))})
	const want = `{id:9223372036854775808,price:-1.50,at:1970-01-01T00:00:00.000001Z,day:1969-12-31,note:ä,raw:\\x01ff,tags:[a,b],ratio:0.1}` +
		`{id:0,price:0.00,at:1970-01-01T00:00:00.000Z,day:1970-01-01,note:null,raw:\\x,tags:[],ratio:0}`
	if got := rowsOf(t, s, tableOf("t.parquet", parquetColumns)); got != want {
		t.Errorf("the rows are\n%s\nwant\n%s", got, want)
	}
}

func parquetOf[Row any](t *testing.T, rows []Row, options ...parquet.WriterOption) []byte {
	var b bytes.Buffer
	if err := parquet.Write(&b, rows, options...); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestListsOfParquetSpanBatchesPagesAndRowGroups(t *testing.T) {
	type row struct {
		ID   int      `parquet:"id"`
		Tags []string `parquet:"tags,list"`
	}
	rows, want := make([]row, 300), ""
	for i := range rows {
		rows[i] = row{i, slices.Repeat([]string{strconv.Itoa(i)}, i%150)}
		want += fmt.Sprintf("{id:%d,tags:[%s]}", i, strings.Join(rows[i].Tags, ","))
	}
	s, _ := sourceOf(t, map[string]string{"t.parquet": string(parquetOf(t, rows, parquet.PageBufferSize(512), parquet.MaxRowsPerRowGroup(130)))})
	if got := rowsOf(t, s, tableOf("t.parquet", "id:int tags:text[]")); got != want {
		t.Errorf("the rows are %.300s", got)
	}
}

func TestTheMemoryForParquetIsBoundedOverAllDeclaredColumns(t *testing.T) {
	type row struct {
		ID     int      `parquet:"id"`
		A      string   `parquet:"a,plain"`
		B      string   `parquet:"b,dict"`
		Copies []string `parquet:"copies,dict"`
	}
	large := strings.Repeat("x", 600<<10)
	body := parquetOf(t, []row{{1, large, large, slices.Repeat([]string{large}, 15)}})
	for declared, want := range map[string]string{
		"id:int a:text":        "<nil>",
		"id:int b:text":        "<nil>",
		"id:int a:text b:text": "t.parquet has pages that need",
		"id:int copies:text[]": "t.parquet, row 1: the row has more than",
	} {
		r := newRows(tableOf("t.parquet", declared), false, func([]byte) error { return nil })
		if got := fmt.Sprint(r.readParquet("t.parquet", body, 1<<20)); !strings.HasPrefix(got, want) {
			t.Errorf("%s gives %s, want %s", declared, got, want)
		}
	}
}

func TestADirectoryGivesItsVisibleFilesAndNothingOutsideIt(t *testing.T) {
	s, dir := sourceOf(t, map[string]string{"d/2.csv": "n\n7\n", "d/1.csv": "n\n7\n", "d/more/3.txt": "n\n8\n", "d/_SUCCESS": "", "d/.tmp/4.csv": "n\n9\n"})
	const numbered = captured.RowNumber + ":int n:int format=csv"
	short := strings.NewReplacer(captured.RowNumber, "#")
	for path, want := range map[string]string{"d": "{n:7,#:1}{n:7,#:2}{n:8,#:3}", "d/*.csv": "{n:7,#:1}{n:7,#:2}", "e": "the target has no file e"} {
		if got := short.Replace(rowsOf(t, s, tableOf(path, numbered))); got != want {
			t.Errorf("%s gives %s, want %s", path, got, want)
		}
	}
	before, _ := s.Version(t.Context(), tableOf("d", numbered))
	if err := os.WriteFile(filepath.Join(dir, "d/2.csv"), []byte("n\n77\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if now, err := s.Version(t.Context(), tableOf("d", numbered)); now == before || err != nil {
		t.Errorf("after a change the version is %q, and was %q: %v", now, before, err)
	}
	_, other := sourceOf(t, map[string]string{"private.csv": "n\n1\n"})
	if err := os.Symlink(filepath.Join(other, "private.csv"), filepath.Join(dir, "link.csv")); err != nil {
		t.Fatal(err)
	}
	if got := rowsOf(t, s, tableOf("link.csv", numbered)); !strings.Contains(got, "escapes") {
		t.Errorf("a link gives %s", got)
	}
}

func FuzzAFileGivesValidRowsOrARefusal(f *testing.F) {
	f.Add(someParquet(f))
	f.Add([]byte("id,price,at,day,note,raw,tags,ratio\n1,2.5,2026-03-05 09:00,2026-03-05,x,\\x01,[],1e3\n"))
	f.Add([]byte(`{"id":1,"tags":["a",["b"]]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, format := range []string{captured.CSV, captured.JSONs, captured.Parquet} {
			table := tableOf("t", parquetColumns+" digest=1 format="+format)
			table.Target, table.Text = captured.Beside, string(body)
			err := new(Source).Rows(context.Background(), table, func(row []byte) error {
				if !jsontext.Value(row).IsValid() {
					t.Errorf("%s gives the row %s", format, row)
				}
				return nil
			})
			if _, refused := errors.AsType[capture.Refusal](err); err != nil && !refused {
				t.Errorf("%s: %v", format, err)
			}
		}
	})
}

func TestANameWithAnExtensionIsADirectoryOnlyWithASlash(t *testing.T) {
	s, _ := sourceOf(t, map[string]string{"d.csv/1.csv": "n\n7\n"})
	for path, want := range map[string]string{"d.csv": "the target has no file d.csv", "d.csv/": "{n:7}"} {
		if got := rowsOf(t, s, tableOf(path, "n:int format=csv")); !strings.HasPrefix(got, want) {
			t.Errorf("%s gives %s, want %s", path, got, want)
		}
	}
}

func TestAClassInAPatternMatchesNoSlash(t *testing.T) {
	s, _ := sourceOf(t, map[string]string{"d/private-a.csv": "n\n1\n", "d/private/a.csv": "n\n2\n"})
	for _, path := range []string{"d/private[^x]*.csv", "d/private[^/]*.csv", `[^/]/private[/\-]a.csv`} {
		if got := rowsOf(t, s, tableOf(path, "n:int")); got != "{n:1}" {
			t.Errorf("%s gives %s", path, got)
		}
	}
}
