package emission

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
)

func TestABatchCountsAsMemoryUntilItHasEnded(t *testing.T) {
	m, s, memory := newMachine(t), &sink{}, new(emittest.Memory)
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
	b, memory := newOnceTopic(t, summing+`, window: {tumbling: 100ms}, having: "n > 0"`), new(emittest.Memory)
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
