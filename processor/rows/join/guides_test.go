package join_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

// guidedMoves fails unless a guide leaves the rows as they are. It returns how often cursors move without it, and with it.
func guidedMoves(t *testing.T, members string, guiding, others []rowstest.Arrival) (moves [2]int) {
	t.Helper()
	stage := joinOf(t, members)
	origins := rowstest.DeltasOf(stage, slices.Concat(guiding, others))
	read := func(r *join.Reader) func(func(*rows.Row) error) error {
		return func(emit func(*rows.Row) error) error { return r.Rows(rows.Everything(), emit) }
	}
	plain := join.NewReader(stage, rowstest.StoreOf(origins, &moves[0]), nil)
	guided := join.NewReader(stage, rowstest.StoreOf(origins, &moves[1]), nil)
	guided.Guide(guiding[0].Input, rowstest.StoreOf(rowstest.DeltasOf(stage, guiding), &moves[1]))
	if got, want := rowstest.Collect(t, read(guided)), rowstest.Collect(t, read(plain)); len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("%s: a guide gives %d rows, which differ from the %d without it", members, len(got), len(want))
	}
	return moves
}

// scattered returns n records of an input, within four seconds.
func scattered(rng *rand.Rand, input, n int, keys int64) (list []rowstest.Arrival) {
	for id := range int64(n) {
		list = append(list, rowstest.Arrival{Input: input, Key: crdt.Int(rng.Int64N(keys)), Time: 10_000 + rng.Int64N(4000), ID: id, V: id})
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

// guidedChanges fails unless the changes that a guided reader tells lead from the rows of some arrivals to those of all. The first of
// the guiding ones goes in between, and the last comes. It returns how often cursors move without the guide, and with it.
func guidedChanges(t *testing.T, members string, guiding, others []rowstest.Arrival) (moves [2]int) {
	t.Helper()
	input, half := guiding[0].Input, len(others)/2
	stage := joinOf(t, members, 1-input)
	was, is := rowstest.DeltasOf(stage, slices.Concat(others[:half], guiding[:len(guiding)-1])), rowstest.DeltasOf(stage, slices.Concat(others, guiding[1:]))
	for i := range moves {
		r, held := join.NewReader(stage, rowstest.StoreOf(is, &moves[i]), nil), rowstest.AllRows(t, stage, was)
		if i == 1 {
			r.Guide(input, rowstest.StoreOf(rowstest.DeltasOf(stage, guiding[1:]), &moves[i]))
		}
		err := r.Changes(rows.Past{Prefix: rowstest.PrefixOf(half), Store: rowstest.StoreOf(was, &moves[i])}, rowstest.MarksOf(stage, was, is), rows.Everything(), rowstest.Following(held))
		if want := rowstest.AllRows(t, stage, is); err != nil || len(want) == 0 || !maps.Equal(held, want) {
			t.Fatalf("%s, reader %d: the changes give %d rows (%v), which are not the %d of the state", members, i, len(held), err, len(want))
		}
	}
	return moves
}

func TestAGuideLosesNoChange(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, typ := range []string{"inner", "semi", "left"} {
		for _, rest := range []string{"}, window: {global: true}", "}, window: {tumbling: 2s}", ", between: [-1s, 2s], every: 1s}"} {
			for input := range 2 {
				for _, n := range []int{10, 70} {
					guidedChanges(t, "join: {type: "+typ+rest, scattered(rng, input, n, 200), scattered(rng, 1-input, 800, 200))
				}
			}
		}
	}
}

func TestChangesOfKeysThatAGuideLacksAreNotRead(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	moves := guidedChanges(t, "join: {between: [0s, 2s], every: 1s}", scattered(rng, 1, 8, 3000), scattered(rng, 0, 5000, 3000))
	if 4*moves[1] > moves[0] {
		t.Errorf("cursors move %v times", moves)
	}
}
