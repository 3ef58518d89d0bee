package dialect_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// Scripts that take the type of v, and an expression.
const (
	lenientFlink   = "CREATE TABLE t (v %s) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'json.ignore-parse-errors' = 'true'); SELECT %s AS x FROM t"
	risingWaveJSON = "CREATE SOURCE t (v %s) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE JSON; SELECT %s AS x FROM t"
)

func TestAFieldGivesTheEnginesValueOrIsInvalid(t *testing.T) {
	const invalid = ""
	type values map[string]string
	for _, c := range []struct {
		script, typ, expr string
		want              values
	}{
		{lenientFlink, "DOUBLE", "v", values{`1.5`: "1.5", `2`: "2", `" +1."`: "1", `"x"`: "null", `true`: "null", `{}`: "null", `"nan"`: "null",
			`"NaN"`: invalid, `" -Infinity"`: invalid, `"1.5d"`: invalid, `"0x1p3"`: invalid}},
		{lenientFlink, "CHAR(3)", "ARRAY[v = 'a', v = 'a  ', v > 'a']", values{`"a"`: "[true,false,false]", `"a  "`: "[false,true,true]"}},
		{risingWaveJSON, "DOUBLE", "v", values{`"1.5"`: "1.5", `"x"`: "null", `"nan"`: invalid, `"-inf"`: invalid}},
		{risingWaveJSON, "INT", "v", values{`-7`: "-7", `"+7"`: "7", `2.7`: "null", `5.0`: "null", `2147483648`: "null", `true`: "null", `[1]`: "null"}},
		{risingWaveJSON, "BIGINT", "v", values{`9223372036854775807`: "9223372036854775807", `-9223372036854775809`: "null"}},
		{risingWaveJSON, "VARCHAR", "v", values{`"{}"`: "{}", `{}`: "null", `[1]`: "null", `1.50`: "1.5", `true`: "true"}},
		{risingWaveJSON, "TIMESTAMP", "v AT TIME ZONE 'Europe/Zurich'", values{
			`"2026-10-25 01:59:59"`: "2026-10-24T23:59:59", `"2026-10-25 02:30:00.000001"`: "2026-10-25T01:30:00.000001Z",
			`"2026-03-29 01:30:00"`: "2026-03-29T00:30:00", `"2026-03-29 02:30:00"`: "2026-03-29T01:30:00"}},
		{"SET timezone = 'Europe/Zurich';" + risingWaveJSON, "VARCHAR", "v::timestamptz", values{
			`"2026-10-25 02:30:00"`: "2026-10-25T01:30:00", `"2026-10-25T02:30:00+02:00"`: "2026-10-25T00:30:00"}},
	} {
		for value, want := range c.want {
			rows, leftOut := runOn(t, `{"v":`+value+`}`, fmt.Sprintf(c.script, c.typ, c.expr))
			if got := strings.TrimSuffix(strings.TrimPrefix(rows, "(x="), ")"); got != want || (leftOut != "") != (want == invalid) {
				t.Errorf("%s of the %s %s gives %q, want %q; left out: %s", c.expr, c.typ, value, got, want, leftOut)
			}
		}
	}
}

func TestRisingWavesBytesAreCountedAndPrintedAsBytes(t *testing.T) {
	rows, leftOut := runOn(t, "é\n", `CREATE SOURCE t (b BYTEA) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE BYTES;
		SELECT length(b) AS bytes, length(convert_from(b, 'utf8')) AS letters, b::varchar AS s,
			concat('id:', b) AS t, length(coalesce(b, '')) AS u, length(b || b) AS v FROM t`)
	if rows != `(bytes=2 letters=1 s=\\xc3a9 t=id:\\xc3a9 u=2 v=4)` {
		t.Error(rows, leftOut)
	}
}

func TestWhatMayDifferIsReportedAtItsPlace(t *testing.T) {
	for _, c := range []struct{ script, typ, expr, at, note string }{
		{lenientFlink, "ARRAY<ROW<n INT>>", "v", "v ARRAY", "null within v"},
		{lenientFlink, "INT", "v * -1e0", "-1e0", "-0 by 0"},
		{lenientFlink, "CHAR(3)", "v", "v CHAR", "its own type"},
		{risingWaveJSON, "INT", "v", "t (", "fields in any case"},
		{risingWaveJSON, "INT", "v * v", "* v", "overflows"},
		{risingWaveJSON, "INT[]", "v", "v INT", "null for all of v"},
		{risingWaveJSON, "NUMERIC", "v", "v NUMERIC", "28 digits"},
		{risingWaveJSON, "NUMERIC", "v * v", "* v", "28 digits"},
		{risingWaveJSON, "NUMERIC", "v / 3", "/ 3", "28 digits"},
	} {
		script := fmt.Sprintf(c.script, c.typ, c.expr)
		translation, err := dialect.Translate(script)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(translation.Report, func(n dialect.Note) bool {
			return strings.HasPrefix(script[n.Character-1:], c.at) && strings.Contains(n.Text, c.note)
		}) {
			t.Errorf("%s\nhas no %q at %q: %v", script, c.note, c.at, translation.Report)
		}
	}
}

func TestARunningScriptKeepsItsEdition(t *testing.T) {
	script := fmt.Sprintf(risingWaveJSON, "INT", "sum(v)")
	first, err := dialect.TranslateAs(dialect.First, script)
	if err != nil {
		t.Fatal(err)
	}
	old, _, err := open(first.String())
	if err != nil {
		t.Fatal(err)
	}
	for _, running := range [][]byte{nil, old[0].Text} {
		files, err := sqljob.OpenAt(sqljob.OfNode(format.Newest, func(string) []byte { return running }), "x.sql", []byte(script), nil)
		if err != nil {
			t.Fatal(err)
		}
		kept := sourcemap.Same(files[0].Text, old[0].Text)
		warned := strings.Contains(files[0].Warnings[0], "job replay")
		if runs := running != nil; kept != runs || warned != runs {
			t.Errorf("runs: %t, kept: %t, warned: %t", runs, kept, warned)
		}
	}
}

func TestAScriptThatHasNoRoomForCorrectionsRunsAndSaysSo(t *testing.T) {
	script := fmt.Sprintf(lenientFlink, "DOUBLE", "v"+strings.Repeat(" + v", 29))
	if rows, leftOut := runOn(t, `{"v":1}`, script); rows != "(x=30)" {
		t.Error(rows, leftOut)
	}
	_, report, err := sqljob.Import("x.sql", []byte(script), os.ReadFile)
	if err != nil || !sqljob.IsReport(report[0]) || !strings.Contains(report[0], "NaN") {
		t.Error(report, err)
	}
}
