package crdt

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"
	"strings"

	"github.com/zeebo/xxh3"
)

// Source is one partition of one input of a job, in its origin region, in one incarnation of that log. It is comparable
// and is used as a map key.
type Source struct {
	Input       uint16   // which of the job file's sources, from 0
	Region      RegionID // the origin
	Topic       string
	Partition   int32
	Incarnation uint32
}

// String returns region/topic/partition, followed by the incarnation if it is not the first.
func (s Source) String() string {
	if s.Incarnation > 0 {
		return fmt.Sprintf("%s/%s/%d@%d", s.Region, s.Topic, s.Partition, s.Incarnation)
	}
	return fmt.Sprintf("%s/%s/%d", s.Region, s.Topic, s.Partition)
}

// CompareSources orders sources as `first` and `last` order records of equal event time: by topic, region, partition,
// incarnation, then input. (Records compare their offsets before the inputs.)
func CompareSources(a, b Source) int {
	switch { // cmp.Or would compare all fields each time
	case a.Topic != b.Topic:
		return strings.Compare(a.Topic, b.Topic)
	case a.Region != b.Region:
		return cmp.Compare(a.Region, b.Region)
	case a.Partition != b.Partition:
		return cmp.Compare(a.Partition, b.Partition)
	}
	return cmp.Or(cmp.Compare(a.Incarnation, b.Incarnation), cmp.Compare(a.Input, b.Input))
}

// SourcePoint is a source and a point of it.
type SourcePoint struct {
	Source Source
	Point  Point
}

// Hash is a 128-bit hash.
type Hash [16]byte

// Header is one header of a record, in the record's order.
type Header struct {
	Key   string
	Value []byte // nil is null
}

// HeaderPrefix marks headers that belong to the mirror and are outside the hash.
const HeaderPrefix = "watershed-"

// Hasher computes hashes of records. It holds only a scratch buffer; the zero Hasher is ready. It is not safe for
// concurrent use.
type Hasher struct{ buf []byte }

// Record returns the hash of a single record: offset, origin timestamp, key, value and headers, each part length-prefixed,
// null distinct from empty, headers in order without those that begin with HeaderPrefix.
func (h *Hasher) Record(offset, timestamp int64, key, value []byte, headers []Header) (sum Hash) {
	h.Load(offset, timestamp, key, value, headers)
	h.Sum(&sum)
	return sum
}

// Load is the first half of Record. A CPU is slow to read bytes that it has just written, so other work is best done before
// Sum.
func (h *Hasher) Load(offset, timestamp int64, key, value []byte, headers []Header) {
	b := binary.BigEndian.AppendUint64(h.buf[:0], uint64(offset))
	b = binary.BigEndian.AppendUint64(b, uint64(timestamp))
	b = appendPart(b, key)
	b = appendPart(b, value)
	for _, x := range headers {
		if strings.HasPrefix(x.Key, HeaderPrefix) {
			continue
		}
		b = binary.AppendUvarint(b, uint64(len(x.Key))+1)
		b = append(b, x.Key...)
		b = appendPart(b, x.Value)
	}
	h.buf = b
}

// Sum sets to the hash of the record that was loaded last.
func (h *Hasher) Sum(to *Hash) {
	sum := xxh3.Hash128(h.buf)
	binary.BigEndian.PutUint64(to[:], sum.Hi)
	binary.BigEndian.PutUint64(to[8:], sum.Lo)
}

func appendPart(b, part []byte) []byte {
	if part == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(part))+1)
	return append(b, part...)
}

// Next returns the chain after a record whose own hash is last.
func (h Hash) Next(last Hash) Hash {
	h.chain(&last)
	return h
}

// chain makes h the XXH3-128 of its own bytes followed by those of last. This is that function's case for 32 bytes, written
// out: each record waits for the one before it here, and the library's version goes through memory.
func (h *Hash) chain(last *Hash) {
	const (
		prime1, prime2, prime4             = 0x9e3779b185ebca87, 0xc2b2ae3d27d4eb4f, 0x85ebca77c2b2ae63
		secret0, secret1, secret2, secret3 = 0xbe4ba423396cfeb8, 0x1cad21f72c81017c, 0xdb979083e96dd4de, 0x1f67b3b7a4a44072
		size, whole                        = 32, 1<<64 - 1
	)
	a, b := binary.LittleEndian.Uint64(h[:]), binary.LittleEndian.Uint64(h[8:])
	c, d := binary.LittleEndian.Uint64(last[:]), binary.LittleEndian.Uint64(last[8:])
	lo := (size*prime1&whole + foldedProduct(a^secret0, b^secret1)) ^ (c + d)
	hi := foldedProduct(c^secret2, d^secret3) ^ (a + b)
	binary.BigEndian.PutUint64(h[:], -avalanche(lo*prime1+hi*prime4+size*prime2&whole))
	binary.BigEndian.PutUint64(h[8:], avalanche(hi+lo))
}

func foldedProduct(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

func avalanche(x uint64) uint64 {
	x = (x ^ x>>37) * 0x165667919e3779f9
	return x ^ x>>32
}

// Outcome is what became of a record.
type Outcome uint8

// The outcomes. Each record has exactly one, and a Point counts them.
const (
	Counted Outcome = iota
	Filtered
	Late
	Implausible
	Invalid
	Outcomes = 5
)

// String returns the outcome's name.
func (o Outcome) String() string {
	return [...]string{"counted", "filtered", "late", "implausible", "invalid"}[o]
}

// Counts counts the records before a point by Outcome.
type Counts [Outcomes]uint64

// Point is a reader's progress in a source. It depends only on the log's prefix and its Cutover, whoever computed it.
type Point struct {
	Offset    int64 // after the last record taken, never after a transaction marker
	Watermark int64 // greatest event time seen, minus the bound; MinTime before the first
	Chain     Hash  // running hash of the records before Offset
	Last      Hash  // hash of the last record alone; zero at a first point
	// Answers is the running hash of the input's function's results for the records before Offset, or zero if it was never
	// called. It is separate from Chain, which any reader of the log can compute without the function.
	Answers Hash
	Counts  Counts
	// Passed counts the invalid records that a verdict skipped. It shows a shard whether a worker knew of the verdicts.
	Passed uint32
	// Peak stands for the most extreme value of a field in the source's newest window, if a join needs only the records that reach it.
	// Of a source that is a clock, it is the time of the last tick. In a job that keeps a database's transactions whole, it is the
	// position of the last record in the database's log. Otherwise it is 0.
	Peak uint64
	// Position goes with the Peak of such a job: it is the last record's own position, which tells a repeat within a transaction.
	Position uint64
	Lead     Lead
	Cutover  Cutover
}

// Lead describes the events before a point that were too far ahead of their records' timestamps to advance the watermark in full.
// It is zero if there were none.
type Lead struct {
	Newest int64 // their greatest time
	Most   int64 // by how much one was ahead, at most
	Since  int64 // the timestamp from which all events have been far ahead, or 0
}

// Newest returns the greatest event time before p, in a source whose watermark has the given delay. It returns MinTime if there is
// none, and MaxTime if the source has ended.
func (p Point) Newest(bound int64) int64 {
	newest := p.Watermark
	if newest != MinTime && newest != MaxTime {
		newest += bound
	}
	if p.Lead.Most > 0 {
		newest = max(newest, p.Lead.Newest)
	}
	return newest
}

// Mark is the part of a Point that identifies a prefix: what an Advance's `from` carries.
type Mark struct {
	Offset  int64
	Chain   Hash
	Answers Hash
}

// Mark returns p's mark.
func (p Point) Mark() Mark { return Mark{p.Offset, p.Chain, p.Answers} }

// FirstPoint returns the point at which source s begins: its chain is seeded with the source's id and first offset.
func FirstPoint(s Source, offset int64) Point {
	b := binary.BigEndian.AppendUint16(nil, s.Input)
	b = appendPart(b, []byte(s.Region))
	b = appendPart(b, []byte(s.Topic))
	b = binary.BigEndian.AppendUint32(b, uint32(s.Partition))
	b = binary.BigEndian.AppendUint32(b, s.Incarnation)
	b = binary.BigEndian.AppendUint64(b, uint64(offset))
	return Point{Offset: offset, Watermark: MinTime, Chain: xxh3.Hash128(b).Bytes()}
}

// After returns the point after a record at offset whose hash is last, whose outcome was o. watermark is the watermark
// after the record. The watermark must not be below p's.
func (p Point) After(offset int64, last Hash, watermark int64, o Outcome) Point {
	p.Step(offset, last, watermark, o)
	return p
}

// Step is After in place.
func (p *Point) Step(offset int64, last Hash, watermark int64, o Outcome) {
	p.Offset, p.Watermark, p.Last = offset+1, watermark, last
	p.Chain.chain(&last)
	p.Counts[o]++
}

// Answered records the function's result for the next record. Call it before Step.
func (p *Point) Answered(answer Hash) { p.Answers = p.Answers.Next(answer) }

// End returns p with the watermark of a source that has ended.
func (p Point) End() Point {
	p.Watermark = MaxTime
	return p
}

// Frontier is a shard's points. A source that it lacks is below every point.
type Frontier map[Source]Point
