package batcher

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/plan"
)

// What was sent is not counted any more, so a feed keeps few cells, however many shards it has, and nothing that they held.
func TestAFeedKeepsFewEmptyCellsHoweverManyShardsItHas(t *testing.T) {
	stage := &plan.Stage{Body: &plan.Windows{Aggregates: []plan.Aggregate{{Op: crdt.OpDistinct}}}}
	f := New(plan.New(plan.Plan{Stages: []*plan.Stage{stage}}), crdt.GenerationID{}, "a", 4)
	for _, b := range slices.Concat(f.batches...) {
		for i := range batch.MaxSpare {
			c := batch.Contribution{Slot: crdt.Slot{Key: fmt.Appendf(nil, "k%05d", i)}, Values: []crdt.Value{crdt.Text("a user")}}
			c.SetHash(uint64(i))
			b.Add(&c)
		}
	}
	for _, b := range slices.Concat(f.batches...) {
		b.Drain()
	}
	kept, empty := 0, crdt.NewCell(f.plan.First().Schema()).Size()
	for _, b := range slices.Concat(f.batches...) {
		for _, c := range *b.Spare {
			kept = max(kept, c.Size())
		}
		if len(*b.Spare) != batch.MaxSpare || b.Spare != f.batches[0][0].Spare || kept != empty {
			t.Fatalf("%d cells of up to %d bytes are kept, want %d of %d for all shards", len(*b.Spare), kept, batch.MaxSpare, empty)
		}
	}
}
