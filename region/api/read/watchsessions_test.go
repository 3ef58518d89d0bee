package read

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
)

func TestAWatchRetractsSessionsThatGrowOrMerge(t *testing.T) {
	var got []string
	w := watcher("x")
	w.server = New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry()})
	w.segment.spec = plan.NewStage(plan.Stage{Body: &plan.Windows{}, Window: keyspace.Window{Kind: keyspace.Session, Size: 10}})
	w.segment.from, w.segment.to = crdt.MinTime, crdt.MaxTime
	w.send = func(m any) error {
		for _, row := range decodeSent(t, m).GetRows() {
			got = append(got, fmt.Sprintf("%d-%d %d %v", row.GetWindowStartMs(), row.GetWindowEndMs(), row.GetRevision(), row.GetRetracted()))
		}
		return nil
	}
	f, g := testBroadcast(w), emptyStage()
	g.Spec = w.segment.spec
	g.Watermark = 100
	for i, c := range []struct {
		start, end int64
		hidden     bool
		closed     bool // the watcher wants only those that have ended
		want       []string
	}{
		{start: 10, end: 20, want: []string{"10-20 1 false"}},
		{start: 30, end: 40, want: []string{"30-40 2 false"}},
		{start: 20, end: 30, want: []string{"20-30 3 false"}},
		{start: 5, end: 20, want: []string{"10-20 4 true", "5-20 4 false"}},
		{start: 20, end: 40, want: []string{"20-30 5 true", "30-40 5 true", "20-40 5 false"}},
		{start: 20, end: 40, want: []string{"20-40 6 false"}},
		{start: 20, end: 30}, // overtaken
		{start: 2, end: 20, hidden: true, want: []string{"5-20 8 true"}},
		{start: 20, end: 40, hidden: true, want: []string{"20-40 9 true"}},
		{start: 2, end: 50, want: []string{"2-50 10 false"}},
		{start: 2, end: 110, closed: true, want: []string{"2-50 11 true"}},
	} {
		got, w.segment.closed = nil, c.closed
		row := &rows.Row{Start: c.start, End: c.end, Key: []byte("x"), Revision: uint64(i + 1), Hidden: c.hidden}
		f.tell(t.Context(), &changes{g: g, state: &watershedv1.ShardState{}, rows: []*rows.Row{row}})
		if err := w.flush(t.Context()); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("change %d: sent are %q (%v), want %q", i+1, got, err, c.want)
		}
	}
	if len(w.sent)+len(w.sessions) > 0 {
		t.Errorf("it remembers %v and %v", w.sent, w.sessions)
	}
}
