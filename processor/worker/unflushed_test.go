package worker

import (
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// TestAReadFlushesItsKey: without a read, nothing would be flushed for a year. A read of another key flushes nothing.
func TestAReadFlushesItsKey(t *testing.T) {
	b := newBench(t, 2)
	b.flush, b.empty, b.file = 10_000*time.Hour, 10_000*time.Hour, strings.Replace(b.file, "idle_after: 1s", "idle_after: 1h", 1)
	b.start()
	defer func() { b.stop() }()
	b.await("all are at work", func() bool { return b.region.asked >= 2 })
	b.produce(1, event)
	key, source := crdt.Text("k0").AppendKey(nil), b.sources[0].ID
	shard := int(keyspace.ShardOf(key, 2))
	b.await("the record is gathered", func() bool { return b.worker.Used() > 0 })
	if at := b.worker.Unflushed(t.Context(), shard, generation, [][]byte{crdt.Text("other").AppendKey(nil)}); len(at) > 0 {
		t.Errorf("a read of another key is to wait for %v", at)
	}
	if at := b.worker.Unflushed(t.Context(), shard, generation, [][]byte{key}); len(at) != 1 || at[source] != 1 {
		t.Fatalf("a read of the key is to wait for %v", at)
	}
	b.await("the shard has it", func() bool { return b.region.shards[shard].points[source].Offset == 1 })
	b.await("nothing is left", func() bool { return b.worker.Used() == 0 })
	if at := b.worker.Unflushed(t.Context(), shard, generation, nil); len(at) > 0 {
		t.Errorf("a scan after the flush is to wait for %v", at)
	}
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if at := b.region.shards[1-shard].points[source].Offset; at != 0 {
		t.Errorf("a shard that nobody read was brought to offset %d", at)
	}
}

// TestReadsCauseFewFlushes: however many reads come, they get one flush for each shard and interval, after one such burst.
func TestReadsCauseFewFlushes(t *testing.T) {
	k := &task{f: &feeder{w: &Worker{config: Config{FlushInterval: 40 * time.Millisecond}}}, targets: make([]*target, 8)}
	flushes := 0
	for ms := range 401 {
		if k.allowsFlush(time.UnixMilli(int64(ms))) {
			flushes++
		}
	}
	if flushes != 8+10*8 {
		t.Errorf("reads caused %d flushes of 8 shards in 10 intervals", flushes)
	}
}
