package coordinator

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// ReadingsNote is the note of shard 0 that says how far the region's logs go on after their last records.
	ReadingsNote = "read"
	// ReadingsVersion is the version of that note: its first byte.
	ReadingsVersion = 1
	// readingsEvery is the least time between two writes of the note: a log that receives transactions always has news.
	readingsEvery = 5 * time.Second
	// reachAtOnce is how many topics are asked for their ends at the same time.
	reachAtOnce = 8
)

// reading says that a log's offsets in [from, to) hold no records, only transaction markers and aborted records. Once
// retention has removed them, a point may be at from while the log begins at to: nothing is lost then. A reading is not part
// of a point, since a copy of the log has other offsets without records.
type reading struct {
	log      crdt.Source // see registry.LogOf
	from, to int64
}

func compareReading(r reading, log crdt.Source) int { return crdt.CompareSources(r.log, log) }

// readings returns the content of shard 0's note, ordered by log. It returns nothing if the note has another version.
func readings(state *shard.State) (list []reading) {
	rest, ok := bytes.CutPrefix(state.Note(ReadingsNote).Value, []byte{ReadingsVersion})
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
		list, rest = append(list, reading{log, int64(from), int64(from + length)}), left[n+m:]
	}
	return list
}

// encodeReadings leaves out readings that the note has no room for.
func encodeReadings(list []reading) []byte {
	b := []byte{ReadingsVersion}
	for _, r := range list {
		end := len(b)
		b = binary.AppendUvarint(binary.AppendUvarint(crdt.AppendSource(b, r.log), uint64(r.from)), uint64(r.to-r.from))
		if len(b) > shard.MaxNote {
			return b[:end]
		}
	}
	return b
}

// mergeReadings adds the workers' reports to the readings of logs that are still read. It is a pure function.
func mergeReadings(known []reading, reported map[Task]SourceStatus, read map[crdt.Source]bool) []reading {
	list := slices.DeleteFunc(slices.Clone(known), func(r reading) bool { return !read[r.log] })
	for t, s := range reported {
		log := registry.LogOf(t.Source)
		if s.Copied || s.Read <= s.Offset || !read[log] {
			continue
		}
		i, found := slices.BinarySearchFunc(list, log, compareReading)
		switch next := (reading{log, s.Offset, s.Read}); {
		case !found:
			list = slices.Insert(list, i, next)
		case next.to > list[i].to:
			list[i] = next
		}
	}
	return list
}

// keepReadings records how far logs were read, for future workers.
func (c *Coordinator) keepReadings(ctx context.Context, reg *registry.Registry) {
	if time.Since(c.wrote) < readingsEvery {
		return
	}
	read := liveLogs(reg)
	state := c.o.Shards.State(0)
	known := readings(state)
	c.mu.Lock()
	next := mergeReadings(known, c.mu.reported, read)
	c.mu.Unlock()
	if slices.Equal(next, known) {
		return
	}
	c.wrote = time.Now()
	c.propose(ctx, 0, &shard.Note{Name: ReadingsNote, Revision: state.Note(ReadingsNote).Revision, Value: encodeReadings(next)})
}

// Reach says how far one of the region's own logs goes.
type Reach struct {
	End   int64   // everything below it is committed
	blank reading // known offsets without records
}

// Read returns how far a reader at offset has come, past offsets that hold no record.
func (r Reach) Read(offset int64) int64 {
	if r.blank.from <= offset { // a zero blank changes nothing
		return max(offset, r.blank.to)
	}
	return offset
}

// Reaches returns how far the region's own logs go, for all logs that jobs read. It leaves out logs that don't answer.
func (c *Coordinator) Reaches(ctx context.Context) map[crdt.Source]Reach {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	read := map[string][]crdt.Source{} // logs by topic
	for log := range liveLogs(c.registry()) {
		read[log.Topic] = append(read[log.Topic], log)
	}
	blank := readings(c.o.Shards.State(0))
	var mu sync.Mutex
	out := map[crdt.Source]Reach{}
	var asking errgroup.Group
	asking.SetLimit(reachAtOnce)
	for topic, logs := range read {
		asking.Go(func() error {
			spans, err := c.o.Logs.Spans(ctx, topic) // topic by topic: a missing one must not hide the others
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
				if i, known := slices.BinarySearchFunc(blank, log, compareReading); known {
					r.blank = blank[i]
				}
				out[log] = r
			}
			return nil
		})
	}
	_ = asking.Wait() // the goroutines return nil
	return out
}

// liveLogs returns the logs that any job reads and that are not sealed.
func liveLogs(reg *registry.Registry) map[crdt.Source]bool {
	logs := map[crdt.Source]bool{}
	for _, e := range reg.Jobs() {
		for _, d := range liveSources(reg, e.Generation) {
			logs[registry.LogOf(d.Source)] = true
		}
	}
	return logs
}
