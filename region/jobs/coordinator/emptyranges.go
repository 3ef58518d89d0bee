package coordinator

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// EmptyRangesNote is the note of shard 0 that says how far the region's logs go on after their last records.
	EmptyRangesNote = "read"
	// EmptyRangesVersion is the version of that note: its first byte.
	EmptyRangesVersion = 1
	// emptyRangesEvery is the least time between two writes of the note: a log that receives transactions always has news.
	emptyRangesEvery = 5 * time.Second
	// reachAtOnce is how many topics are asked for their ends at the same time.
	reachAtOnce = 8
)

// emptyRange says that a log's offsets in [from, to) hold no records, only transaction markers and aborted records. Once
// retention has removed them, a point may be at from while the log begins at to: nothing is lost then. An empty range is not part
// of a point, since a copy of the log has other offsets without records.
type emptyRange struct {
	log      crdt.Source // see catalog.LogOf
	from, to int64
}

func compareEmptyRange(r emptyRange, log crdt.Source) int { return crdt.CompareSources(r.log, log) }

// emptyRanges returns the content of shard 0's note, ordered by log. It returns nothing if the note has another version.
func emptyRanges(state *shard.State) (list []emptyRange) {
	rest, ok := bytes.CutPrefix(state.Note(EmptyRangesNote).Value, []byte{EmptyRangesVersion})
	for ok && len(rest) > 0 {
		log, left, err := crdt.CutSource(rest)
		from, n := binary.Uvarint(left)
		if err != nil || n <= 0 {
			return list
		}
		length, m := binary.Uvarint(left[n:])
		if m <= 0 {
			return list
		}
		list, rest = append(list, emptyRange{log, int64(from), int64(from + length)}), left[n+m:]
	}
	return list
}

// encodeEmptyRanges leaves out ranges that the note has no room for.
func encodeEmptyRanges(list []emptyRange) []byte {
	b := []byte{EmptyRangesVersion}
	for _, r := range list {
		end := len(b)
		b = binary.AppendUvarint(binary.AppendUvarint(crdt.AppendSource(b, r.log), uint64(r.from)), uint64(r.to-r.from))
		if len(b) > shard.MaxNote {
			return b[:end]
		}
	}
	return b
}

// mergeEmptyRanges adds the workers' reports to the empty ranges of logs that are still read. It is a pure function.
func mergeEmptyRanges(known []emptyRange, reported map[Task]SourceStatus, read map[crdt.Source]bool) []emptyRange {
	list := slices.DeleteFunc(slices.Clone(known), func(r emptyRange) bool { return !read[r.log] })
	for t, s := range reported {
		log := catalog.LogOf(t.Source)
		if s.Copied || s.Read <= s.Offset || !read[log] {
			continue
		}
		i, found := slices.BinarySearchFunc(list, log, compareEmptyRange)
		switch next := (emptyRange{log, s.Offset, s.Read}); {
		case !found:
			list = slices.Insert(list, i, next)
		case next.to > list[i].to:
			list[i] = next
		}
	}
	return list
}

// storeEmptyRanges records how far logs were read, for future workers.
func (c *Coordinator) storeEmptyRanges(ctx context.Context, reg *catalog.Catalog) {
	if time.Since(c.wrote) < emptyRangesEvery {
		return
	}
	read := liveLogs(reg)
	state := c.o.Shards.State(0)
	known := emptyRanges(state)
	c.mu.Lock()
	next := mergeEmptyRanges(known, c.mu.reported, read)
	maps.DeleteFunc(c.mu.past, func(log crdt.Source, _ []offsetRange) bool { return !read[log] })
	c.mu.Unlock()
	if slices.Equal(next, known) {
		return
	}
	c.wrote = time.Now()
	c.propose(ctx, 0, &shard.Note{Name: EmptyRangesNote, Revision: state.Note(EmptyRangesNote).Revision, Value: encodeEmptyRanges(next)})
}

// Reach says how far one of the region's own logs goes.
type Reach struct {
	End   int64      // everything below it is committed
	empty emptyRange // known offsets without records
	tail  emptyRange // the same, as the log itself tells; only a leaving region asks
}

// Read returns how far a reader at offset has come, past offsets that hold no record.
func (r Reach) Read(offset int64) int64 {
	for _, empty := range [...]emptyRange{r.empty, r.tail} {
		if empty.from <= offset { // a zero range changes nothing
			offset = max(offset, empty.to)
		}
	}
	return offset
}

// Reaches returns how far the region's own logs go, for all logs that jobs read. It leaves out logs that don't answer.
func (c *Coordinator) Reaches(ctx context.Context) map[crdt.Source]Reach {
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	read := map[string][]crdt.Source{} // logs by topic
	for log := range liveLogs(c.catalog()) {
		read[log.Topic] = append(read[log.Topic], log)
	}
	empty := emptyRanges(c.o.Shards.State(0))
	var mu sync.Mutex
	out := map[crdt.Source]Reach{}
	var asking errgroup.Group
	asking.SetLimit(reachAtOnce)
	for topic, logs := range read {
		asking.Go(func() error {
			spans, err := c.ends(ctx, topic) // topic by topic: a missing one must not hide the others
			if err != nil {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			for _, log := range logs {
				span, ok := spans[partitionOf(log)]
				if !ok {
					continue
				}
				r := Reach{End: span.End}
				if i, known := slices.BinarySearchFunc(empty, log, compareEmptyRange); known {
					r.empty = empty[i]
				}
				out[log] = r
			}
			return nil
		})
	}
	_ = asking.Wait() // the goroutines return nil
	if stage, _ := c.catalog().Region(c.o.Region); stage > catalog.Member {
		c.addTails(ctx, out)
	}
	return out
}

// liveLogs returns the logs that any job reads and that are not sealed.
func liveLogs(reg *catalog.Catalog) map[crdt.Source]bool {
	logs := map[crdt.Source]bool{}
	for _, e := range reg.Jobs() {
		for _, d := range liveSources(reg, e.Generation) {
			logs[catalog.LogOf(d.Source)] = true
		}
	}
	return logs
}
