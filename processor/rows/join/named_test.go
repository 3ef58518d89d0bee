package join_test

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
)

func TestRowsThatAreAskedForByNameAreThoseOfAWholeWalk(t *testing.T) {
	for seed := range long.Rounds(uint64(150)) {
		rng := rand.New(rand.NewPCG(seed, 3))
		members := anyJoin(rng)
		stage, arrivals := joinOf(t, members, [][]int{nil, {0}, {1}, {0, 1}}[seed%4]...), anyArrivals(rng)
		origins := rowstest.DeltasOf(stage, arrivals[:min(len(arrivals), 120)])
		reader, _ := readerOf(stage, origins, crdt.MinTime)
		keys, seen := [][]byte{}, 0
		want := rowstest.Collect(t, func(emit func(*rows.Row) error) error {
			return reader.Rows(rows.Everything(), func(r *rows.Row) error {
				if seen++; rng.IntN(seen) > 0 {
					return nil
				}
				keys = append(keys, bytes.Clone(r.Key))
				return emit(r)
			})
		})
		slices.SortFunc(keys, bytes.Compare)
		reader.Only(keys)
		got := rowstest.Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(rows.Everything(), emit) })
		if !maps.Equal(got, want) {
			t.Fatalf("seed %d, %s: %v, want %v", seed, members, got, want)
		}
	}
}
