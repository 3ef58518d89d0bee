package rows_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

func storeOf(origins [][]crdt.Delta, moves *int) rows.Store {
	return func() (cursors []rows.Cursor, _ error) {
		for _, deltas := range origins {
			cursors = append(cursors, counted{rows.NewSorted(deltas), moves})
		}
		return cursors, nil
	}
}

// prefixOf returns the points after that many arrivals.
func prefixOf(arrivals int) *rows.Prefix {
	p := new(rows.Prefix)
	for _, s := range joinSources {
		p.Add(0, s, 3*int64(arrivals))
		p.Add(1, s, 3*int64(arrivals))
	}
	return p
}

// marksOf returns the marks of the slots that differ between two states.
func marksOf(stage *plan.Stage, states ...[][]crdt.Delta) (marks []rows.ChangeMark) {
	differ := map[string]crdt.Slot{}
	for _, origins := range states {
		for origin, deltas := range origins {
			for _, d := range deltas {
				id := fmt.Sprintf("%d %d %s %s", origin, d.Slot.Time, d.Slot.Key, d.Cell)
				if _, both := differ[id]; both {
					delete(differ, id)
				} else {
					differ[id] = d.Slot
				}
			}
		}
	}
	body := stage.Body.(*plan.Select)
	byName := func(a, b crdt.Slot) int { return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(a.Time, b.Time)) }
	places := map[string]int{}
	for _, slot := range slices.CompactFunc(slices.SortedFunc(maps.Values(differ), byName), func(a, b crdt.Slot) bool { return byName(a, b) == 0 }) {
		key, _ := record.Cut(slot.Key)
		id := fmt.Sprint(key, slot.Time)
		if body.Join.Kind == plan.Interval {
			id = string(key)
		}
		if _, ok := places[id]; !ok {
			places[id] = len(marks)
			marks = append(marks, rows.ChangeMark{Key: key, End: crdt.MaxTime, Last: crdt.MinTime})
		}
		m := &marks[places[id]]
		first, last := body.Window.Windows(slot.Time, 0)
		m.Versions = body.Join.Kind == plan.Lookup && slot.Time == rows.VersionsTime
		if m.Versions {
			_, time, _ := rows.CutVersionKey(slot.Key)
			first = body.Window.NextEnd(time)
		} else {
			m.Slots = append(m.Slots, slot)
		}
		m.End, m.Last = min(m.End, first), max(m.Last, last)
	}
	return marks
}

// following returns Changes that keep some rows up to date.
func following(held map[string]joinRow) rows.Changes {
	withdrawn, settled := map[string]bool{}, map[string]bool{}
	of := func(r *rows.Row) (string, joinRow) {
		return fmt.Sprintf("%d %q", r.End, r.Key), joinRowOf(r.End, r.Time, r.KeyValues[0], r.Values[0], r.Values[1])
	}
	return rows.Changes{
		Withdraw: func(r *rows.Row) error {
			name, row := of(r)
			if held[name] != row && !r.Hidden {
				return fmt.Errorf("%v is withdrawn, and was %v", row, held[name])
			}
			delete(held, name)
			withdrawn[name] = true
			return nil
		},
		Add: func(r *rows.Row) error {
			name, row := of(r)
			if _, twice := held[name]; twice || settled[name] {
				return fmt.Errorf("%v is added twice, or apart from its old version", row)
			}
			held[name] = row
			return nil
		},
		Settle: func() error {
			maps.Copy(settled, withdrawn)
			clear(withdrawn)
			return nil
		},
	}
}

func anyReader(stage *plan.Stage, store rows.Store) rows.Reader {
	if stage.Over() != nil {
		return rows.NewOverReader(stage, store, nil)
	}
	return rows.NewJoinReader(stage, store, nil)
}

func allRows(t *testing.T, stage *plan.Stage, origins [][]crdt.Delta) map[string]joinRow {
	reader := anyReader(stage, storeOf(origins, new(int)))
	return joinRows(t, func(emit func(*rows.Row) error) error { return reader.Rows(rows.Everything(), emit) })
}

func TestChangesTakeTheRowsOfAJoinFromOneStateToAnother(t *testing.T) {
	for seed := range uint64(240) {
		rng := rand.New(rand.NewPCG(seed, 1))
		members := anyJoin(rng)
		stage, arrivals := joinOf(t, members, [][]int{nil, {0}, {1}, {0, 1}}[seed%4]...), anyArrivals(rng)
		if seed%5 == 0 {
			stage.Body.(*plan.Select).Join.Type = []plan.JoinType{plan.Semi, plan.Anti}[rng.IntN(2)]
		}
		rng.Shuffle(len(arrivals), func(i, j int) { arrivals[i], arrivals[j] = arrivals[j], arrivals[i] })
		earlier := slices.Clone(arrivals[:rng.IntN(len(arrivals)+1)])
		for i := range earlier {
			if a := &earlier[i]; !stage.OnlyGrows(a.input) && rng.IntN(8) == 0 { // it changes, or goes
				a.v++
				a.id += 10_000 * rng.Int64N(2)
			}
		}
		was, is := deltasOf(stage, earlier), deltasOf(stage, arrivals)
		past := rows.Past{Prefix: prefixOf(len(earlier)), Store: storeOf(was, new(int))}
		if seed%4 == 3 {
			past.Store = nil
		}
		marks := marksOf(stage, was, is)
		for i := range marks {
			if m := &marks[i]; !m.Versions && rng.IntN(5) == 0 {
				m.Slots, m.Any = nil, true
			}
		}
		held := allRows(t, stage, was)
		reader, _ := readerOf(stage, is, crdt.MinTime)
		if err := reader.Changes(past, marks, rows.Everything(), following(held)); err != nil {
			t.Fatalf("seed %d, %s: %v", seed, members, err)
		}
		if want := allRows(t, stage, is); !maps.Equal(held, want) {
			t.Fatalf("seed %d, %s: it ends with %d rows, which are not the %d of the state", seed, members, len(held), len(want))
		}
	}
}

// costOf returns how many rows some more arrivals withdraw and add, and how often cursors move for that.
func costOf(t *testing.T, stage *plan.Stage, earlier []arrival, more ...arrival) (withdrawn, added, moves int) {
	t.Helper()
	was, is := deltasOf(stage, earlier), deltasOf(stage, slices.Concat(earlier, more))
	err := rows.NewJoinReader(stage, storeOf(is, &moves), nil).Changes(rows.Past{Prefix: prefixOf(len(earlier)), Store: storeOf(was, &moves)},
		marksOf(stage, was, is), rows.Everything(), rows.Changes{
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
				earlier := slices.Concat(steady(busy, 1, size, 0, 2000), steady(1-busy, 1, 1, 0, 0))
				var withdrawn, added int
				withdrawn, added, moves[i] = costOf(t, stage, earlier, arrival{input: busy, key: crdt.Int(1), time: 7000, id: -1})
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
		withdrawn, added, moves := costOf(t, stage, steady(1-input, 2, 1, 0, 0), steady(input, 1, 500, 0, 2000)...)
		if withdrawn != 0 || added != 0 || moves > 20 {
			t.Errorf("input %d withdraws %d rows and adds %d, in %d moves", input, withdrawn, added, moves)
		}
	}
}

func TestALongReachInShortSlicesCostsAsMuchAsAShortOne(t *testing.T) {
	var arrivals []arrival
	for i := range int64(1000) {
		arrivals = append(arrivals, arrival{key: crdt.Int(i), time: i * 1000}, arrival{input: 1, key: crdt.Int(i), time: i*1000 + 5000})
	}
	var moves [2]int
	for i, reach := range []int{50, 500} {
		stage := joinOf(t, fmt.Sprintf("join: {between: [0s, %ds], every: 1s}", reach))
		origins, filters, pairs := deltasOf(stage, arrivals), rows.NewFilters(stage, 1, nil), 0
		for from := int64(0); from < 1_010_000; from += 10_000 { // as a feeder's rounds do
			reader := rows.NewJoinReader(stage, storeOf(origins, &moves[i]), nil)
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
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 2))
		stage, arrivals := joinOf(t, anyJoin(rng), 0), anyArrivals(rng)
		origins := deltasOf(stage, arrivals[:min(len(arrivals), 120)])
		reader, _ := readerOf(stage, origins, crdt.MinTime)
		reader.InOrder(1+rng.IntN(1000), nil)
		last := crdt.Slot{Time: crdt.MinTime}
		got := joinRows(t, func(emit func(*rows.Row) error) error {
			return reader.Rows(rows.Everything(), func(r *rows.Row) error {
				next := crdt.Slot{Time: r.End, Key: bytes.Clone(r.Key)}
				if crdt.CompareSlots(last, next) >= 0 {
					return fmt.Errorf("seed %d: %q follows %q", seed, next.Key, last.Key)
				}
				last = next
				return emit(r)
			})
		})
		if !maps.Equal(got, allRows(t, stage, origins)) {
			t.Errorf("seed %d: the rows differ", seed)
		}
	}
}

func TestPairsAreSortedInMorePassesWhenTheMemoryHasNoRoom(t *testing.T) {
	stage := joinOf(t, "window: {global: true}, join: {type: inner}")
	origins := deltasOf(stage, slices.Concat(steady(0, 1, 200, 0, 1), steady(1, 1, 200, 0, 1)))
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
