package file

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/watershed-db/watershed/log"
)

func TestJSONValuesAreRecordsHoweverTheyAreSpreadOverLines(t *testing.T) {
	for name, c := range map[string]struct {
		content string
		want    []string // value and its lines
	}{
		"a record a line":          {"{\"a\":1}\n{\"a\":2}\n", []string{`{"a":1} 1-1`, `{"a":2} 2-2`}},
		"an array on one line":     {`[{"a":1}, {"a":[2,"]"]}]`, []string{`{"a":1} 1-1`, `{"a":[2,"]"]} 1-1`}},
		"an array, a line each":    {"[\n{\"a\":1},\n{\"a\":2}\n]\n", []string{`{"a":1} 2-2`, `{"a":2} 3-3`}},
		"an array over many lines": {"\n[\n  {\n \"a\": 1\n  },\n\n {\n \"}\": \"\\\"\"\n}\n]", []string{"{\n \"a\": 1\n  } 3-5", "{\n \"}\": \"\\\"\"\n} 7-9"}},
		"records over many lines":  {"{\n  \"a\": 1\n}\n{\n  \"a\": 2\n}\n", []string{"{\n  \"a\": 1\n} 1-3", "{\n  \"a\": 2\n} 4-6"}},
		"an empty array":           {"[ ]\n", []string{}},
		"what is no record":        {`[{}, 1, "a", x]`, []string{"{} 1-1", "1 1-1", `"a" 1-1`, "x 1-1"}},
		"lines that are no JSON":   {"[10:00] started, {}\n[10:01] done\n", []string{"[10:00] started, {} 1-1", "[10:01] done 2-2"}},
		"an array a line":          {"[1,2]\n[3,4]\n", []string{"[1,2] 1-1", "[3,4] 2-2"}},
		"text behind the array":    {"[{}]\n]{}", []string{"{} 1-1", "] 2-2", "{} 2-2"}},
		"cut off in a record":      {`[{"a":1},{"a":`, []string{`{"a":1} 1-1`, `{"a": 1-1`}},
		"a first line cut off":     {"{\"a\":\n{\"a\":2}\n", []string{`{"a": 1-1`, `{"a":2} 2-2`}},
		"a first line cut off, then no JSON": {"{\"a\":1,\nError: timeout\n{\"a\":2}\n{\"a\":3}\n",
			[]string{`{"a":1, 1-1`, "Error: timeout 2-2", `{"a":2} 3-3`, `{"a":3} 4-4`}},
		"a first line cut off, then a comma": {"{\"a\":[1,\n,\n{\"a\":2}\n", []string{`{"a":[1, 1-1`, ", 2-2", `{"a":2} 3-3`}},
		"an object within one":               {"{\"a\":\n{\"a\":2}}\n{\"a\":3}\n", []string{"{\"a\":\n{\"a\":2}} 1-2", `{"a":3} 3-3`}},
		"a value that is no JSON, over lines": {"{\n \"a\": x,\n \"b\": [\n  {}\n ]\n}\n{\n \"a\": 2\n}\n",
			[]string{"{\n \"a\": x,\n \"b\": [\n  {}\n ]\n} 1-6", "{\n \"a\": 2\n} 7-9"}},
		"cut off over lines, in an object": {"{\n \"a\": 1,\n{\n \"a\": 2\n}\n{\n \"a\": 3\n}\n",
			[]string{"{\n \"a\": 1, 1-2", "{\n \"a\": 2\n} 3-5", "{\n \"a\": 3\n} 6-8"}},
		"cut off over lines, in a text": {"[\n {\n  \"a\": \"x\n {\n  \"a\": 2\n }\n]", []string{"{\n  \"a\": \"x 2-3", "{\n  \"a\": 2\n } 4-6"}},
		"a brace in the value's column": {"{\n \"a\":\n{\n\"a\": 2\n}\n}\n{}", []string{"{\n \"a\":\n{\n\"a\": 2\n}\n} 1-6", "{} 7-7"}},
		"carriage returns alone":        {"{\"a\":1}\r{\"a\":2}\r", []string{`{"a":1} 1-1`, `{"a":2} 2-2`}},
	} {
		for _, buffer := range []int{0, 16} {
			r := open(t, write(t, "f.json", []byte(c.content)), Options{Format: JSON, buffer: buffer})
			got, dst := []string{}, make([]log.Record, 3)
			for {
				n, err := r.Read(dst)
				for i := range dst[:n] {
					at := r.Lines()[i]
					got = append(got, fmt.Sprintf("%s %d-%d", dst[i].Value, at.First, at.Last))
				}
				if err != nil {
					break
				}
			}
			if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", c.want) {
				t.Errorf("%s, buffer %d: %q, want %q", name, buffer, got, c.want)
			}
		}
	}
	if _, err := texts(t, open(t, write(t, "f.json", []byte("[{},\n")), Options{Format: JSON}), 8); !errors.Is(err, ErrArray) {
		t.Errorf("an array without end: %v", err)
	}
	long := "[" + strings.Repeat(" ", 100) + `{"a":"` + strings.Repeat("x", 100) + `"}]`
	if _, err := texts(t, open(t, write(t, "f.json", []byte(long)), Options{Format: JSON, MaxRecord: 50}), 8); !errors.Is(err, ErrLongValue) {
		t.Errorf("a long value: %v", err)
	}
}

func TestABinaryFileIsRefusedWithTheNameOfItsFormat(t *testing.T) {
	for _, x := range foreign {
		_, err := Open(write(t, "f.csv", []byte(x.magic+strings.Repeat("\x00", 20))), Options{Format: CSV})
		if !errors.Is(err, ErrNotText) || !strings.Contains(err.Error(), x.what) {
			t.Errorf("%q: %v", x.magic, err)
		}
	}
}

func TestZstdAndUTF16FilesAreDecoded(t *testing.T) {
	const text = "h\nZürich\nBern\n"
	packer, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	packed := packer.EncodeAll(bytes.Repeat([]byte(text), 1000), nil)
	utf16 := func(order unicode.Endianness, mark unicode.BOMPolicy) []byte {
		b, err := unicode.UTF16(order, mark).NewEncoder().Bytes([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	latin, err := charmap.Windows1252.NewEncoder().Bytes([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		content []byte
		options Options
		records int
	}{
		"zstd": {packed, Options{}, 3000}, "UTF-16": {utf16(unicode.LittleEndian, unicode.UseBOM), Options{}, 3},
		"UTF-16, the other way": {utf16(unicode.BigEndian, unicode.UseBOM), Options{}, 3},
		"windows-1252":          {latin, Options{Encoding: charmap.Windows1252}, 3},
		"a mark says more":      {append([]byte("\xef\xbb\xbf"), text...), Options{Encoding: charmap.Windows1252}, 3},
	} {
		got, err := texts(t, open(t, write(t, "f", c.content), c.options), 64)
		if err != nil || len(got) != c.records || got[1] != "Zürich" {
			t.Errorf("%s: %d records, %.3q, %v", name, len(got), got, err)
		}
	}
	for _, content := range [][]byte{utf16(unicode.LittleEndian, unicode.IgnoreBOM), utf16(unicode.BigEndian, unicode.IgnoreBOM), []byte("\x7fELF\x02\x01\x00")} {
		if _, err := Open(write(t, "f", content), Options{}); !errors.Is(err, ErrNotText) || !strings.Contains(err.Error(), "NUL bytes") {
			t.Errorf("%q: %v", content, err)
		}
	}
	if _, err := Open(write(t, "f.zst", packed[:len(packed)/2]), Options{}); !errors.Is(err, ErrTruncated) { // it is one block
		t.Errorf("half of it: %v", err)
	}
}

// Where a record of a CSV file ends depends on how its fields are written.
func TestTheCSVDialectDecidesWhereARecordEnds(t *testing.T) {
	for _, c := range []struct {
		framing Framing
		content string
		want    []string
	}{
		{Framing{Separator: ';'}, "a;\"b\nc\"\nd,\"e\n", []string{"a;\"b\nc\"", "d,\"e"}},
		{Framing{}, "a, \"b\nc\" \nd\n", []string{"a, \"b\nc\" ", "d"}},
		{Framing{Escape: '\\'}, "\"a\\\"\nb\"\nc\n", []string{"\"a\\\"\nb\"", "c"}},
		{Framing{Loose: true}, "\"a\" b\nc\"\nd\n", []string{"\"a\" b\nc\"", "d"}},
		{Framing{Loose: true}, "\"a\" b\nc\nd,\"e\" f\ng\n", []string{"\"a\" b", "c", "d,\"e\" f", "g"}},
		{Framing{Loose: true}, "1,\"a\"  ", []string{"1,\"a\"  "}},
		{Framing{Separator: ';'}, "a;b\n;;\n ; \nc;d\n", []string{"a;b", "c;d"}},
		{Framing{Skip: 4}, "t\nh\na\n", []string{"a"}},
	} {
		for _, buffer := range []int{0, 8} {
			r := open(t, write(t, "f.csv", []byte(c.content)), Options{Format: CSV, buffer: buffer,
				Recognize: func([]byte) (Framing, error) { return c.framing, nil }})
			got, err := texts(t, r, 2)
			if err != nil || fmt.Sprintf("%q", got) != fmt.Sprintf("%q", c.want) {
				t.Errorf("%+v %q: %q, %v; want %q", c.framing, c.content, got, err, c.want)
			}
		}
	}
}

// FuzzFraming: the frames of a file hold all of it that is no white space, whatever its bytes, and small buffers make no difference.
func FuzzFraming(f *testing.F) {
	f.Add([]byte("[{\"a\":1},\n{}]"), byte(0), byte(0), false, true)
	f.Add([]byte("a;\"b\nc\"\nd"), byte(';'), byte('\\'), true, false)
	f.Fuzz(func(t *testing.T, content []byte, separator, escape byte, loose, json bool) {
		if escape == '"' || separator == '\n' || separator == '"' || separator == ' ' {
			return
		}
		options := Options{Format: CSV, Recognize: func([]byte) (Framing, error) { return Framing{0, separator, escape, loose}, nil }}
		if json {
			options = Options{Format: JSON}
		}
		var first []string
		for _, buffer := range []int{0, 4} {
			options.buffer = buffer
			r, err := Open(write(t, "f", content), options)
			if err != nil {
				return
			}
			got, err := texts(t, r, 3)
			_ = r.Close()
			if first == nil {
				first = append(got, fmt.Sprint(err != nil))
			} else if got = append(got, fmt.Sprint(err != nil)); fmt.Sprint(got) != fmt.Sprint(first) {
				t.Errorf("%q and, with a small buffer, %q", first, got)
			}
		}
	})
}
