package worker

import (
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/flush"
)

// startWithoutFlushes starts a job on two shards that nothing but a demand or a closing window flushes for a year.
func startWithoutFlushes(t *testing.T, more string) *bench {
	b := newBench(t, 2)
	b.flush, b.empty, b.file = 10_000*time.Hour, 10_000*time.Hour, strings.Replace(b.file, "idle_after: 1s", "idle_after: 1h", 1)+more
	b.start()
	t.Cleanup(func() { b.stop() })
	b.await("it takes demands", func() bool { return len(b.worker.tasksOf(generation)) > 0 })
	return b
}

// A read of another key flushes nothing.
func TestAReadFlushesItsKey(t *testing.T) {
	b := startWithoutFlushes(t, "")
	b.produce(1, event)
	key, source := crdt.Text("k0").AppendKey(nil), b.sources[0].ID
	shard := int(keyspace.ShardOf(key, 2))
	read := func(keys [][]byte) flush.Offsets {
		return b.worker.Demand(t.Context(), flush.Demand{Generation: generation, Shard: shard, Keys: keys})
	}
	b.await("the record is gathered", func() bool { return b.worker.Used() > 0 })
	if at := read([][]byte{crdt.Text("other").AppendKey(nil)}); len(at) > 0 {
		t.Errorf("a read of another key is to wait for %v", at)
	}
	if at := read([][]byte{key}); len(at) != 1 || at[source] != 1 {
		t.Fatalf("a read of the key is to wait for %v", at)
	}
	b.await("the shard has it", func() bool { return b.region.shards[shard].points[source].Offset == 1 })
	b.await("nothing is left", func() bool { return b.worker.Used() == 0 })
	if at := read(nil); len(at) > 0 {
		t.Errorf("a scan after the flush is to wait for %v", at)
	}
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if at := b.region.shards[1-shard].points[source].Offset; at != 0 {
		t.Errorf("a shard that nobody read was brought to offset %d", at)
	}
}

// An offset that never comes hides no other.
func TestWhatSomebodyWaitsForIsFlushedAtOnce(t *testing.T) {
	b := startWithoutFlushes(t, "")
	source := b.sources[0].ID
	for _, offset := range []int64{1 << 40, 5} {
		b.worker.Demand(t.Context(), flush.Demand{Generation: generation, Shard: 1, Below: flush.Offsets{source: offset, {Topic: "another worker's"}: 1}})
	}
	b.produce(10, event)
	b.await("the shard has them", func() bool { return b.region.shards[1].points[source].Offset == 5 })
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if at := b.region.shards[0].points[source].Offset; at != 0 {
		t.Errorf("a shard that nobody asked was brought to offset %d", at)
	}
}

func TestWhatClosesAWindowIsFlushedAtOnce(t *testing.T) {
	b := startWithoutFlushes(t, "emit: {from: owner, sinks: [{kafka: {topic: rows}}]}\n")
	b.produce(2, event)
	b.await("both shards have both records", func() bool { return b.everywhereAt(1) })
}

func TestAWatchHurriesOnlyItsShardOfItsJob(t *testing.T) {
	w := bareFeeder(t).w
	w.mu.tasks = map[*task]bool{}
	for _, id := range []crdt.GenerationID{generation, {2}} {
		k := newTask(&feeder{w: w, id: id, job: bareFeeder(t).job}, -1)
		k.targets = []*target{{shard: 0}, {shard: 1}}
		w.takeDemands(k)
	}
	for want, d := range []flush.Demand{{Generation: crdt.GenerationID{3}}, {Generation: generation}, {Generation: generation, Shard: flush.AllShards},
		{Shard: 1}, {Shard: flush.AllShards}} {
		d.Watch = true
		w.Demand(t.Context(), d)
		watched := 0
		for k := range w.mu.tasks {
			for len(k.demands) > 0 {
				k.demanded(<-k.demands, time.Unix(1000, 0))
			}
			for _, to := range k.targets {
				if !to.watched.IsZero() {
					watched++
				}
			}
		}
		if watched != want {
			t.Errorf("after %+v, %d batches are watched, want %d", d, watched, want)
		}
	}
}
