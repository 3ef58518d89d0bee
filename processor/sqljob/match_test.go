package sqljob

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/processor/plan"
)

const ticks = `CREATE SOURCE ticks (k TEXT, id INT, price DECIMAL(6,2), by ROW(name TEXT), ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '1' MINUTE) WITH (format = 'json');
CREATE TABLE firms (k TEXT PRIMARY KEY, ts TIMESTAMP) WITH (format = 'json', envelope = 'upsert');
CREATE MATERIALIZED VIEW v `

// A case is the rest of a view. It gives the stages and the rows, or with `file` the job file, or else the error.
func TestPatternsGiveTheirStagesAndRows(t *testing.T) {
	var records strings.Builder
	for id, price := range []string{"10", "9", "8.5", "11", "null", "12", "7", "6", "6", "9"} {
		fmt.Fprintf(&records, `{"k":"a","id":%d,"price":%s,"by":{"name":"n%[1]d"},"ts":"2026-03-01T12:00:%02[1]d.0005Z"}`+"\n", id, price)
	}
	file := filepath.Join(t.TempDir(), "ticks")
	if err := os.WriteFile(file, []byte(records.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	datadriven.RunTest(t, "testdata/patterns", func(t *testing.T, d *datadriven.TestData) string {
		f, j, err := parse("x.sql", ticks+d.Input)
		switch {
		case err != nil:
			return err.Error()
		case d.Cmd == "file":
			return strings.ReplaceAll(string(f.Translation()), "\n\n", "\n") + fmt.Sprint("holds: ", j.AnyDelivery(func(d plan.Delivery) bool { return d.Holds }))
		}
		var out strings.Builder
		for _, s := range j.Stages {
			fmt.Fprintf(&out, "%s in %s windows\n", s.Kind(), s.Window.Kind)
		}
		return out.String() + replace(rowsOf(t, j, "ticks", file), `"window_start":[^,]*,"window_end":[^,]*,|,?"row":"[^"]*"|2026-03-01T12:00:`, "")
	})
}
