package rows_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// Each second has a bundle of each origin. So the steps of a probe overlap in time, and a later scan finds their page out of order.
func TestProbesFindPartnersInBundlesThatOverlap(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 6))
		low := rng.IntN(1200) - 900
		members := fmt.Sprintf("join: {between: [%dms, %dms], every: %ds, type: %s}", low, low+rng.IntN(40<<rng.IntN(7)), 1+rng.IntN(4),
			[]string{"semi", "anti", "left", "full"}[seed%4])
		stage, arrivals := joinOf(t, members, 0, 1), make([]arrival, 50)
		for i := range arrivals {
			arrivals[i] = arrival{input: rng.IntN(2), origin: rng.IntN(3), key: crdt.Int(1), time: rng.Int64N(3000), v: int64(i), large: rng.IntN(4) == 0}
		}
		had := len(arrivals) - 1 - rng.IntN(8)
		was, is := deltasOf(stage, arrivals[:had]), deltasOf(stage, arrivals)
		held := allRows(t, stage, was)
		reader, _ := readerOf(stage, is, crdt.MinTime)
		err := reader.Changes(rows.Past{Prefix: prefixOf(had)}, marksOf(stage, was, is), rows.Everything(), following(held))

		got, want := map[joinRow]int{}, map[joinRow]int{}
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
