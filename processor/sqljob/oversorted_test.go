package sqljob

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyASortedOverWarnsOfItsCost(t *testing.T) {
	for call, want := range map[string]string{
		"lag(x) OVER (ORDER BY x)":   "whose frames contain it",
		"rank() OVER (ORDER BY x)":   "all later rows",
		"ntile(4) OVER (ORDER BY x)": "its whole partition",
		"sum(x) OVER (ORDER BY ts)":  "",
	} {
		f, _ := mustParse(t, "x.sql", fileOf("SELECT "+call+" AS y FROM a"))
		warnings := strings.Join(f.Warnings, "\n")
		if !strings.Contains(warnings, want) || IsReport(warnings) != (want != "") {
			t.Errorf("%s warns %q, want %q", call, warnings, want)
		}
	}
}

func TestOverGoesByATimeWithoutAWatermarkOnlyIfNoRecordCanLackIt(t *testing.T) {
	const sink = "CREATE SINK out FROM v WITH (kafka.topic = 'out'"
	for _, c := range []struct {
		column, options, after string
		sorts                  bool
	}{
		{sorts: true},
		{after: sink + ")", sorts: true},
		{options: "WITH (retention = 'forever')", sorts: true},
		{column: "NOT NULL"},
		{options: "WITH (ttl = '1d')"},
		{after: sink + ", kafka.early = false)"},
	} {
		text := fmt.Sprintf(`CREATE SOURCE e (x INT, ts TIMESTAMP(3) %s) WITH (format = 'json');
			CREATE MATERIALIZED VIEW v %s AS SELECT x, sum(x) OVER (ORDER BY ts) AS y FROM e; %s`, c.column, c.options, c.after)
		f, _ := mustParse(t, "x.sql", text)
		if sorts := strings.Contains(strings.Join(f.Warnings, "\n"), "sorted copy"); sorts != c.sorts {
			t.Errorf("%s\nsorts its rows: %v", text, sorts)
		}
	}
}

func TestARunningJobWhoseOverGoesByTimeKeepsThatThroughAnEdit(t *testing.T) {
	const text = `CREATE SOURCE e (x INT, ts TIMESTAMP(3)) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v AS SELECT x, sum(x) OVER (ORDER BY ts) AS y FROM e`
	stored := storedAs(t, text, strings.Replace(text, "(3)", "(3) NOT NULL", 1))
	files, err := OpenAt(t.Context(), runs(stored), "x.sql", []byte(strings.Replace(text, "sum", "max", 1)), beside)
	if err != nil {
		t.Fatal(err)
	}
	if got := files[0].Translation(); !strings.Contains(string(got), "max(") || strings.Contains(string(got), "order_by") {
		t.Errorf("it is applied as\n%s", got)
	}
}
