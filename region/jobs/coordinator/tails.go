package coordinator

import (
	"context"
	"maps"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// maxLookBack bounds the offsets that are searched for a log's last record. EmptyRangesNote covers longer ranges, some seconds later.
const maxLookBack = 1 << 10

// tails remembers what the logs had at their ends when they were last asked.
type tails struct {
	mu sync.Mutex
	of map[crdt.Source]tail
}

// tail is the end of one log.
type tail struct {
	end   int64
	found bool  // last is known
	last  int64 // no record lies in [last, end)
}

// beforeMarkers returns the offset after each log's last record, since no point goes further. That takes a fetch, so it is done only for a
// log that has not grown since the last question, and whose end no shard of this node has reached.
func (c *Coordinator) beforeMarkers(ctx context.Context, written map[log.Partition]int64) map[log.Partition]int64 {
	logs, ok := c.o.Logs.(fetcher)
	if !ok {
		return written
	}
	ends, reached := maps.Clone(written), sync.OnceValue(c.furthestPoints)
	var mu sync.Mutex
	var fetching errgroup.Group
	fetching.SetLimit(fetchesAtOnce)
	for p, end := range written {
		own := c.currentLog(p)
		fetching.Go(func() error {
			t, stands := c.tails.note(own, end)
			if stands && !t.found {
				t.last, t.found = end, end == 0 || reached()[own] == end
				if !t.found {
					t.last, t.found = afterLastRecord(ctx, logs, p, end)
				}
				c.tails.set(own, t)
			}
			if t.found {
				mu.Lock()
				defer mu.Unlock()
				ends[p] = t.last
			}
			return nil
		})
	}
	_ = fetching.Wait() // the goroutines return nil
	return ends
}

// addTails finds the markers at the ends of logs that stand still. The workers of a leaving region have stopped, so EmptyRangesNote
// never gets the last ones, and they would count as unread records.
func (c *Coordinator) addTails(ctx context.Context, reaches map[crdt.Source]Reach) {
	ends := map[log.Partition]int64{}
	for own, r := range reaches {
		ends[partitionOf(own)] = r.End
	}
	last := c.beforeMarkers(ctx, ends)
	for own, r := range reaches {
		p := partitionOf(own)
		r.tail = emptyRange{own, last[p], ends[p]}
		reaches[own] = r
	}
}

// note takes the end of a log, and reports whether it had the same one before.
func (t *tails) note(log crdt.Source, end int64) (_ tail, stands bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.of[log]; ok && known.end == end {
		return known, true
	}
	if t.of == nil {
		t.of = map[crdt.Source]tail{}
	}
	t.of[log] = tail{end: end}
	return t.of[log], false
}

func (t *tails) set(log crdt.Source, to tail) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of[log] = to
}

// furthestPoints returns the greatest offset that this node's shards have read of each of the region's logs. A first point proves no record.
func (c *Coordinator) furthestPoints() map[crdt.Source]int64 {
	furthest := map[crdt.Source]int64{}
	for id := range keyspace.ShardID(c.o.Shards.Shards()) {
		st := c.o.Shards.State(id)
		if st == nil {
			continue
		}
		for _, g := range st.Generations() {
			for at := range g.Sources(c.o.Region) {
				if log := catalog.LogOf(at.Source); !at.Unread() {
					furthest[log] = max(furthest[log], at.Point.Offset)
				}
			}
		}
	}
	return furthest
}

// afterLastRecord searches backwards from a log's end, in ranges that double. It is not ok while a transaction is open there, or if
// the log does not answer.
func afterLastRecord(ctx context.Context, logs fetcher, p log.Partition, end int64) (last int64, ok bool) {
	last = end
	for length := int64(2); last > 0 && length <= maxLookBack; length *= 2 {
		from := max(last-length, 0)
		after := from
		for offset := from; offset < last; {
			records, next, err := logs.Fetch(ctx, p, offset, 1)
			if err != nil || next <= offset {
				return last, last < end
			}
			for _, r := range records {
				if r.Offset < end {
					after = r.Offset + 1
				}
			}
			offset = next
		}
		if after > from {
			return after, true
		}
		last = from
	}
	return last, true
}
