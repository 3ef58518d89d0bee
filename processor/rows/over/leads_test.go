package over_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// withDue makes a row's Due a part of what tests compare.
func withDue(emit func(*rows.Row) error) func(*rows.Row) error {
	return func(r *rows.Row) error {
		r = r.Clone()
		r.Values[0] = crdt.ListOf(r.Values[0], crdt.Int(r.Due))
		return emit(r)
	}
}

func TestCachedLeadsGiveTheRowsOfRecomputation(t *testing.T) {
	others := []string{"lag(v)", "lead(v)", "sum(v)", "sum(7 / (v % 9))", "{of: count(), rows: [11, 11]}", "{of: sum(v), rows: [-9, 0]}",
		"{of: sum(v), range: [-2s, 0s]}", "{of: sum(v), rows: [-1, 2]}", "{of: max(v), where: v % 3 == 0, rows: [5, 5]}"}
	for seed := range long.Rounds(2 * len(others)) {
		rng, unique := rand.New(rand.NewPCG(uint64(seed), 5)), seed%2 == 0
		members := fmt.Sprintf(`over: {values: {a: "lead(v, %d)", b: %s}, order: v %% 2}`, 8+rng.IntN(20), others[seed%len(others)])
		stage, arrivals := overOf(t, members, unique), anyReadings(rng, 120)
		stage.TellsDue = true
		held, was, frames := map[string]rowstest.Row{}, rowstest.DeltasOf(stage, nil), over.NewFrameCache(stage, 0, nil)
		for had, has := 0, 10; has < len(arrivals); had, has = has, has+1+rng.IntN(5) {
			if unique { // as fed rows do, one changes and one leaves its key
				arrivals[has-1-rng.IntN(9)].V++
				arrivals[has-1-rng.IntN(9)].Key = crdt.Null()
			}
			is := rowstest.DeltasOf(stage, arrivals[:has])
			marks := rowstest.MarksOf(stage, was, is)
			noteMarks(frames, uint64(has), marks)
			reader := readerOfOver(stage, is)
			want := rowstest.Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(rows.Everything(), withDue(emit)) })
			if rng.IntN(6) > 0 { // else the cache misses a round
				reader.CacheFrames(frames, uint64(has))
			}
			past, to := rows.Past{Prefix: rowstest.PrefixOf(had), Store: rowstest.StoreOf(was, new(int))}, rowstest.Following(held)
			to.Withdraw, to.Add = withDue(to.Withdraw), withDue(to.Add)
			if err := reader.Changes(past, marks, rows.Everything(), to); err != nil || !maps.Equal(held, want) {
				t.Fatalf("seed %d, %s: after %d records the rows differ: %v", seed, members, has, err)
			}
			was = is
		}
	}
}

// A walk that begins in the middle of a key passes some records only to fill its frames. A late record's lead may reach back to those.
func TestALateRecordCorrectsNoRowFromIncompleteFrames(t *testing.T) {
	const size, step = 100, 2000
	stage := overOf(t, "over: {values: {a: 'lead(v, 10)', b: {of: count(), rows: [-30, 0]}}}", false)
	for late := int64(1); late < 30; late += 2 {
		arrivals := append(rowstest.Steady(0, 1, size, 0, step), rowstest.Arrival{Key: crdt.Int(1), Time: (size-late)*step - 1, V: 9})
		held, frames := rowstest.AllRows(t, stage, rowstest.DeltasOf(stage, arrivals[:size-1])), over.NewFrameCache(stage, 0, nil)
		for has := size; has <= size+1; has++ {
			is := rowstest.DeltasOf(stage, arrivals[:has])
			marks := rowstest.MarksOf(stage, rowstest.DeltasOf(stage, arrivals[:has-1]), is)
			noteMarks(frames, uint64(has), marks)
			reader := readerOfOver(stage, is)
			reader.CacheFrames(frames, uint64(has))
			err := reader.Changes(rows.Past{Prefix: rowstest.PrefixOf(has - 1)}, marks, rows.Everything(), rowstest.Following(held))
			if err != nil || !maps.Equal(held, rowstest.AllRows(t, stage, is)) {
				t.Fatalf("%d records late: the rows differ: %v", late, err)
			}
		}
	}
}
