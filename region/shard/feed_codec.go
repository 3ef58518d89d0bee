package shard

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// MaxSlotRanges bounds the ranges that one Feed replaces.
const MaxSlotRanges = 1 << 16

// deltasOrigin stands for the origin where deltas are encoded or checked as those of an Advance.
const deltasOrigin = "s"

// noDeltas is the encoding of an empty list. Most Feeds of a wide job have two.
var noDeltas = (&crdt.Advance{Origin: deltasOrigin}).AppendTo(nil)

func appendDeltas(b []byte, deltas []crdt.Delta) []byte {
	if len(deltas) == 0 {
		return append(b, noDeltas...)
	}
	return (&crdt.Advance{Origin: deltasOrigin, Deltas: deltas}).AppendTo(b)
}

func readDeltas(r *catalog.Reader, b []byte) []crdt.Delta {
	if bytes.Equal(b, noDeltas) {
		return nil
	}
	a, err := crdt.DecodeAdvance(b)
	if r.Check(err); r.Err != nil {
		return nil
	}
	if len(a.Ranges) > 0 || a.Origin != deltasOrigin || a.Generation != (crdt.GenerationID{}) {
		r.Fail("deltas with sources")
	}
	return a.Deltas
}

// A Feed's slots are compressed from minPacked bytes on, and take at most maxUnpacked. The pairs of a join repeat their records, and each
// byte of a command is copied many times on its way through three Raft logs.
const minPacked, maxUnpacked = 16 << 10, 32 << 20

// spareBytes has memory for slots while they are compressed.
var spareBytes = sync.Pool{New: func() any { return new([]byte) }}

// appendPacked ends a command with some bytes, which it compresses if they are many.
func appendPacked(b, plain []byte) []byte {
	if len(plain) < minPacked {
		return append(wire.AppendBool(b, false), plain...)
	}
	// Raft's log keeps the command and counts only its length, so the room for the worst case is not part of it.
	room := spareBytes.Get().(*[]byte)
	defer spareBytes.Put(room)
	*room = slices.Grow((*room)[:0], s2.MaxEncodedLen(len(plain)))
	//lint:ignore SA1019 S2 is part of a released format
	return append(wire.AppendBool(b, true), s2.Encode((*room)[:cap(*room)], plain)...)
}

// unpack takes what appendPacked wrote, and lets r go on with the plain bytes.
func unpack(r *catalog.Reader) {
	if !r.Bool() {
		return
	}
	size, err := s2.DecodedLen(r.B)
	if err == nil && (size < minPacked || size > maxUnpacked) {
		err = fmt.Errorf("corrupt batch between two stages of a job: the decompressed size is %d bytes, expected %d to %d. The batch is not applied. If this repeats, report a bug", size, minPacked, maxUnpacked)
	}
	if err == nil {
		r.B, err = s2.Decode(nil, r.B)
	}
	if err != nil {
		r.Fail("compressed slots: %v", err)
	}
}

func readEdge(r *catalog.Reader) int {
	number := int(r.UvarintTo(plan.MaxEdges))
	if number == 0 {
		r.Fail("edges are numbered from 1")
	}
	return number
}

// The flags of an encoded Feed.
const (
	feedNarrow = 1 << iota
	feedPartial
	feedCaveats
	feedTorn
	feedAhead
	feedArrived
	feedQueried
	feedCut
	feedWithheld
)

func (c *Feed) AppendBody(b []byte) []byte {
	b = appendUvarint(appendUvarint(append(b, c.Generation[:]...), uint64(c.Edge)), uint64(c.From))
	b = wire.AppendBool(wire.AppendBool(c.Cursor.AppendTo(c.After.AppendTo(b)), c.More), c.Back)
	b = appendVarint(appendVarint(appendVarint(b, c.Watermark), c.Settled), c.Horizon)
	var withheld uint64 // its flag is beyond the first byte
	if c.Withheld.Any {
		withheld = feedWithheld
	}
	b = appendUvarint(b, uint64(wire.Flag(c.Narrow, feedNarrow)|wire.Flag(c.Partial, feedPartial)|wire.Flag(c.Caveats != Caveats{}, feedCaveats)|
		wire.Flag(c.Torn, feedTorn)|wire.Flag(c.Ahead, feedAhead)|wire.Flag(c.Arrived != 0, feedArrived)|wire.Flag(c.Queried, feedQueried)|
		wire.Flag(c.Cut != 0, feedCut))|withheld)
	if c.Withheld.Any {
		b = wire.AppendBool(c.Withheld.AppendTo(b), c.Blocks)
	}
	if c.Cut != 0 {
		b = appendUvarint(b, uint64(c.Cut))
	}
	if c.Ahead {
		b = appendVarint(b, c.PartialWatermark)
	}
	if c.Arrived != 0 {
		b = appendVarint(b, c.Arrived)
	}
	if c.Caveats != (Caveats{}) {
		b = c.Caveats.appendTo(b)
	}
	b = wire.AppendList(b, c.Replace, func(x SlotRange, b []byte) []byte {
		return wire.AppendBytes(appendVarint(wire.AppendBytes(appendVarint(b, x.From), x.FromKey), x.To), x.ToKey)
	})
	plain := spareBytes.Get().(*[]byte)
	defer spareBytes.Put(plain)
	*plain = appendDeltas(wire.AppendBytes((*plain)[:0], appendDeltas(nil, c.Subtract)), c.Deltas)
	return appendPacked(b, *plain)
}

func (c *Feed) ReadBody(r *catalog.Reader) { c.read(r) }

// read is ReadBody, and returns the size of the slots without compression.
func (c *Feed) read(r *catalog.Reader) (unpacked int) {
	c.Generation, c.Edge, c.From = r.Take16(), readEdge(r), keyspace.ShardID(r.Uint32())
	c.After, c.Cursor, c.More, c.Back = outbox.ReadCursor(r), outbox.ReadCursor(r), r.Bool(), r.Bool()
	c.Watermark, c.Settled, c.Horizon = r.Varint(), r.Varint(), r.Varint()
	flags := r.UvarintTo(feedNarrow | feedPartial | feedCaveats | feedTorn | feedAhead | feedArrived | feedQueried | feedCut | feedWithheld)
	if flags&feedWithheld != 0 {
		c.Withheld, c.Blocks = readWithheld(r), r.Bool()
	}
	if flags&feedCut != 0 {
		c.Cut = cut.ID(r.Uvarint())
		if c.Cut == 0 {
			r.Fail("a Feed whose cut has no name")
		}
	}
	c.Narrow = flags&feedNarrow != 0
	c.Torn = flags&feedTorn != 0
	c.Partial = flags&feedPartial != 0
	c.Queried = flags&feedQueried != 0
	if c.Queried && c.Cursor != (FeedCursor{}) {
		r.Fail("a Feed that tells of a query, and has a cursor")
	}
	c.Ahead = flags&feedAhead != 0
	if c.Ahead {
		c.PartialWatermark = r.Varint()
	}
	if flags&feedArrived != 0 {
		c.Arrived = readArrival(r)
	}
	if flags&feedCaveats != 0 {
		c.Caveats = readCaveats(r)
		if c.Caveats == (Caveats{}) {
			r.Fail("an empty list of caveats")
		}
	}
	key := func() []byte { return append([]byte(nil), r.Bytes(keyspace.MaxUserKey)...) }
	c.Replace = wire.List(&r.Reader, MaxSlotRanges, func() SlotRange { return SlotRange{r.Varint(), key(), r.Varint(), key()} }, nil)
	unpack(r)
	unpacked = len(r.B)
	c.Subtract = readDeltas(r, r.Take(r.Size()))
	c.Deltas = readDeltas(r, r.Rest())
	if c.Cursor.Chunk != 0 || c.Horizon == crdt.MaxTime {
		r.Fail("a Feed to a chunk's cursor, or with an infinite horizon")
	}
	for i, x := range c.Replace {
		if first := (crdt.Slot{Time: x.From, Key: x.FromKey}); !x.endsAfter(first) || i > 0 && c.Replace[i-1].endsAfter(first) {
			r.Fail("range %d is empty, or out of order", i)
		}
	}
	return unpacked
}

// eagerMark stands before the edge of a FeedDone that is Eager. No edge has that number.
const eagerMark = 0

func (c *FeedDone) AppendBody(b []byte) []byte {
	if b = append(b, c.Generation[:]...); c.Eager {
		b = append(b, eagerMark)
	}
	b = appendUvarint(appendUvarint(b, uint64(c.Edge)), c.N)
	return outbox.AppendBehind(appendVarint(c.Cursor.AppendTo(b), c.Floor), c.Behind)
}

func (c *FeedDone) ReadBody(r *catalog.Reader) {
	c.Generation = r.Take16()
	c.Eager = len(r.B) > 0 && r.B[0] == eagerMark
	if c.Eager {
		r.Byte()
	}
	c.Edge, c.N = readEdge(r), r.Uvarint()
	c.Cursor, c.Floor = outbox.ReadCursor(r), r.Varint()
	c.Behind = outbox.ReadBehind(r)
}

// AppendFed appends what only the Result of a Feed has. For another Result it appends nothing.
func (r *Result) AppendFed(b []byte) []byte {
	if r.Cursor == (FeedCursor{}) && r.Floor == 0 && r.CutAt == nil {
		return b
	}
	if b = appendVarint(r.Cursor.AppendTo(b), r.Floor); r.CutAt != nil {
		b = append(appendVarint(b, r.CutAt.Time), r.CutAt.Key...)
	}
	return b
}

// ReadFed decodes what AppendFed wrote.
func (r *Result) ReadFed(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	fed := readerOf(b)
	r.Cursor, r.Floor = outbox.ReadCursor(fed), fed.Varint()
	if len(fed.B) > 0 {
		r.CutAt = &crdt.Slot{Time: fed.Varint(), Key: fed.Rest()}
	}
	return fed.Done()
}

// SlotRange is the slots from one time and key up to another. A key is a slot's, or a row's.
type SlotRange struct {
	From    int64
	FromKey []byte // the least key at From
	To      int64
	ToKey   []byte // the first key at To that is left out; empty for none
}

// AllSlots returns the range of all slots.
func AllSlots() SlotRange { return SlotRange{From: crdt.MinTime, To: crdt.MaxTime} }

func (x SlotRange) beginsAfter(s crdt.Slot) bool {
	return cmp.Or(cmp.Compare(x.From, s.Time), bytes.Compare(x.FromKey, s.Key)) > 0
}

func (x SlotRange) endsAfter(s crdt.Slot) bool {
	return s.Time < x.To || s.Time == x.To && (len(x.ToKey) == 0 || bytes.Compare(s.Key, x.ToKey) < 0)
}

// validateFeed is Validate for a Feed.
func (c *Config) validateFeed(s *State, f *Feed) error {
	if f.Bare() {
		return nil
	}
	whole := s.generations[f.Generation]
	if whole == nil || f.Edge < 1 || f.Edge > len(whole.edges) {
		return nil // applying it says so
	}
	g := whole.Stage(whole.Edge(f.Edge).To)
	keys := g.Spec.Keys()
	for _, deltas := range [...][]crdt.Delta{f.Deltas, f.Subtract} {
		ofRows := make([]crdt.Delta, len(deltas))
		for i, d := range deltas {
			key, from, ok := keyspace.CutPart(d.Slot.Key)
			if !ok || from != f.From || len(d.Slot.Key) > keyspace.MaxUserKey || !g.Shards.Has(c.Shard) ||
				!g.Spec.Belongs(keys, d.Slot.Key, g.Shards.Index(c.Shard), g.Shards.Count) {
				return fmt.Errorf("%w: internal error: entry %d of a batch between two stages of a job has an invalid key: it is malformed, or does not belong in a batch from shard %d to shard %d", ErrInvalid, i, f.From, c.Shard)
			}
			if first, last := g.Spec.Window.Windows(d.Slot.Time, d.Slot.Class); first > last {
				return fmt.Errorf("%w: internal error: entry %d of a batch between two stages of a job belongs to no window of the receiving stage (state slot %d/%d)", ErrInvalid, i, d.Slot.Time, d.Slot.Class)
			}
			ofRows[i] = crdt.Delta{Slot: crdt.Slot{Time: int64(i), Key: key}, Cell: d.Cell} // decoding checks the order
		}
		if err := (&crdt.Advance{Origin: deltasOrigin, Deltas: ofRows}).Validate(g.Spec.Schema()); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	}
	return nil
}
