package sqljob

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// A case is a file, and after each line `== TOPIC` that topic's records. It shows the right rows.
func TestFormsThatWereOnceWrongGiveTheRightRows(t *testing.T) {
	datadriven.RunTest(t, "testdata/corrected", func(t *testing.T, d *datadriven.TestData) string {
		parts := strings.Split(d.Input, "\n== ")
		var inputs []bounded.Input
		for _, part := range parts[1:] {
			topic, records, _ := strings.Cut(part, "\n")
			file := filepath.Join(t.TempDir(), topic)
			if err := os.WriteFile(file, []byte(records), 0o600); err != nil {
				t.Fatal(err)
			}
			inputs = append(inputs, bounded.Input{Region: bounded.DefaultRegion, Topic: topic, File: file})
		}
		return results(t, parts[0], inputs)
	})
}

func results(t *testing.T, text string, inputs []bounded.Input) string {
	f, err := Open("x.sql", []byte(text), beside)
	if err != nil {
		return err.Error() + "\n"
	}
	j, err := job.LoadEither("x.sql", f.Text)
	if err != nil {
		t.Fatal(err)
	}
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: log.NoTimestamp, Inputs: inputs})
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}

	var lines []string
	columns := slices.Concat(j.Last().KeyColumns(), j.Last().ValueColumns())
	if err := r.Rows(func(row *rows.Row) error {
		line := " "
		for i, value := range slices.Concat(row.KeyValues, row.Values) {
			if c := columns[i]; c.Name != "row" {
				line += fmt.Sprintf(" %s:%s=%s", c.Name, c.Type, value.AppendJSON(nil))
			}
		}
		lines = append(lines, line+"\n")
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	for _, l := range r.LeftOut() {
		lines = append(lines, fmt.Sprintf("  %d %s: %s\n", l.Events, l.Outcome, l.Reason))
	}
	return strings.Join(lines, "")
}

func TestAMessageLeavesTheUsersTextAlone(t *testing.T) {
	_, _, err := parse("stages.v2.sql", fileOf("SELECT count(*) FROM a; CREATE SINK FROM v WITH (kafka.topic = 'stages.eu.sources[0] x')"))
	if got := fmt.Sprint(err); !strings.HasPrefix(got, "stages.v2.sql:2:") || !strings.Contains(got, `"stages.eu.sources[0] x"`) {
		t.Error(got)
	}
}

func TestACastGivesItsPlacesToTheProductOfAJoinedSum(t *testing.T) {
	_, j, err := parse("x.sql", `CREATE SOURCE u (k BIGINT, n BIGINT, p DECIMAL(8,2), ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE MATERIALIZED VIEW v (PRIMARY KEY (k)) AS SELECT a.k, CAST(price + price * greatest(units - 1, 0) AS DECIMAL(12,2)) AS amount
FROM (SELECT k, sum(n) AS units FROM u GROUP BY k) a JOIN (SELECT k, max(p) AS price FROM u GROUP BY k) b ON a.k = b.k;`)
	file := filepath.Join(t.TempDir(), "u.jsonl")
	if err = errors.Join(err, os.WriteFile(file, []byte(`{"k":1,"n":2,"p":5.5,"ts":"2026-01-01 00:00:00"}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := rowsOf(t, j, "u", file); !strings.Contains(got, `"amount":11.00`) {
		t.Errorf("got %s", got)
	}
}
