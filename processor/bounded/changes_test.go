package bounded

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sqljob"
)

// copyOf returns the rows of a table that has these columns besides its key, or why the run fails.
func copyOf(t *testing.T, columns, options string, changes ...string) string {
	t.Helper()
	const file = `CREATE TABLE p (k INT PRIMARY KEY, %s) WITH (format = 'json', envelope = 'debezium'%s); CREATE MATERIALIZED VIEW j AS SELECT k, v FROM p`
	f, err := sqljob.Open("j.sql", fmt.Appendf(nil, file, columns, options), nil)
	if err != nil {
		t.Fatal(err)
	}
	config := func() Config { return configOver(t, parse(t, string(f.Text)), "p", strings.Join(changes, "\n")) }
	r, err := New(config())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Read(t.Context()); err != nil {
		return err.Error()
	}
	return valuesOf(t, config())
}

func TestAnInvalidChangeFailsTheRun(t *testing.T) {
	for column, value := range map[string]string{"INT": "0.5", "INT NOT NULL": "null", "TIMESTAMP": `"soon"`, "DATE": `"soon"`, "NUMERIC": `"much"`} {
		got := copyOf(t, "v "+column, "", `{"op":"d","before":{"k":1}}`, `{"op":"u","after":{"k":1,"v":`+value+`}}`)
		if !strings.Contains(got, "record 2: the job can't apply this record") {
			t.Errorf("%s as %s: %s", value, column, got)
		}
	}
}

func TestTheUnitOfATimeIsDeclaredOrCertain(t *testing.T) {
	const ambiguous, commit = "unit of time is ambiguous", `, at TIMESTAMP METADATA FROM 'envelope.source.ts_ms', WATERMARK FOR at AS at`
	for _, c := range []struct {
		column, options string
		number          int64
		want            string
	}{
		{"TIMESTAMP", "", 2678400e6, ambiguous},
		{"TIMESTAMP", "", 253402214400e3, ambiguous},
		{"TIMESTAMP", "", 0, "1970-01-01T00:00:00"},
		{"TIMESTAMP", "", 1772323200e6, "2026-03-01"},
		{"TIMESTAMP(6)", "", 2678400e6, "1970-02-01"},
		{"TIMESTAMP(3)", "", 1000, "1970-01-01T00:00:01"},
		{"TIMESTAMP(3)", "", 1772323200e6, "too large for milliseconds"},
		{"TIMESTAMP(6)", "", 1772323200e9, "too large for microseconds"},
		{"TIMESTAMP", ", time.unit = 'us'", 1772323200e9, "too large for microseconds"},
		{"TIMESTAMP", ", time.unit = 'ns'", 1772323200e9, "2026-03-01"},
		{"TIMESTAMP(6)", "", 253402300800e6, "10000-01-01"},
		{"DATETIME", "", 1772323200e3, "2026-03-01"},
		{"DATE", "", 31, "1970-02-01"},
		{"TIMESTAMP", ", time.unit = 'ms'", 1772323200e3, "2026-03-01"},
		{"TIMESTAMP(6)", ", time.unit = 'ms'", 1772323200e3, ambiguous},
		{"TIMESTAMP" + commit, ", time.unit = 'ms'", 1772323200e6, "2026-03-01"},
		{"TIMESTAMP" + commit, ", time.unit = 'ms'", 157766400e6, ambiguous},
	} {
		change := fmt.Sprintf(`{"op":"c","source":{"ts_ms":1},"after":{"k":1,"v":%d}}`, c.number)
		if got := copyOf(t, "v "+c.column, c.options, change); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
