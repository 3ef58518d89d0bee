package sqljob

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// The last of a's sales in the log is not its latest.
const (
	salesSource = `CREATE SOURCE s (shop TEXT, n INT, price DECIMAL(6,2), ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR) WITH (format = 'json');`
	sales       = `{"shop":"a","n":1,"price":1.5,"ts":"2026-03-01T09:00:10Z"}
{"shop":"b","n":2,"price":20,"ts":"2026-03-01T09:00:20.25Z"}
{"shop":"a","n":4,"price":3,"ts":"2026-03-01T09:01:30Z"}
{"shop":"a","n":8,"ts":"2026-03-01T09:00:40Z"}
`
)

// Each case gives the number of each job's stages and the records of its first sink, or the mistakes.
func TestViewsGiveTheRecordsThatTheyDeclare(t *testing.T) {
	input := filepath.Join(t.TempDir(), "s")
	if err := os.WriteFile(input, []byte(sales), 0o600); err != nil {
		t.Fatal(err)
	}
	datadriven.RunTest(t, "testdata/declared", func(t *testing.T, d *datadriven.TestData) (out string) {
		text := d.Input + ";\n" + salesSource
		if d.Cmd != "file" {
			text += "CREATE SINK FROM v WITH (kafka.topic = 'out', kafka.form = '" + d.Cmd + "')"
		}
		files, err := OpenAll("x.sql", []byte(strings.ReplaceAll(text, "VIEW", "CREATE MATERIALIZED VIEW")), nil)
		if err != nil {
			return err.Error()
		}
		for _, f := range files {
			j, err := f.Plan()
			if err == nil {
				err = j.Review.Unsaid
			}
			if err != nil {
				return err.Error()
			}
			out += fmt.Sprintf("%s %s of %d: %q\n", j.Kind(), j.Name, len(j.Stages), j.Review.Warnings)
			if j.Emit.Sinks != nil {
				out += recordsOf(t, j, input)
			}
		}
		return out
	})
}

func recordsOf(t *testing.T, j *plan.Plan, input string) string {
	key, value, err := encode.NewFlat(j.Last(), j.Emit.Sinks[0].(sinks.KafkaSink))
	if err != nil {
		t.Fatal(err)
	}
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: 1 << 41, Inputs: []bounded.Input{{Region: bounded.DefaultRegion, Topic: "s", File: input}}})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var lines []string
	_, err = r.Read(t.Context())
	err = cmp.Or(err, r.Rows(func(row *rows.Row) (err error) {
		var line []byte
		for _, part := range []*encode.Flat{key, value} {
			if part != nil && err == nil {
				line, err = part.Append(append(line, ' '), row)
			}
		}
		lines = append(lines, string(line)+"\n")
		return err
	}))
	if err != nil {
		return err.Error()
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
