package jobcmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rowdiff"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestADiffPrintsItsCountsAndSamplesAndFailsUnlessRowsWereEqual(t *testing.T) {
	integer := func(i int64) *watershedv1.Value { return &watershedv1.Value{Kind: &watershedv1.Value_Int{Int: i}} }
	row := func(values ...*watershedv1.Value) *watershedv1.Row {
		return &watershedv1.Row{Key: []*watershedv1.Value{{Kind: &watershedv1.Value_Text{Text: "Basel"}}}, Values: values}
	}
	of := &rowdiff.Diff{
		Old: rowdiff.Side{Columns: &watershedv1.Columns{Key: []string{"city"}, Values: []string{"n"}}},
		New: rowdiff.Side{Columns: &watershedv1.Columns{Key: []string{"city"}, Values: []string{"tips", "n"}}},
	}
	d := &diffJSON{Old: "a", New: "a-v2", Rows: diffCounts{Equal: 5, Changed: 1, Missing: 1}, Columns: []diffColumnJSON{{"n", 1}}}
	for _, s := range []rowdiff.Sample{
		{Kind: rowdiff.Changed, Old: row(integer(3)), New: row(integer(9), integer(2)), Columns: []rowdiff.Column{{Name: "n", New: 1}}},
		{Kind: rowdiff.Missing, Old: row(integer(1))},
	} {
		sample, err := newDiffSample(of, s)
		if err != nil {
			t.Fatal(err)
		}
		d.Samples = append(d.Samples, sample)
	}
	for f, want := range map[output.Format]string{
		output.Table: "changed: n in 1 SAMPLE WINDOW_START WINDOW_END KEY VALUES changed - - city=Basel n: 3 -> 2 missing - - city=Basel n=1",
		output.Lines: `"key":{"city":"Basel"},"n":1,"revision":0,"complete":false},"new":null}`,
	} {
		var out bytes.Buffer
		if err := d.print(&out, f); err != nil || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%v\n%s", err, &out)
		}
	}
	if d.verdict() == nil || (&diffJSON{Nothing: "no window"}).verdict() == nil || (&diffJSON{Rows: diffCounts{Equal: 1}}).verdict() != nil {
		t.Error("only equal rows are a success")
	}
}
