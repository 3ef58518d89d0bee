package sqljob

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sheet"
)

const parcels = `CREATE SOURCE parcels (
  id INT METADATA FROM 'key', ms BIGINT, at AS to_timestamp(ms / 1000),
  sentBy ROW<firm TEXT, site STRUCT<Port TEXT, since TIMESTAMP, fee DECIMAL(5,2)>>,
  items ARRAY<ROW(sku TEXT, n INT)>, tags MAP<TEXT, INT>, grid INT[][], rest JSONB,
  logged TIMESTAMP METADATA FROM 'timestamp', place BIGINT METADATA FROM 'offset' VIRTUAL, topic TEXT METADATA%s
) WITH (format = 'json', key_format = 'int');
CREATE FUNCTION next(n INT) RETURNS INT RETURN n + 1;
CREATE FUNCTION twice(n INT) RETURNS INT AS 'numbers.twice';
CREATE FUNCTION doubles(n INT) RETURNS TABLE (twice INT) AS 'numbers.twice' WITH (version = 2);
CREATE MATERIALIZED VIEW v AS
%s`

// doubler serves a function that doubles a number.
type doubler struct{}

func (doubler) Call(_ context.Context, _ *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	out := sheet.New([]sheet.Field{{Name: "twice", Type: sheet.Int}})
	for i := range asked.Rows {
		out.Append([]crdt.Value{crdt.Int(2 * asked.Value(i, 0).Int())})
	}
	return sheet.NewAnswer(out.Fields, asked.Rows, out.Columns, slices.Repeat([]uint32{1}, asked.Rows), nil)
}

// unselected matches what a row has besides the columns of its query.
var unselected = regexp.MustCompile(`"window_start":(null|"2001[^"]*"),"window_end":[^,]*,|"key":\{("row":"[^"]*")?\},|,"row":"[^"]*"`)

// The records are out of order, and all have one timestamp in their log. Each job is loaded with its pins, as on a node.
func TestNestedAndComputedColumnsGiveTheirRows(t *testing.T) {
	datadriven.RunTest(t, "testdata/nested", func(t *testing.T, d *datadriven.TestData) string {
		var watermark string
		if d.HasArg("watermark") {
			watermark = ", WATERMARK FOR at AS at"
		}
		return rowsOfParcels(t, fmt.Sprintf(parcels, watermark, d.Input), "testdata/parcels")
	})
}

// Each case is a file, and after its last semicolon the records.
func TestColumnsAreReadByTheirTypes(t *testing.T) {
	datadriven.RunTest(t, "testdata/columns", func(t *testing.T, d *datadriven.TestData) string {
		end := strings.LastIndex(d.Input, ";") + 1
		file := filepath.Join(t.TempDir(), "parcels")
		if err := os.WriteFile(file, []byte(strings.TrimSpace(d.Input[end:])), 0o600); err != nil {
			t.Fatal(err)
		}
		return rowsOfParcels(t, d.Input[:end], file)
	})
}

// rowsOfParcels runs a job over a file of records. It returns the rows and what was left out, or why the job is refused.
func rowsOfParcels(t *testing.T, text, file string) string {
	t.Helper()
	f, j, err := parse("x.sql", text)
	if err != nil {
		return err.Error()
	}
	j = asOnANode(t, f, j)
	inputs := []bounded.Input{{Region: bounded.DefaultRegion, Topic: "parcels", File: file}}
	r, err := bounded.New(bounded.Config{Job: j, RecordTime: 1e12, Functions: doubler{}, Inputs: inputs})
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	err = r.Rows(func(row *rows.Row) error {
		lines = append(lines, string(unselected.ReplaceAll(rows.NewJSON(j.Last()).AppendRow(nil, row, false), nil)))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	for _, left := range r.LeftOut() {
		lines = append(lines, fmt.Sprintf("line %d: %s", left.Line, left.Reason))
	}
	return strings.Join(lines, "\n")
}

// asOnANode returns a job as a node reads it, and checks that a region takes it.
func asOnANode(t *testing.T, f *File, j *plan.Plan) *plan.Plan {
	t.Helper()
	pinned, err := job.Load(f.Name, f.Text, job.PinsOf(j))
	if err = cmp.Or(err, j.Review.Unsaid); err != nil {
		t.Fatalf("%s\n%v", f.Translation(), err)
	}
	return pinned
}
