package catalog

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// Of what regions answer the furthest point counts; where one shard has come no further than another, in every region, that is said.
func TestASealEndsAtTheFurthestPointThatRegionsReport(t *testing.T) {
	id, s := GenerationOf(1, 1), crdt.Source{Region: "a", Topic: "events"}
	at := func(shard int, offset int64) ShardPoint {
		return ShardPoint{keyspace.ShardID(shard), id, crdt.SourcePoint{Source: s, Point: crdt.Point{Offset: offset}}}
	}
	for name, c := range map[string]struct {
		answers    [][]ShardPoint
		regions    int
		carries    bool
		end, whole int64
	}{
		"nobody":                      {nil, 2, false, 0, 0},
		"one of two":                  {[][]ShardPoint{{at(0, 3), at(1, 3)}}, 2, false, 3, 3},
		"two of three":                {[][]ShardPoint{{at(0, 3), at(1, 5)}, {at(0, 4), at(1, 2)}}, 3, true, 5, 4},
		"a shard that knows it not":   {[][]ShardPoint{{at(0, 3)}}, 1, true, 3, 0},
		"none of which reads the log": {[][]ShardPoint{{}, {}}, 2, true, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var b Ballot
			for _, a := range c.answers {
				b.Add(a)
			}
			ends, whole := b.Ends(func(crdt.GenerationID) keyspace.ShardRange { return keyspace.AllShards(2) })
			seal := Seal{Log: s, Ends: ends}
			if b.HasMajority(c.regions) != c.carries || seal.Top() != c.end || whole != c.whole {
				t.Errorf("carries: %v, ends %v, whole to %d", b.HasMajority(c.regions), ends, whole)
			}
			if !slices.IsSortedFunc(ends, func(a, b SealedAt) int { return crdt.CompareSources(a.Source, b.Source) }) {
				t.Error("out of order")
			}
		})
	}
}

// A log that was sealed without its region goes on by itself where it holds nothing that was taken.
func TestASealBeginsBehindWhatWasTaken(t *testing.T) {
	s := crdt.Source{Region: "a", Topic: "events"}
	seal := Seal{Log: s, Ends: []SealedAt{{GenerationOf(1, 1), crdt.SourcePoint{Source: s, Point: crdt.Point{Offset: 5}}}}, First: Undecided}
	for start, want := range map[int64]bool{0: false, 4: false, 5: true, 6: true} {
		if first, ok := seal.Begins(start, false); first != start || ok != want {
			t.Errorf("a log that begins at %d goes on from %d: %t", start, first, ok)
		}
	}
}
