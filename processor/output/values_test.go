package output

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func printed(t *testing.T, f Format, names []string, rows ...[]crdt.Value) string {
	t.Helper()
	var b strings.Builder
	p := NewValues(&b, f, names)
	for _, row := range rows {
		if err := p.Add(row); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestValuesPrintInEveryFormat(t *testing.T) {
	names := []string{"a", "b"}
	rows := [][]crdt.Value{{crdt.DecimalOf(-30, 2), crdt.ListOf(crdt.Text("x"), crdt.Int(1))}, {crdt.Null(), crdt.Text("")}}
	for f, want := range map[Format][2]string{
		Table: {"a      b\n-0.30  [\"x\",1]\nnull   \"\"\n", "a  b\n"},
		CSV:   {"a,b\n-0.30,\"[\"\"x\"\",1]\"\n,\"\"\n", "a,b\n"},
		Lines: {`{"a":-0.30,"b":["x",1]}` + "\n" + `{"a":null,"b":""}` + "\n", ""},
		JSON:  {`[{"a":-0.30,"b":["x",1]},` + "\n" + `{"a":null,"b":""}]` + "\n", "[]\n"},
	} {
		if got := [2]string{printed(t, f, names, rows...), printed(t, f, names)}; got != want {
			t.Errorf("%s: %q, want %q", f, got, want)
		}
	}
}

func TestTextInCSVIsNoFormula(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1": "'=1+1", "+A1": "'+A1", "-2+3": "'-2+3", "@SUM(A1)": "'@SUM(A1)", " =1": "' =1", "\t=1": "\"'\t=1\"", "a;=1": `"a;=1"`,
		"-5": "-5", "+4930": "+4930", "a=b": "a=b", "two\nlines": "\"two\nlines\"",
	} {
		if got := printed(t, CSV, []string{text}, []crdt.Value{crdt.Text(text)}); got != want+"\n"+want+"\n" {
			t.Errorf("%q is printed as %q, want %q", text, got, want)
		}
	}
}

func TestControlCharactersDoNotReachATerminal(t *testing.T) {
	for _, f := range []Format{Table, CSV} {
		var b strings.Builder
		p := NewValues(&b, f, []string{"a", "b"})
		p.terminal = true
		err := errors.Join(p.Add([]crdt.Value{crdt.Text("\x1b[2J"), crdt.ListOf(crdt.Text("\u009b2J"))}), p.Close())
		if err != nil || strings.ContainsAny(b.String(), "\x1b\u009b") {
			t.Errorf("%s: %q, %v", f, b.String(), err)
		}
	}
}

func TestValuesReportAFailedWrite(t *testing.T) {
	r, w := io.Pipe()
	r.Close()
	for _, f := range []Format{Table, CSV, JSON, Lines} {
		p := NewValues(w, f, []string{"a"})
		if err := errors.Join(p.Add([]crdt.Value{crdt.Int(1)}), p.Close()); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s: %v", f, err)
		}
	}
}
