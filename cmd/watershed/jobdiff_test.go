package main

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rowdiff"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestADiffPrintsItsCountsAndSamplesAndFailsUnlessRowsWereEqual(t *testing.T) {
	row := func(values ...*watershedv1.Value) *watershedv1.Row {
		return &watershedv1.Row{Key: []*watershedv1.Value{text("Basel")}, Values: values}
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

func TestAQueryAsksToBeCompleteAndPrintsNoRowsOfANodeThatIgnoresThat(t *testing.T) {
	n := &fakeNode{}
	t.Setenv(endpointVariable, n.serve(t))
	out, stderr, code := watershed(t, "query", "surge", "--complete-to", "1970-01-01T00:01:00Z", "--regions", "a,b")
	n.mu.Lock()
	asked := n.scanned.GetSelection().GetComplete()
	n.mu.Unlock()
	if asked.GetToMs() != 60_000 || len(asked.GetRegions()) != 2 || code != 1 || len(out) > 0 || !strings.Contains(stderr, "does not support waiting") {
		t.Errorf("asked for %v; status %d, %s%s", asked, code, out, stderr)
	}
	for _, flags := range []string{"--regions a", "--complete-to now --consistency local", "--complete-to soon"} {
		if _, stderr, code := watershed(t, strings.Fields("query surge "+flags)...); code != 2 {
			t.Errorf("%s: status %d, %s", flags, code, stderr)
		}
	}
}

func TestAWatchPrintsTheColumnsThatItGetsAfterASwitch(t *testing.T) {
	n := &fakeNode{watching: func(out watershedv1.StateService_WatchServer) error {
		_ = out.Send(&watershedv1.WatchResponse{
			Columns: &watershedv1.Columns{Values: []string{"tips"}}, Rows: []*watershedv1.Row{{Values: []*watershedv1.Value{integer(7)}}},
		})
		return status.Error(codes.NotFound, "the job was deleted")
	}}
	if out, stderr, _ := watershed(t, "watch", "surge", "--endpoint", n.serve(t)); !bytes.Contains(out, []byte(`"key":{},"tips":7`)) {
		t.Errorf("%s%s", out, stderr)
	}
}
