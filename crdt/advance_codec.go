package crdt

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
)

// CompareSlots orders slots as they are stored: by time, key, class.
func CompareSlots(a, b Slot) int {
	if c := cmp.Compare(a.Time, b.Time); c != 0 {
		return c
	}
	if c := bytes.Compare(a.Key, b.Key); c != 0 {
		return c
	}
	return cmp.Compare(a.Class, b.Class)
}

// rangeBytes is enough for the encoding of most ranges, and of what precedes them.
const rangeBytes = 72

// AppendTo appends a's encoding, column by column. Equal Advances have equal encodings. a must be in the order that
// Validate requires. Cells are not checked.
//
// The layout is: version, generation, origin; the number of ranges and each (appendRanges); the number of deltas n; their
// times as runs of (difference to the time before, length minus one); n classes, or 1 byte where all are zero; n lengths of
// keys; n lengths of cells; the keys; the cells.
func (a *Advance) AppendTo(b []byte) []byte {
	size := 64
	for i := range a.Deltas {
		size += 2 + len(a.Deltas[i].Slot.Key) + len(a.Deltas[i].Cell)
	}
	size += size / 64
	version := versionOf(a.Ranges)
	b = slices.Grow(b, (1+len(a.Ranges))*rangeBytes+size)
	b = append(b, byte(version))
	b = append(b, a.Generation[:]...)
	b = wire.AppendBytes(b, a.Origin)
	b = appendRanges(b, a.Ranges, version)
	b = appendUvarint(b, uint64(len(a.Deltas)))
	if len(a.Deltas) == 0 {
		return b
	}
	b = appendTimes(slices.Grow(b, size), a.Deltas)
	b = appendClasses(b, a.Deltas)
	for i := range a.Deltas {
		b = appendUvarint(b, uint64(len(a.Deltas[i].Slot.Key)))
	}
	for i := range a.Deltas {
		b = appendUvarint(b, uint64(len(a.Deltas[i].Cell)))
	}
	for i := range a.Deltas {
		b = append(b, a.Deltas[i].Slot.Key...)
	}
	for i := range a.Deltas {
		b = append(b, a.Deltas[i].Cell...)
	}
	return b
}

// appendRanges appends, for each range: input, topic (a 0 for that of the range before), partition, incarnation, from's
// offset, chain and answers, if any range has them, and to with offset and watermark as differences to from's offset and the watermark before.
// The region is the origin.
func appendRanges(b []byte, ranges []Range, version pointVersion) []byte {
	b = appendUvarint(b, uint64(len(ranges)))
	topic, watermark := "", int64(0)
	for i := range ranges {
		x := &ranges[i]
		b = appendUvarint(b, uint64(x.Source.Input))
		if x.Source.Topic == topic {
			b = append(b, 0)
		} else {
			topic = x.Source.Topic
			b = wire.AppendBytes(b, topic)
		}
		b = appendUvarint(b, uint64(uint32(x.Source.Partition)))
		b = appendUvarint(b, uint64(x.Source.Incarnation))
		b = appendUvarint(b, uint64(x.From.Offset))
		b = append(b, x.From.Chain[:]...)
		if version >= answeredVersion {
			b = append(b, x.From.Answers[:]...)
		}
		b = appendPoint(b, x.To, x.From.Offset, watermark, version)
		watermark = x.To.Watermark
	}
	return b
}

// versionOf returns the least version that holds all ranges.
func versionOf(ranges []Range) pointVersion {
	version := plainVersion
	for i := range ranges {
		if version = max(version, ranges[i].To.version()); ranges[i].From.Answers != (Hash{}) {
			version = max(version, answeredVersion)
		}
	}
	return version
}

func (r *reader) ranges(origin RegionID, version pointVersion) []Range {
	n := r.Size()
	if n == 0 {
		return nil
	}
	ranges := make([]Range, 0, min(n, len(r.B)/64+1))
	topic, watermark := "", int64(0)
	for i := 0; i < n && !r.Failed(); i++ {
		x := Range{Source: Source{Region: origin, Input: uint16(r.below(1 << 16))}}
		if len(r.B) > 0 && r.B[0] == 0 && i > 0 {
			r.Byte()
		} else if t := string(r.topic()); t == topic {
			r.Fail("topic written twice")
		} else {
			topic = t
		}
		x.Source.Topic = topic
		x.Source.Partition = int32(r.below(1 << 31))
		x.Source.Incarnation = uint32(r.below(1 << 32))
		x.From.Offset = int64(r.below(1 << 63))
		x.From.Chain = r.Take16()
		if version >= answeredVersion {
			x.From.Answers = r.Take16()
		}
		x.To = r.point(x.From.Offset, watermark, version)
		watermark = x.To.Watermark
		ranges = append(ranges, x)
	}
	return ranges
}

func appendTimes(b []byte, deltas []Delta) []byte {
	before := int64(0)
	for i := 0; i < len(deltas); {
		t, j := deltas[i].Slot.Time, i+1
		for j < len(deltas) && deltas[j].Slot.Time == t {
			j++
		}
		if i == 0 {
			b = appendVarint(b, t)
		} else {
			b = appendUvarint(b, uint64(t)-uint64(before))
		}
		b = appendUvarint(b, uint64(j-i-1))
		before, i = t, j
	}
	return b
}

func (r *reader) times(deltas []Delta) {
	t := int64(0)
	for i := 0; i < len(deltas) && !r.Failed(); {
		if i == 0 {
			t = r.Varint()
		} else {
			next := int64(uint64(t) + r.Uvarint())
			if next <= t {
				r.Fail("times out of order")
			}
			t = next
		}
		run := r.below(uint64(len(deltas) - i))
		for ; ; run-- {
			deltas[i].Slot.Time = t
			i++
			if run == 0 {
				break
			}
		}
	}
}

func appendClasses(b []byte, deltas []Delta) []byte {
	for i := range deltas {
		if deltas[i].Slot.Class != 0 {
			b = append(b, 1)
			for j := range deltas {
				b = appendUvarint(b, uint64(deltas[j].Slot.Class))
			}
			return b
		}
	}
	return append(b, 0)
}

func (r *reader) classes(deltas []Delta) {
	switch r.Byte() {
	case 0:
	case 1:
		some := uint16(0)
		for i := range deltas {
			deltas[i].Slot.Class = uint16(r.below(1 << 16))
			some |= deltas[i].Slot.Class
		}
		if some == 0 {
			r.Fail("classes that are all zero")
		}
	default:
		r.Fail("bad classes")
	}
}

// DecodeAdvance decodes one whole Advance. It fails with ErrEncoding. Keys and cells alias b, so the Advance is valid while
// b is unchanged. Cells are not checked: Validate does that once, where an Advance enters a region.
func DecodeAdvance(b []byte) (*Advance, error) {
	r := open(b)
	a := r.advanceHead()
	a.Deltas = r.deltas()
	err := r.Done()
	if err == nil {
		err = a.checkOrder()
	}
	if err != nil {
		return nil, fmt.Errorf("advance: %w", err)
	}
	return a, nil
}

// DecodeAdvanceHead decodes an Advance without its Deltas, in a time that does not depend on them. It fails with ErrEncoding.
func DecodeAdvanceHead(b []byte) (*Advance, error) {
	r := open(b)
	a := r.advanceHead()
	r.Rest()
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("advance: %w", err)
	}
	return a, nil
}

func (r *reader) advanceHead() *Advance {
	a := new(Advance)
	version := r.pointVersion()
	copy(a.Generation[:], r.Take(len(a.Generation)))
	a.Origin = RegionID(r.region())
	a.Ranges = r.ranges(a.Origin, version)
	r.leastVersion(version, versionOf(a.Ranges))
	return a
}

func (r *reader) deltas() []Delta {
	n := r.Size()
	if n == 0 || n > len(r.B)/2 {
		if n > 0 {
			r.Fail("cut short")
		}
		return nil
	}
	deltas := make([]Delta, n)
	r.times(deltas)
	r.classes(deltas)
	keys, cells := r.lengths(n), r.lengths(n)
	if keys.total+cells.total != len(r.B) {
		r.Fail("columns of another length")
	}
	if r.Failed() {
		return nil
	}
	for i := range deltas {
		deltas[i].Slot.Key = r.Take(int(keys.Uvarint()))
	}
	for i := range deltas {
		deltas[i].Cell = r.Take(int(cells.Uvarint()))
	}
	return deltas
}

// lengths is a column of lengths, checked and to be read again.
type lengths struct {
	reader
	total int
}

// lengths reads n lengths. Each of them, and their sum, must fit in the remaining bytes.
func (r *reader) lengths(n int) lengths {
	start, total := r.B, 0
	for range n {
		k := r.Size()
		if total += k; total > len(start) {
			r.Fail("cut short")
		}
		if r.Failed() {
			return lengths{}
		}
	}
	return lengths{open(start[:len(start)-len(r.B)]), total}
}

// Validate fails with ErrEncoding unless a keeps every rule of an Advance: a valid origin; ranges in CompareSources order,
// each source once, of the origin's region; no offset that decreases, and no unchanged offset with a different chain; slots
// in order, each once; whole keys; and cells of Schema s. It is the deep check for an Advance from outside.
func (a *Advance) Validate(s *Schema) error {
	if err := a.Origin.Validate(); err != nil {
		return fmt.Errorf("advance: %w: %w", ErrEncoding, err)
	}
	if err := a.checkOrder(); err != nil {
		return fmt.Errorf("advance: %w", err)
	}
	scratch := NewCell(s)
	for i := range a.Deltas {
		d := &a.Deltas[i]
		for k := d.Slot.Key; len(k) > 0; {
			n := keySize(k)
			if n == 0 {
				return fmt.Errorf("advance: delta %d: %w: %w", i, ErrEncoding, ErrKey)
			}
			k = k[n:]
		}
		if err := scratch.check(d.Cell); err != nil {
			return fmt.Errorf("advance: delta %d: %w", i, err)
		}
	}
	return nil
}

func (a *Advance) checkOrder() error {
	for i := range a.Ranges {
		x := &a.Ranges[i]
		switch {
		case x.Source.Region != a.Origin:
			return fmt.Errorf("%w: a batch of state updates names partition %s, but may name only partitions of its origin region, %s; the batch is corrupt and is not applied. If this repeats, report a bug", ErrEncoding, x.Source, a.Origin)
		case i > 0 && CompareSources(a.Ranges[i-1].Source, x.Source) >= 0:
			return fmt.Errorf("%w: a batch of state updates lists partition %s twice or out of order; the batch is corrupt and is not applied. If this repeats, report a bug", ErrEncoding, x.Source)
		case x.From.Offset < 0 || x.To.Offset < x.From.Offset:
			return fmt.Errorf("%w: a batch of state updates gives partition %s the invalid offset range %d to %d; the batch is corrupt and is not applied. If this repeats, report a bug", ErrEncoding, x.Source, x.From.Offset, x.To.Offset)
		case x.To.Offset == x.From.Offset && x.To.Mark() != x.From:
			return fmt.Errorf("%w: a batch of state updates gives partition %s two different record hashes at offset %d; the batch is corrupt and is not applied. If this repeats, report a bug", ErrEncoding, x.Source, x.To.Offset)
		}
	}
	for i := 1; i < len(a.Deltas); i++ {
		if CompareSlots(a.Deltas[i-1].Slot, a.Deltas[i].Slot) >= 0 {
			return fmt.Errorf("%w: entry %d of a batch of state updates is duplicated or out of order; the batch is corrupt and is not applied. If this repeats, report a bug", ErrEncoding, i)
		}
	}
	return nil
}

// AppendTo appends x's encoding: version, generation, origin, copy, horizon, frontier.
func (x *Install) AppendTo(b []byte) []byte {
	b = append(b, byte(plainVersion))
	b = append(b, x.Generation[:]...)
	b = wire.AppendBytes(b, x.Origin)
	b = appendUvarint(b, uint64(x.Copy))
	b = appendVarint(b, x.Horizon)
	return AppendFrontier(b, x.To)
}

// DecodeInstall decodes one whole Install; its sources must be of its origin. It fails with ErrEncoding. The Install does
// not alias b.
func DecodeInstall(b []byte) (*Install, error) {
	r := open(b)
	x := new(Install)
	if r.pointVersion() != plainVersion && !r.Failed() {
		r.Fail("an install has answers in its frontier alone")
	}
	copy(x.Generation[:], r.Take(len(x.Generation)))
	x.Origin = RegionID(r.region())
	x.Copy = uint32(r.below(1 << 32))
	x.Horizon = r.Varint()
	x.To = r.frontier()
	for s := range x.To {
		if s.Region != x.Origin {
			r.Fail("a source of another origin")
		}
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("install: %w", err)
	}
	return x, nil
}
