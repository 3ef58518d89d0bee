package worker

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
)

// If a log's cluster sends nothing, because of a quota or slow remote storage, the worker waits for it. The source is not
// stopped and not idle, and holds up no other.
func TestALogThatIsSilentIsWaitedFor(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	b.produce(10, event)
	silent, other := b.sources[0].ID, b.sources[1].ID
	before, err := b.client.At(t.Context(), log.Partition{Topic: "events", Index: silent.Partition}, 2)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range b.region.shards {
		s.points[silent] = s.points[silent].After(2, before.Hash(new(crdt.Hasher)), 5, crdt.Counted)
	}
	var asked, answers atomic.Int32
	b.broker.ControlKey(int16(kmsg.Fetch), func(in kmsg.Request) (kmsg.Response, error, bool) {
		b.broker.KeepControl()
		for _, topic := range in.(*kmsg.FetchRequest).Topics {
			for _, p := range topic.Partitions {
				if p.Partition == silent.Partition && answers.Load() == 0 {
					asked.Add(1)
					return in.ResponseKind(), nil, true // as a quota has a broker answer
				}
			}
		}
		return nil, nil, false
	})
	b.start()
	defer func() { b.stop() }()
	idle := func(s crdt.Source) bool {
		m, ok := b.region.shards[0].idle[s]
		return ok && m == b.region.shards[0].points[s].Mark()
	}
	b.await("the other source is read to its end, and idle", func() bool {
		return b.region.shards[0].points[other].Offset == 5 && idle(other)
	})
	n := asked.Load() + 8 // as often as was once taken for an answer
	b.await("the silent one is asked again and again", func() bool { return asked.Load() >= n })
	b.region.mu.Lock()
	if idle(silent) || b.region.shards[0].points[silent].Offset != 3 {
		t.Errorf("the silent one stands at %+v, idle %v", b.region.shards[0].points[silent], idle(silent))
	}
	for _, r := range b.region.reports {
		if r.Stopped != "" {
			t.Errorf("%s is stopped: %s", r.Source, r.Stopped)
		}
	}
	b.region.mu.Unlock()
	answers.Store(1)
	b.await("both are read", func() bool { return b.everywhereAt(5) })
}
