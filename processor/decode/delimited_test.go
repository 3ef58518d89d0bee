package decode

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
)

func columnsOf(names ...string) []Column {
	var out []Column
	for _, n := range names {
		out = append(out, Column{Name: n})
	}
	return out
}

// decoded returns the row as JSON values, ! for one without a value, or the reason why the record is malformed.
func decoded(t testing.TB, layout Layout, record string) string {
	t.Helper()
	var wanted []string
	for _, c := range layout.Columns {
		wanted = append(wanted, c.Name)
	}
	d, err := NewDelimited(layout, wanted, make([]bool, len(wanted)))
	if err != nil {
		t.Fatal(err)
	}
	row := NewRow(len(wanted))
	if err := d.Decode([]byte(record), row); err != nil {
		if !errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		return strings.TrimPrefix(err.Error(), "malformed record: ")
	}
	var out []string
	for i, v := range row.Values {
		if row.States[i] == Unusable {
			out = append(out, "!")
		} else {
			out = append(out, string(v.AppendJSON(nil)))
		}
	}
	return strings.Join(out, " ")
}

func TestFieldsAreSplitAsTheirDialectSays(t *testing.T) {
	semicolon, tab := Dialect{Separator: ';'}, Dialect{Separator: '\t'}
	loose, escape := Dialect{Loose: true}, Dialect{Escape: '\\'}
	both := Dialect{Loose: true, Escape: '\\'}
	for _, c := range []struct {
		dialect      Dialect
		record, want string
	}{
		{Dialect{}, `a,b`, `"a" "b"`}, {Dialect{}, `a,`, `"a" null`}, {Dialect{}, `a`, `1 fields, want 2`},
		{Dialect{}, `a,b,`, `"a" "b"`}, {Dialect{}, `a,b,,, `, `"a" "b"`}, {Dialect{}, `a,b,c`, `more than 2 fields`}, {Dialect{}, `a,b,,c`, `more than 2 fields`},
		{Dialect{}, `"a,b","c""d"`, `"a,b" "c\"d"`}, {Dialect{}, `a, "b, c"`, `"a" "b, c"`}, {Dialect{}, `"a" ,b`, `"a" "b"`},
		{Dialect{}, `a, 7`, `"a" "7"`}, {Dialect{}, ` a ,b`, `" a " "b"`}, {Dialect{}, `a,  `, `"a" null`},
		{Dialect{}, `10" pipe,b`, `a quote inside a field without quotes at byte 2`}, {Dialect{}, `"a"b,c`, `text after a closing quote at byte 3`},
		{Dialect{}, `"a,b`, `a quoted field without end at byte 0`}, {Dialect{}, "a,b\r\n", `"a" "b"`}, {Dialect{}, "\"a\nb\",c", `"a\nb" "c"`},
		{Dialect{}, "a,\xff", `invalid UTF-8 at byte 2`},
		{semicolon, `a,b;c`, `"a,b" "c"`}, {tab, "a\tb", `"a" "b"`},
		{loose, `10" pipe,b`, `"10\" pipe" "b"`}, {loose, `"said "no" twice",b`, `"said \"no\" twice" "b"`}, {loose, `"a""b",c`, `"a\"b" "c"`},
		{escape, `"said \"no\"",b`, `"said \"no\"" "b"`}, {escape, `"a\\",b`, `"a\\" "b"`}, {escape, `"a\`, `a quoted field without end at byte 0`},
		{both, `"said \"no\"",10" pipe`, `"said \"no\"" "10\" pipe"`},
		{Dialect{Nulls: []string{`\N`, "NULL"}}, `\N,NULL`, `null null`}, {Dialect{Nulls: []string{"NULL"}}, `null,x`, `"null" "x"`},
		{Dialect{Encoding: "windows-1252"}, "M\xfcnchen,\x80", `"München" "€"`},
	} {
		if got := decoded(t, Layout{Columns: columnsOf("x", "y"), Dialect: c.dialect}, c.record); got != c.want {
			t.Errorf("%+v %q: %s, want %s", c.dialect, c.record, got, c.want)
		}
	}
	typed := Layout{Columns: []Column{{"t", TextColumn}, {"i", IntColumn}, {"f", FloatColumn}, {"b", BoolColumn}},
		Dialect: Dialect{Separator: ';', Notation: crdt.NewNotation(',', '.')}}
	for record, want := range map[string]string{
		`007;1.101;99,5;TRUE`: `"007" 1101 99.5 true`, `7;7;7;no`: `"7" 7 7 false`, `7;1,5;x;maybe`: `"7" ! ! !`, `;;;`: `null null null null`,
		`a;99999999999999999999;1;1`: `"a" 99999999999999999999 1 true`,
	} {
		if got := decoded(t, typed, record); got != want {
			t.Errorf("%q: %s, want %s", record, got, want)
		}
	}
	if _, err := NewDelimited(Layout{Columns: columnsOf("a", "", "", "b", "b")}, []string{"a"}, []bool{false}); err != nil {
		t.Errorf("columns that nobody reads: %v", err)
	}
	if _, err := NewDelimited(Layout{Columns: columnsOf("a", "b", "b")}, []string{"b"}, []bool{false}); !errors.Is(err, ErrColumns) {
		t.Errorf("one of two columns of a name: %v", err)
	}
}

func TestAFilesHeaderAndSeparatorAreRecognized(t *testing.T) {
	sales := Known{Wanted: []string{"time", "shop", "amount"}, Skip: -1}
	with := func(change func(*Known)) Known { k := sales; change(&k); return k }
	for name, c := range map[string]struct {
		file  string
		known Known
		want  string // line, size and separator, or a part of the error
	}{
		"plain":                     {"time,shop,amount\n", sales, "1 17 ','"},
		"no line end":               {"time,shop,amount", sales, "1 16 ','"},
		"semicolons":                {"time;shop;amount\r\n1;2;3\r\n", sales, "1 18 ';'"},
		"tabs":                      {"time\tshop\tamount\n", sales, "1 17 '\\t'"},
		"a title":                   {"Sales of March,,\n,,\ntime,shop,amount\n", sales, "3 37 ','"},
		"skip":                      {"time,shop,amount\nshop,amount,time\n", with(func(k *Known) { k.Skip = 1 }), "2 34 ','"},
		"skip lands elsewhere":      {"time,shop,amount\n1,2,3\n", with(func(k *Known) { k.Skip = 1 }), `there is no column "time"`},
		"spaces and letter case":    {"Time, SHOP, Amount\n", sales, "1 19 ','"},
		"words":                     {"Order Time;net-amount\n", Known{Wanted: []string{"order_time", "net_amount"}, Skip: -1}, "1 22 ';'"},
		"another alphabet":          {"ВРЕМЯ;магазин;СУММА\n", Known{Wanted: []string{"время", "Сумма"}, Skip: -1}, "1 37 ';'"},
		"accents in two parts":      {"Gro\u0308ße\n", Known{Wanted: []string{"Größe"}, Skip: -1}, "1 9 ','"},
		"two that differ by case":   {"time,shop,Amount,amount\n", sales, "1 24 ','"},
		"either of two by case":     {"time,shop,Amount,AMOUNT\n", sales, `"amount" is ambiguous: it matches column 3 ("Amount") and column 4 ("AMOUNT")`},
		"a column less":             {"time,shop,amont\n", sales, `line 1, read as the header, has "time", "shop", "amont": there is no column "amount"`},
		"a name over two lines":     {"time,shop,\"amount\n(CHF)\"\n", Known{Wanted: []string{"amount (CHF)"}, Skip: -1}, "1 25 ','"},
		"empty":                     {" \n\r\n", sales, "the file is empty"},
		"declared separator":        {"a|b;c\n", Known{Wanted: []string{"a|b"}, Dialect: Dialect{Separator: ';'}, Separator: true, Skip: -1}, "1 6 ';'"},
		"declared columns":          {"x\na , b,\n", Known{Wanted: []string{"a"}, Columns: columnsOf("a", "b"), Skip: -1}, "2 9 ','"},
		"another order":             {"b,a\n", Known{Wanted: []string{"a"}, Columns: columnsOf("a", "b"), Skip: -1}, "1 4 ','"},
		"a declared column less":    {"c,a\n", Known{Wanted: []string{"a"}, Columns: columnsOf("a", "b"), Skip: -1}, `has "c", "a": there is no column "b"`},
		"not UTF-8":                 {"time,gr\xf6sse\n", sales, "line 1 is not UTF-8; declare the file's encoding, such as csv: {encoding: windows-1252}"},
		"a quote that never closes": {"time,shop,\"amount\n1,2,3\n", sales, "a quoted field without end"},
	} {
		got := ""
		if s, err := Recognize([]byte(c.file), c.known); err != nil {
			got = err.Error()
		} else {
			got = fmt.Sprintf("%d %d %q", s.Line, s.Size, s.Dialect.Separator)
		}
		if got != c.want && (c.want[0] >= '0' && c.want[0] <= '9' || !strings.Contains(got, c.want)) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAmbiguousOrMixedDecimalSeparatorsAreReported(t *testing.T) {
	for _, c := range []struct {
		comma   bool // semicolons separate
		numbers string
		early   bool // in doubt before the end
		late    bool
	}{
		{true, "99,5 1101,25 7", false, false}, {true, "1,234", false, false}, {true, "99.5 7", false, false}, {true, "1.234 7", false, true},
		{true, "1.234 0.5", false, false}, {true, "1.234 99,5", true, true}, {true, "99.5 99,5", true, true}, {true, "7 8", false, false},
		{false, "1,234", false, true}, {false, "1,234 99,5", false, false}, {true, "x.y 1.2.3 2024-01-01 1.5e3", false, false}, {true, "1234.567", false, false},
	} {
		d := &Decimals{Comma: c.comma}
		for _, n := range strings.Fields(c.numbers) {
			d.see([]byte(n))
		}
		if early, late := d.Err(false), d.Err(true); (early != nil) != c.early || (late != nil) != c.late {
			t.Errorf("%s: %v and %v", c.numbers, early, late)
		}
	}
}

// FuzzDelimited: no record makes the decoder fail but with a reason, and a quoted field comes back as it was.
func FuzzDelimited(f *testing.F) {
	f.Add("a,\"b\"", "x", byte(';'), byte('\\'), true)
	f.Add("a\\\",b", "\"", byte('\t'), byte(0), false)
	f.Fuzz(func(t *testing.T, record, field string, separator, escape byte, loose bool) {
		if separator == 0 || strings.IndexByte("\" \r\n", separator) >= 0 || separator >= 0x80 || separator == 'z' || separator == escape || escape == '"' {
			return
		}
		layout := Layout{Columns: columnsOf("x", "y"), Dialect: Dialect{Separator: separator, Escape: escape, Loose: loose}}
		decoded(t, layout, record)
		if escape != 0 || field == "" || strings.Trim(field, " ") != field || !utf8.ValidString(field) {
			return
		}
		want := string(crdt.Text(field).AppendJSON(nil)) + ` "z"`
		if got := decoded(t, layout, `"`+strings.ReplaceAll(field, `"`, `""`)+`"`+string(rune(separator))+"z"); got != want {
			t.Errorf("%q comes back as %s", field, got)
		}
	})
}

// FuzzRecognize: no beginning of a file makes the search for its header fail otherwise than with an error.
func FuzzRecognize(f *testing.F) {
	f.Add([]byte("title\n\ntime;shop\n1;2\n"), "shop", -1)
	f.Add([]byte("\"a\nb\",c"), "a b", 0)
	f.Fuzz(func(t *testing.T, beginning []byte, name string, skip int) {
		s, err := Recognize(beginning, Known{Wanted: []string{name}, Skip: max(-1, min(skip, 100))})
		if err == nil && (s.Size > len(beginning) || s.Line < 1) {
			t.Errorf("%+v of %d bytes", s, len(beginning))
		}
	})
}
