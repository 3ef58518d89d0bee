package join_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

func TestAcrossASeamARecordHasPairsOrElseOneRowAlone(t *testing.T) {
	long.Test(t, "it tries many random cases")
	for seed := range long.Rounds(uint64(400)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		kind := []string{"left", "full"}[rng.IntN(2)]
		anyStage := func() (*plan.Stage, *plan.Join) {
			low := (rng.IntN(17) - 10) * 250
			stage := joinOf(t, fmt.Sprintf("join: {between: [%dms, %dms], every: %dms, type: %s}", low, low+rng.IntN(13)*250, 250<<rng.IntN(3), kind), 0)
			return stage, stage.Body.(*plan.Select).Join
		}
		old, was := anyStage()
		next, now := anyStage()
		seam := plan.Seam{At: 6000, Low: was.Low, High: was.High, Full: kind == "full"}
		var arrivals []rowstest.Arrival
		for i := range int64(60) {
			arrivals = append(arrivals, rowstest.Arrival{Input: rng.IntN(2), Key: crdt.Int(rng.Int64N(8)), Time: rng.Int64N(48)*250 - rng.Int64N(2), ID: i, V: i})
		}

		got := map[[2]crdt.Value]int{}
		read := func(stage *plan.Stage, seams []plan.Seam, from, to int64) {
			store := func() ([]rows.Cursor, error) {
				return []rows.Cursor{rows.NewSorted(rowstest.DeltasOf(stage, arrivals)[0])}, nil
			}
			err := rows.SplitAtSeams(stage, seams, rows.Span{From: from, To: to, Horizon: crdt.MinTime}, func(seam *plan.Seam, span rows.Span) error {
				return join.NewReader(stage, store, seam).Rows(span, func(row *rows.Row) error {
					got[[2]crdt.Value(row.Values)]++
					return nil
				})
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		read(old, nil, crdt.MinTime, seam.At)
		read(next, []plan.Seam{seam}, seam.At, crdt.MaxTime)

		for _, a := range arrivals {
			paired := false
			for _, b := range arrivals {
				if a.Input == b.Input || a.Key != b.Key {
					continue
				}
				var pair [2]rowstest.Arrival
				pair[a.Input], pair[b.Input] = a, b
				apart := pair[1].Time - pair[0].Time
				fits := lists.Count([]*plan.Join{was, now}, func(j *plan.Join) bool { return j.Low <= apart && apart <= j.High })
				n := got[[2]crdt.Value{crdt.Int(pair[0].V), crdt.Int(pair[1].V)}]
				if n > min(fits, 1) || (fits == 2 && n == 0) {
					t.Fatalf("seed %d: %d intervals hold the pair %+v, which has %d rows", seed, fits, pair, n)
				}
				paired = paired || n > 0
			}
			var alone [2]crdt.Value
			alone[a.Input] = crdt.Int(a.V)
			if n := got[alone]; n > 1 || (n == 1) != (!paired && (a.Input == 0 || seam.Full)) {
				t.Fatalf("seed %d: %+v has %d rows alone, and pairs: %t", seed, a, n, paired)
			}
		}
	}
}
