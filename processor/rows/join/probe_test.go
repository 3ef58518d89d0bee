package join_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
)

// Each second has a bundle of each origin. So the steps of a probe overlap in time, and a later scan finds their page out of order.
func TestProbesFindPartnersInBundlesThatOverlap(t *testing.T) {
	for seed := range long.Rounds(uint64(200)) {
		rng := rand.New(rand.NewPCG(seed, 6))
		low := rng.IntN(1200) - 900
		members := fmt.Sprintf("join: {between: [%dms, %dms], every: %ds, type: %s}", low, low+rng.IntN(40<<rng.IntN(7)), 1+rng.IntN(4),
			[]string{"semi", "anti", "left", "full"}[seed%4])
		stage, arrivals := joinOf(t, members, 0, 1), make([]rowstest.Arrival, 50)
		for i := range arrivals {
			arrivals[i] = rowstest.Arrival{Input: rng.IntN(2), Origin: rng.IntN(3), Key: crdt.Int(1), Time: rng.Int64N(3000), V: int64(i), Large: rng.IntN(4) == 0}
		}
		had := len(arrivals) - 1 - rng.IntN(8)
		was, is := rowstest.DeltasOf(stage, arrivals[:had]), rowstest.DeltasOf(stage, arrivals)
		held := rowstest.AllRows(t, stage, was)
		reader, _ := readerOf(stage, is, crdt.MinTime)
		err := reader.Changes(rows.Past{Prefix: rowstest.PrefixOf(had)}, rowstest.MarksOf(stage, was, is), rows.Everything(), rowstest.Following(held))

		got, want := map[rowstest.Row]int{}, map[rowstest.Row]int{}
		for _, row := range held {
			got[row]++
		}
		for _, row := range naiveJoin(stage, arrivals) {
			want[row]++
		}
		if err != nil || !maps.Equal(got, want) {
			t.Fatalf("seed %d, %s: %v\n got %v\nwant %v", seed, members, err, got, want)
		}
	}
}
