package worker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// TestWhatSomebodyWaitsForIsFlushedAtOnce: without anybody who waits, nothing would be flushed for an hour.
func TestWhatSomebodyWaitsForIsFlushedAtOnce(t *testing.T) {
	b := newBench(t, 2)
	b.flush, b.empty = time.Hour, time.Hour
	b.start()
	defer func() { b.stop() }()
	b.await("all are at work", func() bool { return b.region.asked >= 2 })
	source := b.sources[0].ID
	b.worker.Want(1, generation, map[crdt.Source]int64{source: 5, {Topic: "another worker's"}: 1})
	b.produce(10, event)
	b.await("the shard has them", func() bool { return b.region.shards[1].points[source].Offset == 5 })
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if at := b.region.shards[0].points[source].Offset; at != 0 {
		t.Errorf("a shard that nobody asked was brought to offset %d", at)
	}
}

// TestWhatClosesAWindowIsFlushedAtOnce: as above, nothing else would be flushed for an hour.
func TestWhatClosesAWindowIsFlushedAtOnce(t *testing.T) {
	b := newBench(t, 2)
	b.flush, b.empty = time.Hour, time.Hour
	// An idle source would let the other one close the window alone, before the second record has come.
	b.file = strings.Replace(b.file, "idle_after: 1s", "idle_after: 1h", 1) + "\nemit: {sinks: [{kafka: {topic: rows}}]}\n"
	b.start()
	defer func() { b.stop() }()
	b.await("all are at work", func() bool { return b.region.asked >= 2 })
	b.produce(2, event)
	b.await("both shards have both records", func() bool {
		return !slices.ContainsFunc(b.region.shards, func(s *fakeShard) bool {
			return s.points[b.sources[0].ID].Offset+s.points[b.sources[1].ID].Offset < 2
		})
	})
}
