package catalog

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// Ballot collects the regions' answers to a proposed seal. Each has promised to take no more of the log, and reported its
// shards' points. The greatest answer becomes the seal. The zero Ballot has no answer.
type Ballot struct {
	answers int
	points  map[ShardPoint]crdt.Point // by ShardPoint without a point
}

// ShardPoint is the progress of a region's shard in a source of a generation.
type ShardPoint struct {
	Shard      keyspace.ShardID
	Generation crdt.GenerationID
	crdt.SourcePoint
}

// Add counts a region's answer, once for each region.
func (b *Ballot) Add(answer []ShardPoint) {
	if b.points == nil {
		b.points = map[ShardPoint]crdt.Point{}
	}
	b.answers++
	for _, s := range answer {
		p := s.Point
		s.Point = crdt.Point{}
		if known, ok := b.points[s]; !ok || higher(p, known) {
			b.points[s] = p
		}
	}
}

func higher(p, than crdt.Point) bool {
	return p.Offset > than.Offset
}

// HasMajority reports whether enough of a deployment's regions have answered to agree on a seal.
func (b *Ballot) HasMajority(regions int) bool { return 2*b.answers > regions }

// Ends returns the greatest points that were told, in order of generation, then source. whole is the offset below which nothing is
// lost: some region holds everything that was read, for each of a generation's shards.
func (b *Ballot) Ends(shardsOf func(crdt.GenerationID) keyspace.ShardRange) (ends []SealedAt, whole int64) {
	type read struct {
		generation crdt.GenerationID
		source     crdt.Source
	}
	greatest, least, told := map[read]crdt.Point{}, map[read]int64{}, map[read]int{}
	for s, p := range b.points {
		of := read{s.Generation, s.Source}
		if known, ok := greatest[of]; !ok || higher(p, known) {
			greatest[of] = p
		}
		if !shardsOf(s.Generation).Has(s.Shard) {
			continue
		}
		if known, ok := least[of]; !ok || p.Offset < known {
			least[of] = p.Offset
		}
		told[of]++
	}
	for of, p := range greatest {
		ends = append(ends, SealedAt{of.generation, crdt.SourcePoint{Source: of.source, Point: p}})
		if told[of] < shardsOf(of.generation).Count {
			least[of] = 0 // one has yet to hear of the source
		}
		if len(ends) == 1 || least[of] < whole {
			whole = least[of]
		}
	}
	slices.SortFunc(ends, func(a, b SealedAt) int {
		return cmp.Or(bytes.Compare(a.Generation[:], b.Generation[:]), crdt.CompareSources(a.Source, b.Source))
	})
	return ends, whole
}
