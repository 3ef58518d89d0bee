package join_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

func TestChangesTakeTheRowsOfAJoinFromOneStateToAnother(t *testing.T) {
	for seed := range long.Rounds(uint64(240)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		members := anyJoin(rng)
		stage, arrivals := joinOf(t, members, [][]int{nil, {0}, {1}, {0, 1}}[seed%4]...), anyArrivals(rng)
		if seed%5 == 0 {
			stage.Body.(*plan.Select).Join.Type = []plan.JoinType{plan.Semi, plan.Anti}[rng.IntN(2)]
		}
		stage.Plan.Consistent = seed%3 == 0 // its bundles are compared by their records
		rng.Shuffle(len(arrivals), func(i, j int) { arrivals[i], arrivals[j] = arrivals[j], arrivals[i] })
		earlier := slices.Clone(arrivals[:rng.IntN(len(arrivals)+1)])
		for i := range earlier {
			if a := &earlier[i]; !stage.Bundles(a.Input) && rng.IntN(8) == 0 { // it changes, or goes
				a.V++
				a.ID += 10_000 * rng.Int64N(2)
			}
		}
		was, is := rowstest.DeltasOf(stage, earlier), rowstest.DeltasOf(stage, arrivals)
		past := rows.Past{Prefix: rowstest.PrefixOf(len(earlier)), Store: rowstest.StoreOf(was, new(int))}
		if stage.Plan.Consistent {
			past.Prefix = rowstest.PrefixOf(len(arrivals))
		} else if seed%4 == 3 {
			past.Store = nil
		}
		marks := rowstest.MarksOf(stage, was, is)
		for i := range marks {
			if m := &marks[i]; !m.Versions && rng.IntN(5) == 0 {
				m.Slots, m.Any = nil, true
			}
		}
		held := rowstest.AllRows(t, stage, was)
		reader, _ := readerOf(stage, is, crdt.MinTime)
		if err := reader.Changes(past, marks, rows.Everything(), rowstest.Following(held)); err != nil {
			t.Fatalf("seed %d, %s: %v", seed, members, err)
		}
		if want := rowstest.AllRows(t, stage, is); !maps.Equal(held, want) {
			t.Fatalf("seed %d, %s: it ends with %d rows, which are not the %d of the state", seed, members, len(held), len(want))
		}
	}
}

// costOf returns how many rows some more arrivals withdraw and add, and how often cursors move for that.
func costOf(t *testing.T, stage *plan.Stage, earlier []rowstest.Arrival, more ...rowstest.Arrival) (withdrawn, added, moves int) {
	t.Helper()
	was, is := rowstest.DeltasOf(stage, earlier), rowstest.DeltasOf(stage, slices.Concat(earlier, more))
	err := join.NewReader(stage, rowstest.StoreOf(is, &moves), nil).Changes(rows.Past{Prefix: rowstest.PrefixOf(len(earlier)), Store: rowstest.StoreOf(was, &moves)},
		rowstest.MarksOf(stage, was, is), rows.Everything(), rows.Changes{
			Withdraw: func(*rows.Row) error { withdrawn++; return nil },
			Add:      func(*rows.Row) error { added++; return nil },
			Settle:   func() error { return nil },
		})
	if err != nil {
		t.Fatal(err)
	}
	return withdrawn, added, moves
}

func TestOneMoreRecordOfABusyKeyCostsTheSameAtAnySize(t *testing.T) {
	for _, join := range []string{"", "type: full", "type: full, on: l.v == r.v"} {
		for busy := range 2 {
			stage := joinOf(t, "window: {global: true}, join: {"+join+"}", 0)
			var moves [2]int
			for i, size := range []int{1100, 2200} {
				earlier := slices.Concat(rowstest.Steady(busy, 1, size, 0, 2000), rowstest.Steady(1-busy, 1, 1, 0, 0))
				var withdrawn, added int
				withdrawn, added, moves[i] = costOf(t, stage, earlier, rowstest.Arrival{Input: busy, Key: crdt.Int(1), Time: 7000, ID: -1})
				if withdrawn != 0 || added != 1 {
					t.Errorf("%s: input %d withdraws %d rows, and adds %d", join, busy, withdrawn, added)
				}
			}
			if moves[0] != moves[1] || (!strings.Contains(join, "full") && moves[0] > 20) {
				t.Errorf("%s: for input %d cursors move %v times", join, busy, moves)
			}
		}
	}
}

func TestChangedRecordsOfAKeyWithoutPartnersAreNotRead(t *testing.T) {
	stage := joinOf(t, "window: {global: true}, join: {}", 0, 1)
	for input := range 2 {
		withdrawn, added, moves := costOf(t, stage, rowstest.Steady(1-input, 2, 1, 0, 0), rowstest.Steady(input, 1, 500, 0, 2000)...)
		if withdrawn != 0 || added != 0 || moves > 20 {
			t.Errorf("input %d withdraws %d rows and adds %d, in %d moves", input, withdrawn, added, moves)
		}
	}
}

func TestALongReachInShortSlicesCostsAsMuchAsAShortOne(t *testing.T) {
	var arrivals []rowstest.Arrival
	for i := range int64(1000) {
		arrivals = append(arrivals, rowstest.Arrival{Key: crdt.Int(i), Time: i * 1000}, rowstest.Arrival{Input: 1, Key: crdt.Int(i), Time: i*1000 + 5000})
	}
	var moves [2]int
	for i, reach := range []int{50, 500} {
		stage := joinOf(t, fmt.Sprintf("join: {between: [0s, %ds], every: 1s}", reach))
		origins, filters, pairs := rowstest.DeltasOf(stage, arrivals), rows.NewFilters(stage, 1, nil), 0
		for from := int64(0); from < 1_010_000; from += 10_000 { // as a feeder's rounds do
			reader := join.NewReader(stage, rowstest.StoreOf(origins, &moves[i]), nil)
			reader.Share(filters, 1)
			if err := reader.Rows(rows.Span{From: from, To: from + 10_000}, func(*rows.Row) error { pairs++; return nil }); err != nil {
				t.Fatal(err)
			}
		}
		if pairs != 1000 {
			t.Errorf("a reach of %d s gives %d pairs", reach, pairs)
		}
	}
	if 2*moves[1] > 3*moves[0] {
		t.Errorf("cursors move %v times", moves)
	}
}

func TestPairsComeInOrderWithinAnyRoom(t *testing.T) {
	for seed := range long.Rounds(uint64(20)) {
		rng := rand.New(rand.NewPCG(seed, 2))
		stage, arrivals := joinOf(t, anyJoin(rng), 0), anyArrivals(rng)
		origins := rowstest.DeltasOf(stage, arrivals[:min(len(arrivals), 120)])
		reader, _ := readerOf(stage, origins, crdt.MinTime)
		reader.InOrder(1+rng.IntN(1000), nil)
		last := crdt.Slot{Time: crdt.MinTime}
		got := rowstest.Collect(t, func(emit func(*rows.Row) error) error {
			return reader.Rows(rows.Everything(), func(r *rows.Row) error {
				next := crdt.Slot{Time: r.End, Key: bytes.Clone(r.Key)}
				if crdt.CompareSlots(last, next) >= 0 {
					return fmt.Errorf("seed %d: %q follows %q", seed, next.Key, last.Key)
				}
				last = next
				return emit(r)
			})
		})
		if !maps.Equal(got, rowstest.AllRows(t, stage, origins)) {
			t.Errorf("seed %d: the rows differ", seed)
		}
	}
}

func TestPairsAreSortedInMorePassesWhenTheMemoryHasNoRoom(t *testing.T) {
	stage := joinOf(t, "window: {global: true}, join: {type: inner}")
	origins := rowstest.DeltasOf(stage, slices.Concat(rowstest.Steady(0, 1, 200, 0, 1), rowstest.Steady(1, 1, 200, 0, 1)))
	var moves [2]int
	for i, limit := range []int64{8 << 20, 0} {
		memory, pairs := &budgettest.Memory{Limit: limit}, 0
		reader, moved := readerOf(stage, origins, crdt.MinTime)
		reader.InOrder(0, memory)
		if err := reader.Rows(rows.Everything(), func(*rows.Row) error { pairs++; return nil }); err != nil || pairs != 200*200 {
			t.Fatalf("%d pairs: %v", pairs, err)
		}
		memory.WantReleased(t, min(limit, 1<<20))
		moves[i] = *moved
	}
	if moves[1] <= moves[0] {
		t.Errorf("cursors move %v times", moves)
	}
}
