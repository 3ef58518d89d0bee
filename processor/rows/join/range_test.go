package join_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

// fedJoin returns a global join of the stages l and r, which have the columns of a fedRow.
func fedJoin(t *testing.T, join string) *plan.Stage {
	t.Helper()
	second := "r.v"
	if strings.Contains(join, "semi") || strings.Contains(join, "anti") {
		second = "l.v"
	}
	const stage = "{sources: [{topic: t, format: json, time: ts}], window: {global: true}, select: {k: k, x: x, y: y, v: v}}"
	j, err := job.LoadJob("join.yaml", fmt.Appendf(nil, `{name: j, retention: forever, stages: {l: %s, r: %[1]s},
		sources: [{as: l, stage: l, key: [k]}, {as: r, stage: r, key: [k]}], join: {%s}, select: {l: l.v, r: %s}}`, stage, join, second))
	if err != nil {
		t.Fatal(err)
	}
	return j.StageAt(2)
}

type fedRow struct{ k, x, y, v crdt.Value }

// fedRows has the rows of both inputs, by their ids.
type fedRows [2]map[int]fedRow

func (f fedRows) clone() fedRows { return fedRows{maps.Clone(f[0]), maps.Clone(f[1])} }

// slots returns what the rows give a join, with an origin for each input.
func (f fedRows) slots(stage *plan.Stage) (origins [][]crdt.Delta) {
	for input, e := range stage.Edges {
		relay := relay.New(stage.Plan, e, 0, 1)
		for id, r := range f[input] {
			relay.Add(&rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Key: record.AppendName(nil, fmt.Append(nil, id)), Values: []crdt.Value{r.k, r.x, r.y, r.v}})
		}
		origins = append(origins, relay.Drain(0))
	}
	return origins
}

// change applies the difference between two states to the rows of the first. It returns how many rows it was told, and how often
// cursors have moved. unlisted says that the marks name no slots.
func (f fedRows) change(t *testing.T, stage *plan.Stage, to fedRows, held map[string]rowstest.Row, unlisted bool) (told, moves int) {
	t.Helper()
	was, is := f.slots(stage), to.slots(stage)
	marked := [][][]crdt.Delta{{slices.Concat(was...)}, {slices.Concat(is...)}}
	for _, deltas := range slices.Concat(marked...) {
		for i := range deltas {
			deltas[i].Slot.Key = stage.Keys().WithoutPart(deltas[i].Slot.Key)
		}
	}
	marks := rowstest.MarksOf(stage, marked...)
	for i := 0; unlisted && i < len(marks); i++ {
		marks[i].Slots, marks[i].Any = nil, true
	}
	follow := rowstest.Following(held)
	err := join.NewReader(stage, rowstest.StoreOf(is, &moves), nil).Changes(rows.Past{Store: rowstest.StoreOf(was, &moves)}, marks, rows.Everything(), rows.Changes{
		Withdraw: func(r *rows.Row) error { told++; return follow.Withdraw(r) },
		Add:      func(r *rows.Row) error { told++; return follow.Add(r) },
		Settle:   func() error { return nil }, // the versions of a pair may come apart if both its records have changed
	})
	if err != nil {
		t.Fatal(err)
	}
	return told, moves
}

// anyRange returns a join with a range, and the same with its whole condition in `on`.
func anyRange(rng *rand.Rand) (sorted, scanned string) {
	oneOf := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	within := oneOf("from: B.x, to: B.y", "above: B.x, below: B.y", "from: B.x, below: B.y", "from: B.x", "above: B.x", "to: B.y", "below: B.y")
	condition := strings.NewReplacer("from:", "P.x >=", "above:", "P.x >", "to:", "P.x <=", "below:", "P.x <", ",", " &&").Replace(within)
	typ := oneOf(plan.JoinTypes...)
	sorted = fmt.Sprintf("type: %s, range: {of: P.x, %s%s}", typ, within, oneOf("", "", ", single: true"))
	scanned = fmt.Sprintf("type: %s, on: %s", typ, condition)
	if rng.IntN(3) == 0 {
		sorted, scanned = sorted+", on: l.v != r.v", scanned+" && l.v != r.v"
	}
	names := strings.NewReplacer(strings.Fields(oneOf("P l B r", "P r B l"))...)
	return names.Replace(sorted), names.Replace(scanned)
}

// mutate inserts, changes and deletes some rows. Many values are equal, or share a position.
func (f fedRows) mutate(rng *rand.Rand, times, kind int) {
	orNull := func(v crdt.Value) crdt.Value {
		if rng.IntN(12) == 0 {
			return crdt.Null()
		}
		return v
	}
	value := func() crdt.Value {
		n := rng.Int64N(24)
		return orNull([]crdt.Value{crdt.Int(n - 8), crdt.Float(float64(n) / 3), crdt.Int(1<<42 + n), crdt.Text(fmt.Sprintf("item-%02d", n))}[kind])
	}
	for range times {
		input, id := f[rng.IntN(2)], rng.IntN(20)
		switch r, known := input[id]; {
		case !known || rng.IntN(5) == 0:
			input[id] = fedRow{orNull(crdt.Int(rng.Int64N(2))), value(), value(), crdt.Int(rng.Int64N(3))}
		case rng.IntN(4) == 0:
			delete(input, id)
		default:
			*[]*crdt.Value{&r.x, &r.y, &r.v}[rng.IntN(3)] = value()
			input[id] = r
		}
	}
}

func TestARangeGivesTheRowsAndNamesOfItsConditionThroughAnyChange(t *testing.T) {
	for seed := range long.Rounds(uint64(120)) {
		rng := rand.New(rand.NewPCG(seed, 5))
		sorted, scanned := anyRange(rng)
		stage, plain := fedJoin(t, sorted), fedJoin(t, scanned)
		state, held := fedRows{{}, {}}, map[string]rowstest.Row{}
		for _, times := range []int{6, 6, 40, 1, 3, 30} {
			next := state.clone()
			next.mutate(rng, times, int(seed%4))
			state.change(t, stage, next, held, rng.IntN(4) == 0)
			want, read := rowstest.AllRows(t, plain, next.slots(plain)), rowstest.AllRows(t, stage, next.slots(stage))
			if !maps.Equal(held, want) || !maps.Equal(read, want) {
				t.Fatalf("seed %d, %s: changes give %d rows and a read %d, which are not the %d of the condition", seed, sorted, len(held), len(read), len(want))
			}
			state = next
		}
	}
}

func spanning(x, y int) fedRow {
	return fedRow{crdt.Int(1), crdt.Int(int64(x)), crdt.Int(int64(y)), crdt.Int(0)}
}

// ladder returns points that are 10 apart, and ranges around the first of them.
func ladder(points, ranges int) fedRows {
	f := fedRows{{}, {}}
	for id := range points {
		f[0][id] = spanning(10*id, 0)
	}
	for id := range ranges {
		f[1][id] = spanning(10*id-1, 10*id+1)
	}
	return f
}

func TestAChangeOfARangeJoinCostsTheRowsThatItChanges(t *testing.T) {
	const size, between, above = 3000, "range: {of: l.x, from: r.x, to: r.y}", "range: {of: l.x, above: r.x"
	for name, c := range map[string]struct {
		join      string
		ranges    int // besides one from 15,005 on without an end, whose id is -1
		input, id int
		row       fedRow
		rows      int
	}{
		"a new point":        {between, size, 0, size, spanning(20_001, 0), 2},
		"a new range":        {between, size, 1, size, spanning(19_995, 20_025), 3},
		"a wide range moves": {between, size, 1, -1, spanning(15_025, 1<<60), 2},
		"a full join":        {"type: full, " + between, size, 1, 700, spanning(7001, 7002), 3},
		"a single bound":     {above + ", single: true}", 0, 1, -1, spanning(14_985, 0), 2},
		"an anti join":       {"type: anti, " + above + "}", 0, 1, 0, spanning(14_985, 0), 2},
		"a covered bound":    {"type: semi, range: {of: l.x, below: r.x}", size, 1, size, spanning(20_000, 0), 0},
	} {
		stage, was := fedJoin(t, c.join), ladder(size, c.ranges)
		was[1][-1] = spanning(15_005, 1<<60)
		is := was.clone()
		is[c.input][c.id] = c.row
		if told, moves := was.change(t, stage, is, rowstest.AllRows(t, stage, was.slots(stage)), false); told != c.rows || moves > 250 {
			t.Errorf("%s: %d rows change in %d moves, want %d rows", name, told, moves, c.rows)
		}
	}
}

func TestMoreRecordsMoveThanAReaderHolds(t *testing.T) {
	stage, was := fedJoin(t, "type: left, range: {of: l.x, from: r.x, to: r.y}, on: l.y != r.y"), ladder(70, 70)
	is, large := was.clone(), crdt.Text(strings.Repeat("v", 128<<10))
	for id, r := range was[0] {
		r.y = large
		was[0][id], is[0][id] = r, spanning(10*id-id%3, 0)
	}
	held := rowstest.AllRows(t, stage, was.slots(stage))
	was.change(t, stage, is, held, false)
	if !maps.Equal(held, rowstest.AllRows(t, stage, is.slots(stage))) {
		t.Error("the changes give other rows than a read")
	}
}

func TestARowWhoseRangeFailsIsReportedAndHasNoPartner(t *testing.T) {
	stage, f := fedJoin(t, `type: full, range: {of: "div(1, l.x)", from: r.x}`), ladder(1, 1)
	if got := rowstest.AllRows(t, stage, f.slots(stage)); len(got) != 2 {
		t.Errorf("the rows are %v", got)
	}
	relay, reported := relay.New(stage.Plan, stage.Edges[0], 0, 1), ""
	relay.LeftOut = func(_ *rows.Row, why string) { reported = why }
	relay.Add(&rows.Row{Values: slices.Repeat([]crdt.Value{crdt.Int(0)}, 4)})
	if !strings.Contains(reported, "zero") {
		t.Errorf("it reports %q", reported)
	}
}
