package catalog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// A log that is no longer the one that was read before is sealed: the catalog says up to where its old incarnation counts, and
// where the next one begins. A log is written as a Source of input 0.

// LogOf returns the log that a source reads.
func LogOf(s crdt.Source) crdt.Source {
	s.Input = 0
	return s
}

// Seal ends an incarnation of a log and begins the next one.
type Seal struct {
	Log  crdt.Source // the incarnation that ends
	Ends []SealedAt  // in order of generation, then source
	// Whole is the offset below which every shard has all that its region read. Above it, up to the ends, some may lack records.
	Whole int64
	// Silent are the regions that did not answer, sorted. Whatever only they have beyond the ends is given up.
	Silent  []crdt.RegionID
	First   int64  // the offset at which the next incarnation begins, or Undecided
	TopicID string // in which log that is; see Decided.TopicID
}

// Undecided is the First of a seal that was agreed on without the log's region: that one says where the next incarnation begins.
const Undecided = -1

// SealedAt is the greatest point of a generation's source that any region held when they agreed on the seal.
type SealedAt struct {
	Generation crdt.GenerationID
	crdt.SourcePoint
}

// End returns where a generation's source ends; false if the generation had not read it.
func (s *Seal) End(id crdt.GenerationID, source crdt.Source) (crdt.Point, bool) {
	for _, e := range s.Ends {
		if e.Generation == id && e.Source == source {
			return e.Point, true
		}
	}
	return crdt.Point{}, false
}

// Top returns the greatest offset up to which the sealed incarnation was taken.
func (s *Seal) Top() (offset int64) {
	for _, e := range s.Ends {
		offset = max(offset, e.Point.Offset)
	}
	return offset
}

// Begins returns where the next incarnation begins: at the agreed offset, or at the start of the present log if that holds nothing
// that was taken. Not ok means that an operator who knows the log has to decide.
func (s *Seal) Begins(start int64, replaced bool) (first int64, ok bool) {
	if s.First != Undecided {
		return s.First, true
	}
	return start, replaced || start >= s.Top()
}

// Begin returns the first point of the next incarnation of a source that begins at an offset: it inherits the watermark, so
// that time does not go back.
func (s *Seal) Begin(id crdt.GenerationID, source crdt.Source, offset int64) crdt.SourcePoint {
	old := source
	source.Incarnation = s.Log.Incarnation + 1
	old.Incarnation = s.Log.Incarnation
	first := crdt.FirstPoint(source, offset)
	if end, ok := s.End(id, old); ok {
		first.Watermark = end.Watermark
	}
	return crdt.SourcePoint{Source: source, Point: first}
}

// sealVersion is the first byte of an encoded Seal.
const sealVersion = 1

// AppendTo appends the seal's encoding.
func (s Seal) AppendTo(b []byte) []byte {
	b = wire.AppendList(crdt.AppendSource(append(b, sealVersion), s.Log), s.Ends, func(e SealedAt, b []byte) []byte {
		return AppendPoint(crdt.AppendSource(append(b, e.Generation[:]...), e.Source), e.Point)
	})
	b = AppendRegions(binary.AppendVarint(b, s.Whole), s.Silent)
	return wire.AppendBytes(binary.AppendVarint(b, s.First), s.TopicID)
}

// Seal takes a seal.
func (r *Reader) Seal() (s Seal) {
	if v := r.Byte(); r.Err == nil && v != sealVersion {
		r.Fail("a seal of version %d, this build reads %d", v, sealVersion)
	}
	s.Log = r.Log()
	for i, n := 0, r.Count(MaxSources); i < n && r.Err == nil; i++ {
		e := SealedAt{r.Take16(), crdt.SourcePoint{Source: r.Source(), Point: r.Point()}}
		if r.Err == nil && LogOf(e.Source) != s.Log {
			r.Fail("a seal of %v with source %v", s.Log, e.Source)
		}
		s.Ends = append(s.Ends, e)
	}
	s.Whole, s.Silent = r.Varint(), r.Regions()
	s.First, s.TopicID = r.Varint(), r.Text(MaxTopicID)
	if s.First < Undecided || s.Whole < 0 {
		r.Fail("a log that begins at %d", s.First)
	}
	return s
}

// Seal returns the seal of an incarnation of a log, or nil if it is not sealed.
func (r *Catalog) Seal(log crdt.Source) *Seal { return r.seals[log] }

// Current returns the current incarnation of a source's log.
func (r *Catalog) Current(source crdt.Source) uint32 {
	log := LogOf(source)
	for log.Incarnation = 0; r.seals[log] != nil; {
		log.Incarnation++
	}
	return log.Incarnation
}

// Seals lists the seals in order of log.
func (r *Catalog) Seals() (list []Seal) {
	return lists.Map(slices.SortedFunc(maps.Keys(r.seals), crdt.CompareSources), func(log crdt.Source) Seal { return *r.seals[log] })
}

// SealAt returns the stamp of the last entry about a seal.
func (r *Catalog) SealAt() crdt.GenerationID { return r.sealAt }

// enterSeal takes an entry about a seal, which its File holds; the catalog must be a clone.
func (r *Catalog) enterSeal(e Entry) {
	value := Reader{wire.Reader{B: bytes.Clone(e.File)}}
	if s := value.Seal(); value.Done() == nil { // an entry is only made of a seal, and checked when it is decoded
		r.seals[s.Log], r.sealAt = &s, e.stamp()
	}
}

// SealLog adds a seal to the catalog.
type SealLog struct {
	Epoch uint64 // of the owner
	Seal  Seal
}

func (c *SealLog) AppendBody(b []byte) []byte {
	return c.Seal.AppendTo(binary.AppendUvarint(b, c.Epoch))
}

func (c *SealLog) ReadBody(r *Reader) { c.Epoch, c.Seal = r.Uvarint(), r.Seal() }

// Prepare implements Command.
func (c *SealLog) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *SealLog) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry seals the log's current incarnation, or says where the next one begins if its seal has left that undecided.
func (c *SealLog) Entry(r *Catalog, _ Deployment) (Entry, error) {
	seal := c.Seal
	switch now := r.Seal(seal.Log); {
	case now != nil && (now.First != Undecided || seal.First == Undecided):
		return Entry{}, fmt.Errorf("partition %v is already sealed", seal.Log)
	case now != nil: // everything else stays as agreed
		seal = *now
		seal.First, seal.TopicID = c.Seal.First, c.Seal.TopicID
	case r.Current(seal.Log) != seal.Log.Incarnation:
		return Entry{}, fmt.Errorf("can't seal the partition (mark it as ended): the number after @ must be %d, which identifies the topic since it was last created. Give that number, or omit the @ and the number", r.Current(seal.Log))
	}
	e := r.Next(c.Epoch, LogSealed)
	e.File = seal.AppendTo(nil)
	return e, nil
}
