package emission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/wan/peer"
)

func TestABatchCountsAsMemoryUntilItHasEnded(t *testing.T) {
	m, s, memory := newMachine(t), &sink{}, new(budgettest.Memory)
	emission := New(Config{Replica: m, Sinks: s, SinkMemory: memory})
	defer clock.Beside(t.Context(), func(ctx context.Context) { emission.Run(ctx, nil) })()
	const keys, keyBytes = 1100, 8000 // more than one batch takes as dirty rows
	wide := crdt.Advance{Generation: m.id, Origin: "a"}
	for i := range keys {
		wide.Deltas = append(wide.Deltas, m.delta("a", fmt.Sprintf("%04d%s", i, strings.Repeat("x", keyBytes)), 5))
	}
	m.take(wide, 15)
	m.advance("b", "y", 16, 25)
	await(t, "the window is sent", func() bool { return m.settled(10) })
	if memory.Peak() != emit.BufferBytes || memory.Used() != 0 {
		t.Errorf("the outlet's rows were charged %d bytes, and %d are left", memory.Peak(), memory.Used())
	}
	m.take(wide, 15)
	await(t, "the changes are sent", func() bool { return m.settled(10) })
	if peak := memory.Peak(); peak < maxDone || peak > maxDone+emit.BufferBytes*11/10 || memory.Used() != 0 || len(s.taken()) != 2*keys {
		t.Errorf("%d rows were sent in %d bytes, and %d are left", len(s.taken()), peak, memory.Used())
	}
}

func TestATopicThatWasReadBackCountsAsMemoryUntilItIsForgotten(t *testing.T) {
	b, memory := newOnceTopic(t, summing+`, window: {tumbling: 100ms}, having: "n > 0"`), new(budgettest.Memory)
	b.runner.held = budget.In(memory)
	b.put("a", 50, 0, 7, 5)
	b.put("a", 500, 2, 0, 0)
	b.setIdle("b")
	b.want("at first", "5")
	b.put("b", 60, 0, 7, -5)
	b.want("when it vanishes", "gone corrected")
	b.put("b", 60, 0, 7, 5)
	b.want("when it exists again", "5 corrected")
	read := memory.Used()
	b.runner.end(t.Context(), nil)
	if read == 0 || memory.Used() != 0 {
		t.Errorf("the topic is charged %d bytes, and %d when the region no longer sends", read, memory.Used())
	}
}

// padded adds a dirty row of about 1,000 bytes to a handover, so many times. The shard keeps it once.
type padded struct {
	*peer.Shard
	times *atomic.Int64
}

func (p padded) Handover(ctx context.Context, from crdt.RegionID, id crdt.GenerationID, outlet string, epoch uint64,
	at crdt.Frontier) (*shard.Handover, error) {
	a, err := p.Shard.Handover(ctx, from, id, outlet, epoch, at)
	if err == nil && len(at) > 0 {
		row := outbox.DirtyRow{End: 10, Key: crdt.Text(strings.Repeat("x", 1000)).AppendKey(nil)}
		a.Dirty = append(a.Dirty, slices.Repeat([]outbox.DirtyRow{row}, int(p.times.Load()))...)
	}
	return a, err
}

func TestAHandoverCountsAsMemoryUntilItIsStored(t *testing.T) {
	p := newPair(t, 1)
	p.padding.Store(500)
	p.some()
	p.settle()
	for try := 0; try < 5 && p.memory.Peak() < 500*1000; try++ { // on a busy machine, a repair may take a handover's place
		p.flip()
		p.settle()
	}
	p.world.Await("the handover was counted, and is released", func() bool { return p.memory.Peak() >= 500*1000 && p.memory.Used() == 0 })
}
