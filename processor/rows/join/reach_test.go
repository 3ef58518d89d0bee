package join_test

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

// movesOfPayments joins some new orders with their payments, after an hour with so many other orders. It does so again and again, with
// a new reader each time, and returns how often the cursors have moved in each round.
func movesOfPayments(t *testing.T, earlier, orders int64, rounds int) []int {
	t.Helper()
	const hour = 3_600_000
	id := func(i int64) crdt.Value { return crdt.Int(i * 2_654_435_761 % (1 << 32)) }
	var past, more []rowstest.Arrival
	for i := range earlier {
		past = append(past, rowstest.Arrival{Key: id(i), Time: i * hour / earlier})
	}
	for i := range orders {
		more = append(more, rowstest.Arrival{Key: id(earlier + i), Time: hour + i}, rowstest.Arrival{Input: 1, Key: id(earlier + i), Time: hour + i})
	}
	more = append(more, rowstest.Arrival{Input: 1, Key: id(earlier / 2), Time: hour}) // which a filter has to admit
	stage := joinOf(t, "join: {between: [0s, 1h], every: 225s}", 0, 1)
	if !rows.NeedsFilters(stage) {
		t.Fatal("16 slices get no filters")
	}
	was, is := rowstest.DeltasOf(stage, past), rowstest.DeltasOf(stage, slices.Concat(past, more))
	filters, marks, moves := rows.NewFilters(stage, 1, nil), rowstest.MarksOf(stage, was, is), make([]int, rounds)
	for i := range moves {
		reader, pairs := join.NewReader(stage, rowstest.StoreOf(is, &moves[i]), nil), int64(0)
		reader.Share(filters, 1)
		err := reader.Changes(rows.Past{Prefix: rowstest.PrefixOf(len(past))}, marks, rows.Span{To: hour + 225_000}, rows.Changes{
			Add:    func(*rows.Row) error { pairs++; return nil },
			Settle: func() error { return nil },
		})
		if err != nil || pairs != orders+1 {
			t.Fatalf("round %d gives %d pairs, want %d: %v", i, pairs, orders+1, err)
		}
	}
	return moves
}

func TestAFullReachCostsLessThanTwiceAnEmptyOne(t *testing.T) {
	const rounds = 10
	empty, full := movesOfPayments(t, 2, 50, rounds), movesOfPayments(t, 10_000, 50, rounds)
	if full[rounds-1] >= 2*empty[rounds-1] {
		t.Errorf("cursors move %v times, and %v after an empty hour", full, empty)
	}
}

func TestAFewKeysPayForNoWalkOverAReach(t *testing.T) {
	if moves := movesOfPayments(t, 10_000, 1, 1); moves[0] > 300 {
		t.Errorf("cursors move %d times", moves[0])
	}
}
