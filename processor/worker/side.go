package worker

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// sideBatch is how many bytes gather before they are written without waiting for a shard's flush. Reading continues meanwhile.
const sideBatch = 1 << 20

// Sides says how a generation writes side outputs that other generations of its job may write too.
type Sides struct {
	NameGeneration bool     // records get the header generation
	Muted          []string // topics that get nothing
	// Original is nil unless a rescale has made the generation.
	Original *Original
	// From has, for each source, an offset below which the old generation of a rescale has written all records. A cursor may have expired.
	From map[crdt.Source]int64
}

// Original is a generation as it was before all rescales. Their generations write side outputs in its name, and so share its cursors.
// Whichever reads a record first writes it, and it does not matter when a region hears of the switch.
type Original struct {
	Generation crdt.GenerationID
	Suffix     string
	Shards     int
}

// original returns the generation in whose name the feeder writes side outputs.
func (f *feeder) original() Original {
	if o := f.sides.Load().Original; o != nil {
		return *o
	}
	return Original{f.id, f.suffix, f.shards.Count}
}

// side gathers records that were not counted, for their side outputs. They are written before any shard's point moves over
// them, and once, however often they are read.
type side struct {
	f        *feeder
	pending  []sideRecord
	gathered int64         // bytes of pending
	bytes    atomic.Int64  // gathered, and not written yet
	last     chan struct{} // closed when everything flushed is written

	mu       sync.Mutex
	next     []sideRecord          // flushed while others are being written; written after them
	failures map[sideStream]string // why the last write has failed
}

func (s *side) start(f *feeder) {
	s.f = f
	s.failures = make(map[sideStream]string)
	s.last = make(chan struct{})
	close(s.last)
}

// expired is the reason given for an expired record, for which the operator has no outcome.
const expired = "expired: its windows are gone, as time went on while its source was silent or its region away"

// why returns the reason that accompanies a record to its side output.
func why(in *plan.Input, v outcome.Decision) string {
	switch {
	case v.Expired:
		return expired
	case v.Outcome != crdt.Filtered:
		return v.Outcome.String() + ": " + v.Reason
	case in.Process == nil:
		return "filtered: where is not true"
	case in.Where == nil:
		return "filtered: the function gave no row"
	}
	return "filtered: where is not true, or the function gave no row"
}

// add keeps a copy of a record that is in no row, for its side output or else for the dead-letter topic.
func (s *side) add(feed *batcher.Batcher, src crdt.Source, rec *log.Record, v outcome.Decision) {
	if v.Outcome == crdt.Counted && !v.Expired {
		return
	}
	j := s.f.job
	topic := j.SideOutputs.Of(v.Outcome)
	if v.Expired {
		topic = j.SideOutputs.Late
	}
	if v.Duplicate || (topic == "" && (v.Outcome == crdt.Filtered || deadletter.Has(j.Name, src.Topic, rec))) {
		return
	}
	sides, original := s.f.sides.Load(), s.f.original()
	if slices.Contains(sides.Muted, topic) || rec.Offset < sides.From[src] {
		return
	}
	c := rec.Clone()
	et := ""
	if v.Time != crdt.MinTime {
		et = time.UnixMilli(v.Time).UTC().Format("2006-01-02T15:04:05.999Z07:00")
	}
	headers := append(c.Headers, crdt.Header{Key: "reason", Value: []byte(why(&j.Sources()[src.Input], v))},
		crdt.Header{Key: "source", Value: []byte(src.String())},
		crdt.Header{Key: "offset", Value: strconv.AppendInt(nil, rec.Offset, 10)},
		crdt.Header{Key: "event_time", Value: []byte(et)})
	if len(j.Sources()) > 1 { // two of them may read one topic, and judge a record differently
		headers = append(headers, crdt.Header{Key: "input", Value: strconv.AppendInt(nil, int64(src.Input), 10)})
	}
	if sides.NameGeneration {
		headers = append(headers, crdt.Header{Key: "generation", Value: hex.AppendEncode(nil, original.Generation[:])})
	}
	m := log.Message{Topic: topic, Partition: log.AnyPartition, Key: c.Key, Value: c.Value, Headers: headers}
	if topic == "" {
		m = deadletter.Of(j.Name, m)
	} else if rec.Timestamp != log.NoTimestamp {
		m.Timestamp = rec.Timestamp
	}
	r := sideRecord{Message: m, stream: sideStream{src, v.Expired}, offset: rec.Offset}
	if v.Expired {
		r.expired = feed.Expired()
		r.expired.Shards = slices.Clone(r.expired.Shards)
		r.shards, r.originalShards = s.f.shards.Count, original.Shards
	}
	s.pending = append(s.pending, r)
	s.gathered += sizeOf(&m)
	s.bytes.Add(sizeOf(&m))
}

// sizeOf estimates the bytes that a message takes in memory.
func sizeOf(m *log.Message) int64 {
	const frame = 256 // a message and its headers without their contents
	n := frame + len(m.Key) + len(m.Value)
	for _, h := range m.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int64(n)
}

// flush begins to write the pending records, after those being written, and returns a channel that is closed when all are
// written. A side output that takes nothing holds up the shards' flushes, so that no record is lost.
func (s *side) flush(ctx context.Context, group *errgroup.Group) <-chan struct{} {
	if len(s.pending) == 0 {
		return s.last
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := len(s.next) > 0
	s.next, s.pending, s.gathered = append(s.next, s.pending...), nil, 0
	if waiting {
		return s.last
	}
	before, done := s.last, make(chan struct{})
	s.last = done
	group.Go(func() error {
		select {
		case <-before:
		case <-ctx.Done():
			return nil
		}
		s.mu.Lock()
		list := s.next
		s.next = nil
		s.mu.Unlock()
		if s.write(ctx, list) {
			close(done)
		}
		return nil
	})
	return done
}

// write retries until all records are written, stream by stream. It returns false if ctx ends first.
func (s *side) write(ctx context.Context, list []sideRecord) bool {
	of := make(map[sideStream][]sideRecord)
	for _, m := range list {
		of[m.stream] = append(of[m.stream], m)
	}
	var all sync.WaitGroup
	for _, list := range of {
		all.Go(func() {
			for {
				err := s.f.w.sideWriters.write(ctx, s.f.id, s.f.original(), list)
				if ctx.Err() == nil {
					s.note(list, err)
				}
				if err == nil {
					break
				}
				if !clock.Sleep(ctx, time.Second) {
					return
				}
			}
			for i := range list {
				s.bytes.Add(-sizeOf(&list[i].Message))
			}
		})
	}
	all.Wait()
	return ctx.Err() == nil
}

// note records how a write of one stream's records has ended.
func (s *side) note(list []sideRecord, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stream := list[0].stream
	switch {
	case err == nil:
		delete(s.failures, stream)
		return
	case slices.ContainsFunc(list, isRejected):
		err = deadletter.Unwritable(err)
	default:
		err = fmt.Errorf("skipped records can't be written to their side output: %w", err)
	}
	if _, known := s.failures[stream]; !known {
		s.f.logger.Warn("side outputs cannot be written; the job waits for them", "source", stream.source.String(), "records", len(list), "error", err)
	}
	s.failures[stream] = err.Error()
}

// failure returns why a source's records can't be set aside, or "".
func (s *side) failure(source crdt.Source) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.failures[sideStream{source, false}], s.failures[sideStream{source, true}])
}
