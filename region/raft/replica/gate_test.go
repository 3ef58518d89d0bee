package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/base/limit"
)

func TestAFullQueueHoldsBackItsJobsAdvances(t *testing.T) {
	b := newSinkBench(t)
	b.o.Gate = backpressure.New(func() bool { return true })
	hold := b.o.Gate.For(backpressure.Input{Generation: b.id}, sinks.KafkaKind)
	hold.Begin(backlog.Position{At: time.Now()})

	many := b.record()
	many.Deltas = slices.Repeat(many.Deltas, backpressure.FullQueue)
	for i := range many.Deltas {
		many.Deltas[i].Slot.Key = crdt.Int(int64(i)).AppendKey(nil)
	}
	b.must(many)
	next := b.record()
	hold.Renew()
	if _, err := b.Propose(t.Context(), next); !errors.As(err, new(*limit.Exhausted)) {
		t.Errorf("an Advance gets %v, want to be throttled", err)
	}
	hold.Release()
	b.must(next)
}
