package batcher

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/plan"
)

var (
	// ErrMismatch stops a source: a shard's point belongs to a different history than the log that was read.
	ErrMismatch = errors.New("the job has stopped reading the partition, because the partition's records differ from those that the job has already processed")
	// ErrAnswers is returned if the log is the same, but the user function's results differ from before.
	ErrAnswers = errors.New("the job's user-defined function (UDF) returned different results for the same records. Make the UDF deterministic, and give it a new version whenever its code changes. The job waits, with the reason \"its function answers otherwise than when a shard took the same records\"")
	// ErrNoSource is returned for a source that the feed does not hold.
	ErrNoSource = errors.New("internal error: the worker is not reading this partition")
)

// Batcher turns the records of some sources of one origin into Advances for a job's shards. Sources are read one by one from the
// lowest of the shards' points; records that a shard already has are not folded for it again. It is not safe for concurrent
// use, and it is pure: its results depend only on the calls made.
//
// For each source and shard it keeps two points. Everything below `from` was sent, and the next Advance begins there.
// Everything below `taken`, or below the source's own point if that is higher, was sent or is in the shard's batch.
type Batcher struct {
	plan       *plan.Plan
	generation crdt.GenerationID
	origin     crdt.RegionID
	shards     keyspace.ShardRange
	batches    []shardBatch // by shard
	parked     []bool       // by shard: left behind, nothing is folded for it
	expiries   []expiry     // by shard
	expired    Expired      // of the last record that was
	sources    []*fed       // in CompareSources order
	bytes      int          // of all batches, as of the last record
	waiting    batch.Queue
	lent       []*evaluator.Results // of records that wait
	stamps     bool                 // see StampRecords
	stampedKey []byte
}

type fed struct {
	source       crdt.Source
	stage        *plan.Stage // that reads it
	batch        int         // that stage's, in a shardBatch
	layout       decode.Layout
	op           *operator.Operator
	shards       []shardPoints           // by shard
	expired      []uint64                // by shard: records in its batch
	high         int64                   // the greatest offset of a `taken`: from there on no shard needs a look
	preEvaluator *evaluator.PreEvaluator // for ReadAll
	evaluated    evaluator.Results
	time         int64 // see noteTime

	bulkEnd, bulkUpTo int64 // see StampInBulk

	cutover     int64        // earlier records are the predecessor's
	predecessor *predecessor // nil until one of them is read
}

// shardPoints are the two points that a feed keeps of a source and a shard.
type shardPoints struct{ from, taken crdt.Point }

// to returns the point up to which a shard's batch holds the source, which stands at cur.
func (l *shardPoints) to(cur crdt.Point) crdt.Point {
	if l.taken.Offset > cur.Offset {
		return l.taken
	}
	return cur
}

// Rewind says that a source must be read again from a lower point.
type Rewind struct {
	Source crdt.Source
	To     crdt.Point
}

// New returns a Batcher without sources for a job's generation and origin. shards is the number of shards.
func New(p *plan.Plan, generation crdt.GenerationID, origin crdt.RegionID, shards int) *Batcher {
	return NewForRange(p, generation, origin, keyspace.AllShards(shards))
}

// NewForRange is New for a generation with any range. The Batcher has the shards up to the range's end, and those that don't
// track the generation are parked.
func NewForRange(p *plan.Plan, generation crdt.GenerationID, origin crdt.RegionID, r keyspace.ShardRange) *Batcher {
	shards := r.End()
	f := &Batcher{plan: p, generation: generation, origin: origin, shards: r, batches: make([]shardBatch, shards)}
	for _, stage := range p.TopicStages() {
		cells := new(batch.Spare)
		for _, shard := range r.Trackers() {
			b := batch.New(stage.Schema())
			b.Spare = cells
			b.Prefix = stage.Prefix
			f.batches[shard] = append(f.batches[shard], b)
		}
	}
	f.parked, f.expiries = make([]bool, shards), slices.Repeat([]expiry{{crdt.MinTime, crdt.MaxTime, crdt.MaxTime}}, shards)
	for shard := range f.parked {
		f.parked[shard] = !r.Tracks(keyspace.ShardID(shard))
	}
	return f
}

// Add adds a source at the shards' points (one per shard), and returns the lowest, from which the log must be read. layout
// is as for operator.New.
func (f *Batcher) Add(source crdt.Source, layout decode.Layout, points []crdt.Point) (crdt.Point, error) {
	if source.Region != f.origin {
		return crdt.Point{}, fmt.Errorf("internal error: partition %s was added to the reader of another region, %s", source, f.origin)
	}
	if len(points) != len(f.batches) {
		return crdt.Point{}, fmt.Errorf("internal error: partition %s has %d start positions for %d shards; expected one per shard", source, len(points), len(f.batches))
	}
	i, found := f.find(source)
	if found {
		return crdt.Point{}, fmt.Errorf("internal error: partition %s was added to the worker's reader twice", source)
	}
	stage, input := f.plan.ReaderOf(int(source.Input))
	if stage == nil {
		return crdt.Point{}, fmt.Errorf("internal error: partition %s refers to source number %d, but the job has only %d sources", source, source.Input, len(f.plan.Sources()))
	}
	s := &fed{source: source, stage: stage, batch: slices.Index(f.plan.TopicStages(), stage), layout: layout, expired: make([]uint64, len(points))}
	s.cutover = cutoverOf(f.plan, source)
	for _, p := range points {
		s.shards = append(s.shards, shardPoints{p, p})
	}
	least, err := f.least(source, points)
	if err != nil {
		return crdt.Point{}, err
	}
	s.lookUpTo(f.parked)
	source.Input = uint16(input) // points number inputs through the job, and slots within their stage
	s.op, err = operator.New(stage, source, layout, least)
	if err != nil {
		return crdt.Point{}, err
	}
	f.sources = slices.Insert(f.sources, i, s)
	return least, nil
}

// least returns the lowest of the points of the shards that are not parked.
func (f *Batcher) least(source crdt.Source, points []crdt.Point) (crdt.Point, error) {
	least := crdt.Point{Offset: -1}
	for i, p := range points {
		if !f.parked[i] && (least.Offset < 0 || p.Offset < least.Offset || (p.Offset == least.Offset && p.Supersedes(least))) {
			least = p
		}
	}
	if least.Offset < 0 {
		return least, fmt.Errorf("partition %s can't be read for now: none of the shards is accepting writes; reading resumes when one does", source)
	}
	for i, p := range points {
		if !f.parked[i] && p.Offset == least.Offset && !p.Agrees(least) {
			return least, fmt.Errorf("%w: two shards have processed different records of partition %s up to offset %d; see \"A partition is stopped\" in the runbook", ErrMismatch, source, p.Offset)
		}
	}
	return least, nil
}

// lookUpTo sets s.high.
func (s *fed) lookUpTo(parked []bool) {
	s.high = 0
	for i := range s.shards {
		if !parked[i] {
			s.high = max(s.high, s.shards[i].taken.Offset)
		}
	}
}

// Park leaves a shard behind, so that it blocks no source: its batch is dropped, nothing is folded or flushed for it, and
// Add does not look at its point. Reset resumes it.
func (f *Batcher) Park(shard int) {
	f.empty(shard)
	f.parked[shard] = true
	for _, s := range f.sources {
		s.lookUpTo(f.parked)
	}
}

// empty drops a shard's batch, with what waits for it.
func (f *Batcher) empty(shard int) {
	f.foldWaiting()
	f.bytes -= f.batches[shard].size()
	f.batches[shard].reset()
	f.expiries[shard].batch = crdt.MaxTime
	for _, s := range f.sources {
		s.expired[shard] = 0
	}
}

// Parked reports whether a shard is left behind.
func (f *Batcher) Parked(shard int) bool { return f.parked[shard] }

func (f *Batcher) find(source crdt.Source) (int, bool) {
	return slices.BinarySearchFunc(f.sources, source, func(s *fed, t crdt.Source) int {
		return crdt.CompareSources(s.source, t)
	})
}

// Point returns a source's point. The next record to be read is the first at or above its offset.
func (f *Batcher) Point(source crdt.Source) (crdt.Point, bool) {
	i, ok := f.find(source)
	if !ok {
		return crdt.Point{}, false
	}
	return f.sources[i].op.Point(), true
}

// Size returns about how many bytes of memory the batches take.
func (f *Batcher) Size() int { return f.bytes }

// FoldWaiting folds the records that Take has left to it.
func (f *Batcher) FoldWaiting() {
	f.foldWaiting()
	for _, l := range f.lent {
		l.Release()
	}
	f.lent = f.lent[:0]
}

func (f *Batcher) foldWaiting() { f.bytes += f.waiting.Fold() }

// BatchLen returns how many slots a shard's batch touches, and BatchSize about how many bytes it takes.
func (f *Batcher) BatchLen(shard int) int { return f.batches[shard].len() }

// BatchSize returns about how many bytes of memory a shard's batch takes.
func (f *Batcher) BatchSize(shard int) int { return f.batches[shard].size() }

// Moved reports whether a shard's next Advance would move any source.
func (f *Batcher) Moved(shard int) bool {
	if f.parked[shard] {
		return false
	}
	for _, s := range f.sources {
		if s.shards[shard].to(s.op.Point()).Offset > s.shards[shard].from.Offset {
			return true
		}
	}
	return false
}

// Ranges returns how many sources a shard's next Advance would move.
func (f *Batcher) Ranges(shard int) (n int) {
	for _, s := range f.sources {
		if s.op.Offset() > s.shards[shard].from.Offset {
			n++
		}
	}
	return n
}

// Sent returns the offset of a source at which a shard's next Advance begins. ok is false if the feed does not hold the source.
func (f *Batcher) Sent(shard int, source crdt.Source) (offset int64, ok bool) {
	i, ok := f.find(source)
	if !ok {
		return 0, false
	}
	return f.sources[i].shards[shard].from.Offset, true
}

// Gathered reports whether a shard's batch has a key that matches. The shard has that batch once it has reached the offset of the source.
func (f *Batcher) Gathered(shard int, matches func(key []byte) bool) (source crdt.Source, offset int64, ok bool) {
	if f.foldWaiting(); f.batches[shard].anyKey(matches) {
		for _, s := range f.sources {
			if s.op.Offset() > s.shards[shard].from.Offset {
				return s.source, s.op.Offset(), true
			}
		}
	}
	return crdt.Source{}, 0, false
}

// Unsent reports whether any shard's next Advance would move a source.
func (f *Batcher) Unsent(source crdt.Source) bool {
	i, ok := f.find(source)
	if !ok {
		return false
	}
	s := f.sources[i]
	for shard := range s.shards {
		if l := &s.shards[shard]; !f.parked[shard] && l.to(s.op.Point()).Offset > l.from.Offset {
			return true
		}
	}
	return false
}

// Flush returns a shard's next Advance: the range of each source that moved since the last one, and the batch, which is
// then empty. It returns nil if no source moved. The next Flush continues where this one ends, whatever the outcome; if the
// shard refuses, call Reset.
func (f *Batcher) Flush(shard int) *crdt.Advance {
	if f.parked[shard] {
		return nil
	}
	a := &crdt.Advance{Generation: f.generation, Origin: f.origin}
	a.Ranges = slices.Grow(a.Ranges, f.Ranges(shard))
	for _, s := range f.sources {
		l := &s.shards[shard]
		to := l.to(s.op.Point())
		if to.Offset == l.from.Offset {
			continue
		}
		a.Ranges = append(a.Ranges, crdt.Range{Source: s.source, From: l.from.Mark(), To: to})
		l.from, l.taken = to, to
	}
	if len(a.Ranges) == 0 {
		return nil
	}
	f.foldWaiting()
	f.bytes -= f.batches[shard].size()
	a.Deltas, a.Expiry = f.batches[shard].drain(), f.flushExpiry(shard, a.Ranges)
	return a
}

// Reset moves a shard back to the points that it reported when it refused an Advance or came back, and unparks it. Its
// batch is dropped, and the caller must drop its Advances in flight. Reset returns, in order, the sources that must be read
// again from a lower point; the other shards' batches are kept. Sources missing from points go back to the end of their
// last sent Advance. A misfit is a source of which the shard holds a different history (ErrMismatch); the caller must
// remove it.
func (f *Batcher) Reset(shard int, points crdt.Frontier) (back []Rewind, misfits []crdt.Source) {
	f.empty(shard)
	f.parked[shard] = false
	for _, s := range f.sources {
		p, ok := points[s.source]
		if !ok {
			p = s.shards[shard].from
		}
		cur := s.op.Point()
		for i := range s.shards {
			s.shards[i].taken = s.shards[i].to(cur)
		}
		s.shards[shard] = shardPoints{p, p}
		switch {
		case p.Offset < cur.Offset:
			s.op.SetPoint(p)
			back = append(back, Rewind{s.source, p})
		case p.Offset > cur.Offset:
		case !p.Agrees(cur):
			misfits = append(misfits, s.source)
		case p.Supersedes(cur):
			s.op.SetPoint(p)
		}
		s.lookUpTo(f.parked)
	}
	return back, misfits
}

// Remove drops a source. Shards whose batch holds any of its records lose the whole batch, so other sources may have to be
// read again: Remove returns them as Reset does. A source that was flushed for all shards costs the others nothing.
func (f *Batcher) Remove(source crdt.Source) ([]Rewind, error) {
	i, ok := f.find(source)
	if !ok {
		return nil, fmt.Errorf("%w: %s", ErrNoSource, source)
	}
	s := f.sources[i]
	f.sources = slices.Delete(f.sources, i, i+1)
	least := make(crdt.Frontier)
	for shard := range f.batches {
		moved := s.shards[shard].to(s.op.Point()).Offset > s.shards[shard].from.Offset
		if f.parked[shard] || !moved || f.batches[shard].len() == 0 {
			continue
		}
		rewinds, _ := f.Reset(shard, nil) // back to points that were on this log when they were taken
		for _, r := range rewinds {
			least[r.Source] = r.To
		}
	}
	var back []Rewind
	for _, o := range f.sources {
		if p, ok := least[o.source]; ok {
			back = append(back, Rewind{o.source, p})
		}
	}
	return back, nil
}
