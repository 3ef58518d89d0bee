package peer

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// maxPacked bounds the points that a packer remembers.
	maxPacked = 1 << 14
	// packedShare is the most bytes for each range that an Advance may have, to be worth packing.
	packedShare = 256
	// packedRange is enough bytes for most packed ranges.
	packedRange = 40
)

// A packed range begins with a tag.
const (
	tagSource    = iota // its source and its from follow
	tagPartition        // its partition and its from follow; the rest of the source is that of the range before
	tagKnown            // and up: it begins at a remembered point, after skipping so many
)

// Bits that say which parts of a point are not those of a source whose records all count. The lowest ones stand for the counts.
const (
	newAnswers = 1 << (crdt.Outcomes + iota)
	newPassed
	newPeak
)

// leadCount is the count whose bit also announces a changed crdt.Lead, since the byte has none to spare. The count's difference is then
// preceded by 0, which it otherwise never is, and by the lead.
const leadCount = int(crdt.Implausible)

// These bits are set in the number that follows newPassed, since the flags have no bit left.
const (
	newPosition = 1 << (32 + iota)
	newCutover
)

// packer leaves out of an Advance what the stream has carried before: a range nearly always begins where its source's last one ended.
// Both ends of a stream have one, and both remember the same.
type packer struct {
	points map[originKey][]crdt.SourcePoint // in source order
	count  int
}

// pack moves the ranges of an entry's Advance out of its command, unless that would not pay. c is the decoded command, and live says
// which generations exist.
func (k *packer) pack(e *peerv1.Entry, c shard.Command, live func(crdt.GenerationID) bool) {
	x, ok := c.(*shard.Advance)
	if !ok {
		return
	}
	key := originKey{x.Generation, x.Origin}
	known, forget := k.points[key], false
	if k.count+len(x.Ranges)-min(len(x.Ranges), len(known)) > maxPacked {
		for other := range k.points {
			forget = forget || !live(other.generation)
		}
		if known = nil; !forget {
			return
		}
	}
	packed := appendRanges(wire.AppendBool(make([]byte, 0, len(x.Ranges)*packedRange), forget), x.Ranges, known)
	if len(packed) > 2*len(e.Command) || !k.remember(key, x.Ranges, forget) {
		return
	}
	cells := &shard.Advance{Advance: crdt.Advance{Generation: x.Generation, Origin: x.Origin, Deltas: x.Deltas}}
	e.Command, e.Ranges = shard.Encode(cells), packed
}

// unpack returns the command of an entry as it was proposed. It fails with ErrProtocol.
func (k *packer) unpack(e *peerv1.Entry) ([]byte, error) {
	if len(e.Ranges) == 0 {
		return e.Command, nil
	}
	c, _ := shard.Decode(e.Command)
	x, ok := c.(*shard.Advance)
	if !ok {
		return nil, fmt.Errorf("%w: replicated entry %d has offset ranges, but is not a batch of records, so it is not applied. If this repeats, report a bug", ErrProtocol, e.Index)
	}
	r := &catalog.Reader{Reader: wire.Reader{B: e.Ranges, Base: ErrProtocol}}
	key, forget := originKey{x.Generation, x.Origin}, r.Bool()
	x.Ranges = readRanges(r, x.Origin, k.points[key])
	if r.Err == nil && !k.remember(key, x.Ranges, forget) {
		r.Fail("more than %d sources", maxPacked)
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("decode the offset ranges of replicated entry %d: %w", e.Index, err)
	}
	return shard.Encode(x), nil
}

// remember notes where ranges end, after forgetting all if it is told to. If there is no room, it changes nothing and returns false.
func (k *packer) remember(key originKey, ranges []crdt.Range, forget bool) bool {
	next := *k
	if forget || next.points == nil {
		next = packer{points: map[originKey][]crdt.SourcePoint{}}
	}
	known, places := next.points[key], make([]int, len(ranges))
	for i, n := 0, 0; i < len(ranges); i++ {
		var found bool
		if n, found = seek(known, n, ranges[i].Source); found {
			places[i], n = n, n+1
		} else {
			places[i], next.count = -1, next.count+1
		}
	}
	if next.count > maxPacked {
		return false
	}
	for i, n := range places {
		if n < 0 {
			known = append(known, crdt.SourcePoint{Source: ranges[i].Source, Point: ranges[i].To})
		} else {
			known[n].Point = ranges[i].To
		}
	}
	if len(known) > len(next.points[key]) {
		slices.SortFunc(known, func(a, b crdt.SourcePoint) int { return crdt.CompareSources(a.Source, b.Source) })
		next.points[key] = known
	}
	*k = next
	return true
}

// seek returns the place of a source among the points from a place on, or where it belongs.
func seek(known []crdt.SourcePoint, from int, s crdt.Source) (int, bool) {
	if from < len(known) { // the partitions of a topic are neighbours
		if n := from + int(s.Partition) - int(known[from].Source.Partition); n >= from && n < len(known) && known[n].Source == s {
			return n, true
		}
	}
	n, found := slices.BinarySearchFunc(known[from:], s, func(sp crdt.SourcePoint, s crdt.Source) int { return crdt.CompareSources(sp.Source, s) })
	return from + n, found
}

// pointAt stands in for a point of which only the mark is known.
func pointAt(m crdt.Mark) crdt.Point {
	return crdt.Point{Offset: m.Offset, Chain: m.Chain, Answers: m.Answers}
}

func appendRanges(b []byte, ranges []crdt.Range, known []crdt.SourcePoint) []byte {
	b = wire.AppendNumbers(b, len(ranges))
	var before crdt.Range
	next := 0
	for _, x := range ranges {
		from := pointAt(x.From)
		before.Source.Partition = x.Source.Partition
		switch n, found := seek(known, next, x.Source); {
		case found && known[n].Point.Mark() == x.From:
			b, from, next = wire.AppendNumbers(b, tagKnown+n-next), known[n].Point, n+1
		case before.Source == x.Source:
			b = catalog.AppendSourceMark(wire.AppendNumbers(b, tagPartition, int(x.Source.Partition)), x.From)
		default:
			b = catalog.AppendSourceMark(crdt.AppendSource(append(b, tagSource), x.Source), x.From)
		}
		b, before = appendStep(b, from, x.To, before.To.Watermark), x
	}
	return b
}

func readRanges(r *catalog.Reader, origin crdt.RegionID, known []crdt.SourcePoint) []crdt.Range {
	var x crdt.Range
	n := r.Count(maxPacked)
	ranges := make([]crdt.Range, 0, min(n, len(r.B)/(2*len(crdt.Hash{})))) // each has two hashes
	for len(ranges) < n && r.Err == nil {
		var from crdt.Point
		switch tag := r.UvarintTo(tagKnown + uint64(len(known)) - 1); tag {
		case tagSource:
			x.Source, from = r.Source(), pointAt(r.Mark())
		case tagPartition:
			x.Source.Partition, from = int32(r.UvarintTo(1<<31-1)), pointAt(r.Mark())
		default:
			sp := known[tag-tagKnown]
			x.Source, from, known = sp.Source, sp.Point, known[tag-tagKnown+1:]
		}
		if x.Source.Region != origin {
			r.Fail("source %v is of another origin", x.Source)
		}
		if len(ranges) > 0 && crdt.CompareSources(ranges[len(ranges)-1].Source, x.Source) >= 0 {
			r.Fail("source %v is out of order", x.Source)
		}
		x.From, x.To = from.Mark(), readStep(r, from, x.To.Watermark)
		ranges = append(ranges, x)
	}
	return ranges
}

// appendStep appends how a point differs from an earlier one. Its watermark is told as the difference to another.
func appendStep(b []byte, from, to crdt.Point, watermark int64) []byte {
	b = binary.AppendVarint(wire.AppendNumbers(b, to.Offset-from.Offset), to.Watermark-watermark)
	b = append(append(b, to.Chain[:]...), to.Last[:]...)
	from.Counts[crdt.Counted] += uint64(to.Offset - from.Offset)
	flags, further := len(b), uint64(0)
	if to.Position != from.Position {
		further |= newPosition
	}
	if to.Cutover != from.Cutover {
		further |= newCutover
	}
	passes := to.Passed != from.Passed || further != 0
	b = append(b, wire.Flag(to.Answers != from.Answers, newAnswers)|wire.Flag(passes, newPassed)|wire.Flag(to.Peak != from.Peak, newPeak))
	for o := range to.Counts {
		leads := o == leadCount && to.Lead != from.Lead
		if leads {
			b = to.Lead.AppendTo(binary.AppendVarint(b, 0))
		}
		if more := int64(to.Counts[o] - from.Counts[o]); more != 0 || leads {
			b[flags] |= 1 << o
			b = binary.AppendVarint(b, more)
		}
	}
	if to.Answers != from.Answers {
		b = append(b, to.Answers[:]...)
	}
	if passes {
		b = binary.AppendUvarint(b, uint64(to.Passed)|further)
	}
	if further&newPosition != 0 {
		b = binary.AppendVarint(b, int64(to.Position-from.Position))
	}
	if further&newCutover != 0 {
		b = to.Cutover.AppendTo(b)
	}
	if to.Peak != from.Peak {
		b = binary.AppendUvarint(b, to.Peak)
	}
	return b
}

func readStep(r *catalog.Reader, p crdt.Point, watermark int64) crdt.Point {
	records := r.Uvarint()
	p.Offset, p.Watermark, p.Chain, p.Last = p.Offset+int64(records), watermark+r.Varint(), r.Take16(), r.Take16()
	p.Counts[crdt.Counted] += records
	flags := r.Byte()
	for o := range p.Counts {
		if flags&(1<<o) == 0 {
			continue
		}
		more := r.Varint()
		if o == leadCount && more == 0 {
			p.Lead = crdt.ReadLead(&r.Reader)
			more = r.Varint()
		}
		p.Counts[o] += uint64(more)
	}
	if flags&newAnswers != 0 {
		p.Answers = r.Take16()
	}
	if flags&newPassed != 0 {
		passed := r.UvarintTo(2*newCutover - 1)
		p.Passed = uint32(passed)
		if passed&newPosition != 0 {
			p.Position += uint64(r.Varint())
		}
		if passed&newCutover != 0 {
			p.Cutover = crdt.ReadCutover(&r.Reader)
		}
	}
	if flags&newPeak != 0 {
		p.Peak = r.Uvarint()
	}
	return p
}

// costOf returns what an entry takes of the puller's credit.
func costOf(e *peerv1.Entry) int64 {
	return int64(len(e.Command) + len(e.Ranges) + max(len(e.Announced.GetSteps()), 1)*entryExtra)
}
