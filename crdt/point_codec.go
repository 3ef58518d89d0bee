package crdt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt/wire"
)

// Bounds of names from outside, in bytes.
const (
	// MaxRegion is the longest RegionID.
	MaxRegion = 63
	// MaxTopic is the longest topic.
	MaxTopic = 1024
)

// ErrName marks an invalid region name.
var ErrName = errors.New("malformed name")

// Validate fails with ErrName unless id is [a-z0-9-]{1,63}.
func (id RegionID) Validate() error {
	if !isRegion([]byte(id)) {
		return fmt.Errorf("%w: region %.80q", ErrName, string(id))
	}
	return nil
}

func isRegion(id []byte) bool {
	for _, c := range id {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' {
			return false
		}
	}
	return len(id) > 0 && len(id) <= MaxRegion
}

func appendBits(b []byte, u uint64) []byte { return binary.LittleEndian.AppendUint64(b, u) }

// float takes a finite float that is not minus zero.
func (r *reader) float() Value {
	b := r.Take(8)
	if r.Failed() {
		return Value{}
	}
	f := math.Float64frombits(binary.LittleEndian.Uint64(b))
	if math.IsNaN(f) || math.IsInf(f, 0) || f == 0 && math.Signbit(f) {
		r.Fail("float out of its normal form")
		return Value{}
	}
	return Float(f)
}

// AppendSource appends s: input, region, topic, partition, incarnation. Equal sources have equal encodings.
func AppendSource(b []byte, s Source) []byte {
	b = appendUvarint(b, uint64(s.Input))
	b = wire.AppendBytes(b, s.Region)
	b = wire.AppendBytes(b, s.Topic)
	b = appendUvarint(b, uint64(uint32(s.Partition)))
	return appendUvarint(b, uint64(s.Incarnation))
}

// CutSource decodes a source from the start of b. It fails with ErrEncoding. The source does not alias b.
func CutSource(b []byte) (s Source, rest []byte, err error) {
	r := open(b)
	s = r.source()
	if r.Failed() {
		return Source{}, nil, fmt.Errorf("source: %w", r.Err)
	}
	return s, r.B, nil
}

// DecodeSource decodes a source that fills b. It fails with ErrEncoding.
func DecodeSource(b []byte) (Source, error) {
	r := open(b)
	s := r.source()
	if err := r.Done(); err != nil {
		return Source{}, fmt.Errorf("source: %w", err)
	}
	return s, nil
}

func (r *reader) source() (s Source) {
	input, region, topic, partition, incarnation := r.sourceParts()
	return Source{input, RegionID(region), string(topic), partition, incarnation}
}

// sourceParts reads a source. Its names alias the buffer.
func (r *reader) sourceParts() (input uint16, region, topic []byte, partition int32, incarnation uint32) {
	input = uint16(r.below(1 << 16))
	region, topic = r.region(), r.topic()
	return input, region, topic, int32(r.below(1 << 31)), uint32(r.below(1 << 32))
}

// takeSame consumes the next source if it is s, and otherwise leaves it.
func (r *reader) takeSame(s *Source) bool {
	ahead := *r
	input, region, topic, partition, incarnation := ahead.sourceParts()
	if ahead.Failed() || input != s.Input || string(region) != string(s.Region) || string(topic) != s.Topic ||
		partition != s.Partition || incarnation != s.Incarnation {
		return false
	}
	*r = ahead
	return true
}

// recentSources has the sources that cells named last, by the hash of their encodings. A job has few, and a cell may name one in each entry.
var recentSources [256]atomic.Pointer[recentSource]

type recentSource struct {
	Source
	encoded string
}

// sharedSource reads a source that must not be changed. It is nil after a failure.
func (r *reader) sharedSource() *Source {
	b := r.B
	input, region, topic, partition, incarnation := r.sourceParts()
	if r.Failed() {
		return nil
	}
	b = b[:len(b)-len(r.B)]
	place := &recentSources[uint8(xxh3.Hash(b))]
	s := place.Load()
	if s == nil || s.encoded != string(b) {
		encoded := string(b) // each row of a stage is a source of its own, so the names share this one allocation
		part := func(name []byte) string { return encoded[bytes.Index(b, name):][:len(name)] }
		s = &recentSource{Source{input, RegionID(part(region)), part(topic), partition, incarnation}, encoded}
		place.Store(s)
	}
	return &s.Source
}

// below takes a number under limit.
func (r *reader) below(limit uint64) uint64 {
	u := r.Uvarint()
	if u >= limit {
		r.Fail("%d, not below %d", u, limit)
		return 0
	}
	return u
}

// region takes a RegionID; the bytes are the buffer's.
func (r *reader) region() []byte {
	b := r.bytes()
	if !r.Failed() && !isRegion(b) {
		r.Fail("region name")
	}
	return b
}

// topic takes a topic; the bytes are the buffer's.
func (r *reader) topic() []byte {
	b := r.bytes()
	if !r.Failed() && (len(b) == 0 || len(b) > MaxTopic) {
		r.Fail("topic of %d bytes", len(b))
	}
	return b
}

// pointVersion is the first byte of points, frontiers and Advances. Encoders use the lowest version that can hold the
// points, so that builds without functions or verdicts can read everything they support.
type pointVersion byte

const (
	plainVersion    pointVersion = iota + 1
	answeredVersion              // with Answers
	passedVersion                // with Passed too
	peakVersion                  // and with Peak
	leadVersion                  // and with Lead
	positionVersion              // and with Position
	cutoverVersion               // and with Cutover
)

// version returns the least version that holds the point.
func (p *Point) version() pointVersion {
	switch {
	case p.Cutover != Cutover{}:
		return cutoverVersion
	case p.Position > 0:
		return positionVersion
	case p.Lead != Lead{}:
		return leadVersion
	case p.Peak > 0:
		return peakVersion
	case p.Passed > 0:
		return passedVersion
	case p.Answers != Hash{}:
		return answeredVersion
	}
	return plainVersion
}

// pointVersion takes a version byte.
func (r *reader) pointVersion() pointVersion {
	if len(r.B) > 0 && r.B[0] >= byte(plainVersion) && r.B[0] < byte(cutoverVersion) {
		return pointVersion(r.Byte())
	}
	r.version(byte(cutoverVersion))
	return cutoverVersion
}

// leastVersion fails unless what was read in a version needs that version: each value has one encoding.
func (r *reader) leastVersion(read, needed pointVersion) {
	if read != needed && !r.Failed() {
		r.Fail("points of version %d in version %d", needed, read)
	}
}

// AppendPoint appends p.
func AppendPoint(b []byte, p Point) []byte {
	return appendPoint(append(b, byte(p.version())), p, 0, 0, p.version())
}

// DecodePoint decodes one whole point. It fails with ErrEncoding.
func DecodePoint(b []byte) (Point, error) {
	r := open(b)
	version := r.pointVersion()
	p := r.point(0, 0, version)
	r.leastVersion(version, p.version())
	if err := r.Done(); err != nil {
		return Point{}, fmt.Errorf("point: %w", err)
	}
	return p, nil
}

// appendPoint appends p with its offset and watermark as differences. The number of counted records is written as its
// difference from the offset, which is usually small.
func appendPoint(b []byte, p Point, offset, watermark int64, version pointVersion) []byte {
	b = appendVarint(b, p.Offset-offset)
	b = appendVarint(b, p.Watermark-watermark)
	b = append(b, p.Chain[:]...)
	b = append(b, p.Last[:]...)
	if version >= answeredVersion {
		b = append(b, p.Answers[:]...)
	}
	if version >= passedVersion {
		b = appendUvarint(b, uint64(p.Passed))
	}
	if version >= peakVersion {
		b = appendUvarint(b, p.Peak)
	}
	if version >= leadVersion {
		b = p.Lead.AppendTo(b)
	}
	if version >= positionVersion {
		b = appendUvarint(b, p.Position)
	}
	if version >= cutoverVersion {
		b = p.Cutover.AppendTo(b)
	}
	rest := uint64(p.Offset)
	for o := Filtered; o < Outcomes; o++ {
		b = appendUvarint(b, p.Counts[o])
		rest -= p.Counts[o]
	}
	return appendVarint(b, int64(rest-p.Counts[Counted]))
}

func (r *reader) point(offset, watermark int64, version pointVersion) (p Point) {
	p.Offset = offset + r.Varint()
	p.Watermark = watermark + r.Varint()
	p.Chain = r.Take16()
	p.Last = r.Take16()
	if version >= answeredVersion {
		p.Answers = r.Take16()
	}
	if version >= passedVersion {
		p.Passed = uint32(r.below(1 << 32))
	}
	if version >= peakVersion {
		p.Peak = r.Uvarint()
	}
	if version >= leadVersion {
		p.Lead = ReadLead(&r.Reader)
	}
	if version >= positionVersion {
		p.Position = r.Uvarint()
	}
	if version >= cutoverVersion {
		p.Cutover = ReadCutover(&r.Reader)
	}
	rest := uint64(p.Offset)
	for o := Filtered; o < Outcomes; o++ {
		p.Counts[o] = r.Uvarint()
		rest -= p.Counts[o]
	}
	p.Counts[Counted] = rest - uint64(r.Varint())
	if p.Offset < 0 {
		r.Fail("offset %d", p.Offset)
	}
	return p
}

// AppendTo appends the lead's encoding. It is for Watershed's own packages.
func (l Lead) AppendTo(b []byte) []byte {
	return appendVarint(appendVarint(appendVarint(b, l.Newest), l.Most), l.Since)
}

// ReadLead reads what Lead.AppendTo has written. It is for Watershed's own packages.
func ReadLead(r *wire.Reader) Lead {
	return Lead{Newest: r.Varint(), Most: r.Varint(), Since: r.Varint()}
}

// Sources returns f's sources in CompareSources order.
func (f Frontier) Sources() []Source {
	s := make([]Source, 0, len(f))
	for x := range f {
		s = append(s, x)
	}
	slices.SortFunc(s, CompareSources)
	return s
}

// AppendFrontier appends f: version, number of sources, then source and point of each in CompareSources order.
func AppendFrontier(b []byte, f Frontier) []byte {
	version := f.version()
	b = appendUvarint(append(b, byte(version)), uint64(len(f)))
	for _, s := range f.Sources() {
		b = appendPoint(AppendSource(b, s), f[s], 0, 0, version)
	}
	return b
}

// version returns the least version that holds all points.
func (f Frontier) version() pointVersion {
	version := plainVersion
	for _, p := range f {
		version = max(version, p.version())
	}
	return version
}

// DecodeFrontier decodes one whole frontier. It fails with ErrEncoding. The frontier is never nil and does not alias b.
func DecodeFrontier(b []byte) (Frontier, error) {
	r := open(b)
	f := r.frontier()
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("frontier: %w", err)
	}
	return f, nil
}

func (r *reader) frontier() Frontier {
	version := r.pointVersion()
	n := r.Size()
	f := make(Frontier, min(n, 1024))
	var last Source
	for i := 0; i < n && !r.Failed(); i++ {
		s := r.source()
		if i > 0 && CompareSources(last, s) >= 0 {
			r.Fail("sources out of order")
		}
		f[s] = r.point(0, 0, version)
		last = s
	}
	r.leastVersion(version, f.version())
	return f
}
