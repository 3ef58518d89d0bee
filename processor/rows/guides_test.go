package rows_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// guidedMoves fails unless a guide leaves the rows as they are. It returns how often cursors move without it, and with it.
func guidedMoves(t *testing.T, join string, guiding, others []arrival) (moves [2]int) {
	t.Helper()
	stage := joinOf(t, join)
	origins := deltasOf(stage, slices.Concat(guiding, others))
	read := func(r *rows.JoinReader) func(func(*rows.Row) error) error {
		return func(emit func(*rows.Row) error) error { return r.Rows(rows.Everything(), emit) }
	}
	plain := rows.NewJoinReader(stage, storeOf(origins, &moves[0]))
	guided := rows.NewJoinReader(stage, storeOf(origins, &moves[1]))
	guided.Guide(storeOf(deltasOf(stage, guiding), &moves[1]))
	if got, want := joinRows(t, read(guided)), joinRows(t, read(plain)); len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("%s: a guide gives %d rows, which differ from the %d without it", join, len(got), len(want))
	}
	return moves
}

// scattered returns n records of an input, within four seconds.
func scattered(rng *rand.Rand, input, n int, keys int64) (list []arrival) {
	for id := range int64(n) {
		list = append(list, arrival{input: input, key: crdt.Int(rng.Int64N(keys)), time: 10_000 + rng.Int64N(4000), id: id, v: id})
	}
	return list
}

func TestAGuideChangesNoRow(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, typ := range []string{"inner", "semi", "left", "full", "anti"} {
		for _, rest := range []string{"}, window: {global: true}", "}, window: {tumbling: 2s}", ", between: [-1s, 2s], every: 1s}"} {
			for input := range 2 {
				for _, n := range []int{30, 70} {
					guidedMoves(t, "join: {type: "+typ+rest, scattered(rng, input, n, 300), scattered(rng, 1-input, 400, 300))
				}
			}
		}
	}
}

func TestKeysThatAGuideLacksAreNotRead(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	moves := guidedMoves(t, "join: {between: [0s, 2s], every: 1s}", scattered(rng, 1, 8, 3000), scattered(rng, 0, 5000, 3000))
	if 4*moves[1] > moves[0] {
		t.Errorf("cursors move %v times", moves)
	}
}
