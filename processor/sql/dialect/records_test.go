package dialect_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/flink"
)

var inFlink = flag.Bool("records.flink", false, "run testdata/records in a real Flink; with -rewrite, keep its rows")

// A case has a line of columns, one with a query of the text x, and records. Those after a ! must be invalid. Its rows are what Flink 2.2.1
// gives for the others.
func TestOddRecordsGiveWhatFlinkGivesOrAreInvalid(t *testing.T) {
	var ask func(flink.Request) flink.Answer
	if *inFlink {
		ask = flink.Serve(t)
	}
	tables := 0
	datadriven.RunTest(t, "testdata/records", func(t *testing.T, d *datadriven.TestData) string {
		tables++
		lines := strings.Split(d.Input, "\n")
		create := fmt.Sprintf("CREATE TABLE t%d (%s) WITH ('format' = 'json', 'json.ignore-parse-errors' = '%t', ", tables, lines[0], d.Cmd == "lenient")
		query := strings.ReplaceAll(lines[1], "@", fmt.Sprint("t", tables))
		valid := strings.Join(lists.Filter(lines[2:], func(line string) bool { return line[0] != '!' }), "\n")
		if ask != nil {
			return rowsInFlink(t, ask, flink.Request{Before: create, Query: query, Zone: "UTC", Run: true}, valid)
		}
		script := create + "'connector' = 'kafka', 'topic' = 't');" + query
		for _, line := range lines[2:] {
			if record, invalid := strings.CutPrefix(line, "!"); invalid {
				if rows, leftOut := runOn(t, record, script); rows != "" || leftOut == "" {
					t.Errorf("%s: %s is valid, and gives %s", d.Pos, record, rows)
				}
			}
		}
		rows, leftOut := runOn(t, valid, script)
		return strings.ReplaceAll(rows, ") (", ")\n(") + leftOut
	})
}

// rowsInFlink completes the table of a request with a file of records, and returns the answer.
func rowsInFlink(t *testing.T, ask func(flink.Request) flink.Answer, r flink.Request, records string) string {
	file := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(file, []byte(records), 0o600); err != nil {
		t.Fatal(err)
	}
	r.Before += "'connector' = 'filesystem', 'path' = '" + file + "')"
	a := ask(r)
	rows := lists.Map(a.Rows, func(row []*string) string { return "(x=" + *cmp.Or(row[0], new("null")) + ")" })
	slices.Sort(rows)
	return strings.Join(rows, "\n") + a.Error
}
