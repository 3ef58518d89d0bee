package catalog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/job"
)

// Bounds of what encodings may hold. Decoding refuses more.
const (
	MaxFile    = 1 << 20 // bytes of a job file
	MaxName    = 255     // bytes of a job's name or a region
	MaxTopicID = 64      // bytes of a Decided.TopicID
	MaxPins    = 1 << 12 // pinned versions of a generation
	MaxSources = 1 << 16 // sources, regions, generations or catalog entries in one list
	maxIDs     = 1 << 19 // ids of generations or tables in one list
	maxPoint   = 1 << 8  // bytes of an encoded point
)

// RecordVersion is the first byte of most records that shards store.
const RecordVersion = 1

// ErrState marks a stored state that a shard can't load: from another shard or deployment, of a newer version, or damaged.
var ErrState = errors.New("stored shard state is corrupt or incompatible")

// ErrNewer marks what a newer build has written: the message says both versions. It is never guessed at.
var ErrNewer = errors.New("the data was written by a newer version of watershed")

// Reader decodes the parts of catalog entries and shard commands.
type Reader struct{ wire.Reader }

// RecordVersion reads the first byte of a stored record.
func (r *Reader) RecordVersion() {
	switch v := r.Byte(); {
	case r.Err != nil || v == RecordVersion:
	case v < RecordVersion:
		r.Fail("version %d is unknown", v)
	default:
		r.FailWith(fmt.Errorf("%w: its encoding has version %d, and this build supports up to %d; upgrade this node", ErrNewer, v, RecordVersion))
	}
}

// Region reads a region's name.
func (r *Reader) Region() crdt.RegionID { return crdt.RegionID(r.Text(MaxName)) }

// AppendRegions appends regions, which are sorted.
func AppendRegions(b []byte, list []crdt.RegionID) []byte {
	return wire.AppendList(b, list, func(x crdt.RegionID, b []byte) []byte { return wire.AppendBytes(b, x) })
}

// Regions decodes what AppendRegions wrote.
func (r *Reader) Regions() []crdt.RegionID {
	return wire.List(&r.Reader, MaxSources, r.Region, cmp.Compare)
}

// AppendIDs appends the ids of generations or tables, which are sorted.
func AppendIDs(b []byte, list []crdt.GenerationID) []byte {
	return wire.AppendList(b, list, func(id crdt.GenerationID, b []byte) []byte { return append(b, id[:]...) })
}

// IDs decodes what AppendIDs wrote.
func (r *Reader) IDs() []crdt.GenerationID {
	return wire.List(&r.Reader, maxIDs, func() crdt.GenerationID { return r.Take16() }, compareIDs)
}

// Source takes a source.
func (r *Reader) Source() crdt.Source {
	s, rest, err := crdt.CutSource(r.B)
	r.B = rest
	r.Check(err)
	return s
}

// Log reads a source that stands for its log.
func (r *Reader) Log() crdt.Source {
	s := r.Source()
	if r.Err == nil && s.Input != 0 {
		r.Fail("a log of input %d", s.Input)
	}
	return s
}

// AppendPoint appends a point prefixed with its length.
func AppendPoint(b []byte, p crdt.Point) []byte {
	return wire.AppendBytes(b, crdt.AppendPoint(make([]byte, 0, maxPoint), p))
}

// Point decodes what AppendPoint wrote.
func (r *Reader) Point() crdt.Point {
	p, err := crdt.DecodePoint(r.Bytes(maxPoint))
	r.Check(err)
	return p
}

// hasAnswers is added to the offset of a mark with Answers.
const hasAnswers = 1 << 63

// AppendSourceMark appends a mark: offset, chain, and answers if there are any.
func AppendSourceMark(b []byte, m crdt.Mark) []byte {
	if m.Answers == (crdt.Hash{}) {
		return append(binary.AppendUvarint(b, uint64(m.Offset)), m.Chain[:]...)
	}
	b = append(binary.AppendUvarint(b, uint64(m.Offset)|hasAnswers), m.Chain[:]...)
	return append(b, m.Answers[:]...)
}

// Mark decodes what AppendSourceMark wrote.
func (r *Reader) Mark() crdt.Mark {
	offset := r.Uvarint()
	m := crdt.Mark{Offset: int64(offset &^ hasAnswers), Chain: r.Take16()}
	if offset&hasAnswers != 0 {
		m.Answers = r.Take16()
		if m.Answers == (crdt.Hash{}) {
			r.Fail("a mark without the answers that it tells of")
		}
	}
	return m
}

// AppendSourcePoints appends sources and their points, in source order.
func AppendSourcePoints(b []byte, list []crdt.SourcePoint) []byte {
	return wire.AppendList(b, list, func(sp crdt.SourcePoint, b []byte) []byte {
		return AppendPoint(crdt.AppendSource(b, sp.Source), sp.Point)
	})
}

// SourcePoints decodes what AppendSourcePoints wrote.
func (r *Reader) SourcePoints() []crdt.SourcePoint {
	return wire.List(&r.Reader, MaxSources, func() crdt.SourcePoint { return crdt.SourcePoint{Source: r.Source(), Point: r.Point()} },
		func(a, b crdt.SourcePoint) int { return crdt.CompareSources(a.Source, b.Source) })
}

// AppendPins appends pinned versions, which are in order of their names.
func AppendPins(b []byte, list []job.Pinned) []byte {
	return wire.AppendList(b, list, func(p job.Pinned, b []byte) []byte {
		return binary.AppendUvarint(wire.AppendBytes(b, p.Name), uint64(p.Version))
	})
}

// Pins decodes what AppendPins wrote.
func (r *Reader) Pins() []job.Pinned {
	return wire.List(&r.Reader, MaxPins, func() job.Pinned {
		return job.Pinned{Name: r.Text(MaxName), Version: uint16(r.UvarintTo(1<<16 - 1))}
	}, func(a, b job.Pinned) int { return cmp.Compare(a.Name, b.Name) })
}
