package read

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestASubscriberIsSyncedWhenAllPartsStandAtOneCut(t *testing.T) {
	const row = 0
	type from struct{ part, cut int }
	for name, c := range map[string]struct {
		consistent, relayed bool
		messages            []from
		want                []uint64
	}{
		"once":       {false, false, []from{{0, 1}, {0, row}, {1, 2}, {0, row}, {0, 3}, {1, 3}}, []uint64{row, 2, row}},
		"consistent": {true, false, []from{{0, 1}, {1, 2}, {0, row}, {0, 2}, {0, 3}, {1, 3}, {1, row}, {0, 3}, {0, 4}, {1, 4}}, []uint64{row, 2, row, 4}},
		"relayed":    {true, true, []from{{0, 1}, {1, 1}, {0, 2}, {1, 2}}, []uint64{1, 2}},

		"two generations": {true, false, []from{{0, 1}, {1, 1}, {2, 10}, {3, 20}, {2, 20}, {0, row}, {0, 2}, {1, 2}}, []uint64{21, row, 22}},
	} {
		var got []uint64
		send := func(m any) error {
			got = append(got, m.(*watershedv1.WatchResponse).GetSynced().GetCutId())
			return nil
		}
		s := &subscription{consistent: c.consistent, relayed: c.relayed, news: true}
		parts := []func(any) error{s.part(0, true, send), s.part(1, true, send)}
		if name == "two generations" {
			parts = append(parts, s.part(0, true, send), s.part(1, true, send))
		}
		for _, m := range c.messages {
			response := &watershedv1.WatchResponse{}
			if m.cut != row {
				response.Synced = &watershedv1.Synced{CutId: uint64(m.cut)}
			}
			if err := parts[m.part](response); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestASlowSubscriberIsCutOffAndCountedAndHoldsNothing(t *testing.T) {
	queued := new(budgettest.Memory)
	t.Run("with memory", func(t *testing.T) { cutsOffTheSlow(t, budget.Open(queued)) })
	t.Run("without", func(t *testing.T) { cutsOffTheSlow(t, nil) })
	if used := queued.Used(); used > 1<<20 {
		t.Errorf("%d bytes are queued", used)
	}
}

func cutsOffTheSlow(t *testing.T, queued *budget.Account) {
	slow, fast := watcher(), watcher()
	f := chargedBroadcast(new(budgettest.Memory), slow, fast)
	f.queued = share{queued, math.MaxInt}
	for _, w := range []*watch{slow, fast} {
		w.segment.spec.Plan = new(plan.Plan)
		w.subscription = &subscription{counter: w.server.slow}
	}
	for i := range 10 {
		size := maxBehind / rowForms / 4
		if i == 0 { // no reader is slow for one large change
			size *= 8
		}
		f.tell(t.Context(), &changes{g: emptyStage(), state: &watershedv1.ShardState{}, rows: []*rows.Row{{Key: make([]byte, size), End: crdt.MaxTime}}})
		if err := fast.flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if cut := slow.mu.err != nil; cut != (i >= 4) {
			t.Fatalf("after %d changes it has the error %v", i+1, slow.mu.err)
		}
	}
	if err := slow.flush(t.Context()); !errors.Is(err, errTooSlow) || counted(slow.server.slow) != 1 {
		t.Errorf("it ends with %v, and is counted %v times", err, counted(slow.server.slow))
	}
}

func TestTheLastLostStartIsThatOfTheSessionsWhichAQueryHides(t *testing.T) {
	w := keyspace.Window{Kind: keyspace.Session, Size: 10}
	for horizon := int64(-25); horizon < 25; horizon++ {
		for start := horizon - 30; start < horizon+30; start++ {
			slot, _, _ := w.Place(start, crdt.MinTime, 0)
			if lost := w.HeadLost(w.SlotStart(slot), horizon); lost != (start <= lastLostStart(w, horizon)) {
				t.Fatalf("a query hides a session from %d at the horizon %d: %t", start, horizon, lost)
			}
		}
	}
}

func counted(c prometheus.Counter) float64 {
	var m dto.Metric
	_ = c.Write(&m) // a counter has no error
	return m.GetCounter().GetValue()
}
