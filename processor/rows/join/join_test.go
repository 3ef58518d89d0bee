package join_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

// joinOf returns the stage that joins the field v of two topics by k. rest has its join and window. Inputs have `unique`, unless
// they are named as bundled.
func joinOf(t testing.TB, rest string, bundled ...int) *plan.Stage {
	t.Helper()
	more := []any{rest, "unique: id", "unique: id", "r.v"}
	if strings.Contains(rest, "semi") || strings.Contains(rest, "anti") {
		more[3] = `"nullif(l.v, l.v)"`
	}
	for _, input := range bundled {
		more[1+input] = ""
	}
	if strings.Contains(rest, "lookup") {
		more[2] = "table: true, envelope: debezium"
	}
	j, err := job.LoadJob("join.yaml", fmt.Appendf(nil, `{name: j, retention: forever, %s, sources: [
		{as: l, topic: l, format: json, time: {field: ts, unit: ms}, key: [k], %s},
		{as: r, topic: r, format: json, time: {field: ts, unit: ms}, key: [k], %s}], select: {l: l.v, r: %s}}`, more...))
	if err != nil {
		t.Fatal(err)
	}
	return j.First()
}

// readerOf returns a reader of the slots that a horizon leaves, and the number of its cursors' moves.
func readerOf(stage *plan.Stage, origins [][]crdt.Delta, horizon int64) (*join.Reader, *int) {
	left, moves := make([][]crdt.Delta, len(origins)), new(int)
	for i, deltas := range origins {
		gone, _ := slices.BinarySearchFunc(deltas, crdt.Slot{Time: horizon + 1}, func(d crdt.Delta, s crdt.Slot) int { return crdt.CompareSlots(d.Slot, s) })
		left[i] = deltas[gone:]
	}
	return join.NewReader(stage, rowstest.StoreOf(left, moves), nil), moves
}

// naiveJoin tries every pair. A join's `on` must be joinOn.
func naiveJoin(stage *plan.Stage, arrivals []rowstest.Arrival) (out []rowstest.Row) {
	body := stage.Body.(*plan.Select)
	j, end, inputs := body.Join, body.Window.NextEnd, rowstest.Distinct(stage, arrivals)
	add := func(at, time int64, key, l, r crdt.Value) {
		if j.Kind == plan.InWindow {
			time = end(at) - 1
		}
		out = append(out, rowstest.RowOf(end(at), time, key, l, r))
	}
	matched := map[rowstest.Arrival]bool{}
	for _, l := range inputs[0] {
		partners := inputs[1]
		if j.Kind == plan.Lookup {
			partners = nil
			for _, r := range arrivals {
				if r.Input == 1 && r.Key == l.Key && r.Time <= l.Time && (partners == nil || r.Time >= partners[0].Time) {
					partners = []rowstest.Arrival{r}
				}
			}
		}
		for _, r := range partners {
			switch {
			case l.Key != r.Key || l.Key.IsNull() || j.On != nil && (l.V+r.V)%3 == 0:
			case j.Kind == plan.InWindow && end(l.Time) != end(r.Time):
			case j.Kind == plan.Interval && (r.Time-l.Time < j.Low || r.Time-l.Time > j.High):
			case j.Kind == plan.Lookup && r.Deleted:
			default:
				matched[l], matched[r] = true, true
				if !j.Type.Filters() {
					add(max(l.Time, r.Time), l.Time, l.Key, crdt.Int(l.V), crdt.Int(r.V))
				}
			}
		}
		if matched[l] == (j.Type == plan.Semi) && j.Type != plan.Inner {
			add(l.Time+max(j.High, 0), l.Time, l.Key, crdt.Int(l.V), crdt.Null())
		}
	}
	for _, r := range inputs[1] {
		if !matched[r] && j.Type == plan.Full {
			add(r.Time+max(-j.Low, 0), r.Time, r.Key, crdt.Null(), crdt.Int(r.V))
		}
	}
	return out
}

const joinOn = `on: "(l.v + r.v) % 3 != 0"`

// anyJoin returns the members of a random join.
func anyJoin(rng *rand.Rand) string {
	kind, on := []string{"inner", "left", "full", "semi", "anti"}[rng.IntN(5)], []string{"", joinOn}[rng.IntN(2)]
	switch rng.IntN(6) {
	case 0:
		return fmt.Sprintf("window: {tumbling: 2s}, join: {type: %s, %s}", kind, on)
	case 1:
		return fmt.Sprintf("window: {global: true}, join: {type: %s, %s}", kind, on)
	case 2:
		return fmt.Sprintf("join: {lookup: r, type: %s, %s}", strings.Replace(kind, "full", "left", 1), on)
	}
	low := (rng.IntN(17) - 10) * 250
	return fmt.Sprintf("join: {between: [%dms, %dms], every: %dms, type: %s, %s}", low, low+rng.IntN(13)*250, []int{50, 1000, 1700}[rng.IntN(3)], kind, on)
}

// anyArrivals returns records around 1970 whose times often lie on bounds, with repeats. Now and then one input has several pages of one key.
func anyArrivals(rng *rand.Rand) (arrivals []rowstest.Arrival) {
	long, _ := crdt.ParseDecimal("1.00000000000000001") // its key goes on where that of 1 ends
	keys := []crdt.Value{crdt.Int(1), long, crdt.Null(), crdt.Text(""), crdt.Text("a\x05")}
	n, hot := rng.IntN(80), rng.IntN(24)
	if hot < 2 {
		n += 1500
	}
	for i := range int64(n) {
		a := rowstest.Arrival{Input: rng.IntN(2), Key: keys[rng.IntN(len(keys))], Time: rng.Int64N(40)*250 - 3000 + rng.Int64N(4)/3*(rng.Int64N(3)-1), ID: i}
		switch {
		case i >= 80:
			a.Input, a.Key, a.Time = hot, keys[0], rng.Int64N(7)*250
		case i > 0 && rng.IntN(6) == 0:
			a = arrivals[rng.Int64N(i)]
		}
		a.Origin, a.V, a.Deleted, a.Large = rng.IntN(len(rowstest.Sources)), i, rng.IntN(5) == 0, rng.IntN(7) == 0
		arrivals = append(arrivals, a)
	}
	return arrivals
}

func TestJoinsGiveThePairsThatTryingAllOfThemFinds(t *testing.T) {
	for seed := range long.Rounds(uint64(400)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		members := anyJoin(rng)
		stage, arrivals := joinOf(t, members, [][]int{nil, {0}, {1}, {0, 1}}[seed%4]...), anyArrivals(rng)
		origins, span := rowstest.DeltasOf(stage, arrivals), rows.Everything()
		reader, _ := readerOf(stage, origins, crdt.MinTime)
		all := rowstest.Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(span, emit) })
		missing := map[rowstest.Row]int{}
		for _, row := range naiveJoin(stage, arrivals) {
			missing[row]++
		}
		for _, row := range all {
			missing[row]--
		}
		for row, n := range missing {
			if n != 0 {
				t.Fatalf("seed %d, %s: the row %v is missing %d times", seed, members, row, n)
			}
		}

		// A part of the windows has the same rows under the same names, also key by key, and without what the horizon has passed.
		span.Horizon, span.From = rng.Int64N(10_000)-4000, rng.Int64N(8000)-4000
		if rng.IntN(2) == 0 {
			span.To = span.From + rng.Int64N(5000)
		}
		reader, _ = readerOf(stage, origins, span.Horizon)
		key := crdt.Int(1).AppendKey(nil)
		one := rowstest.Collect(t, func(emit func(*rows.Row) error) error {
			return reader.RowsOf([][]byte{crdt.Int(-7).AppendKey(nil), key}, span, emit)
		})
		part := rowstest.Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(span, emit) })
		for name, row := range all {
			wanted := row.End > max(span.From, span.Horizon) && row.End <= span.To
			if (part[name] == row) != wanted || (one[name] == row) != (wanted && strings.HasPrefix(row.Text, "[1,")) {
				t.Fatalf("seed %d, %s, %+v: %v is %v in the span, and %v for one key", seed, members, span, row, part[name], one[name])
			}
			delete(part, name)
			delete(one, name)
		}
		if len(part)+len(one) > 0 {
			t.Fatalf("seed %d, %s, %+v: only the span has %v, and only one key %v", seed, members, span, part, one)
		}
	}
}

// tally is rowstest.Tally for a join's members.
func tally(t *testing.T, members string, span rows.Span, arrivals ...[]rowstest.Arrival) (byKey map[int64]int, leftOut []string, moves int) {
	t.Helper()
	return rowstest.Tally(t, joinOf(t, members), span, arrivals...)
}

func TestAHotKeyWithFewPairsIsReadAFewTimes(t *testing.T) {
	const n = 20_000
	for members, want := range map[string]int{
		"join: {type: full, between: [0s, 1ms], every: 1m}": 2*n - 1,
		"join: {type: full, between: [10s, 10s]}":           n + 10_000,
		"join: {lookup: r}":                                 n,
	} {
		got, leftOut, moves := tally(t, members, rows.Everything(), rowstest.Steady(0, 1, n, 0, 1), rowstest.Steady(1, 1, n, 0, 1))
		if got[1] != want || leftOut != nil || moves > 16*n {
			t.Errorf("%s: %d rows, not %d, after %d moves, and left out %q", members, got[1], want, moves, leftOut)
		}
	}
}

// Ten records in each millisecond fill several pages with the bundles of one time, and each record has its partners in all of them.
func TestTheBundlesOfAKeyThatIsHotOnBothSidesAreReadAFewTimes(t *testing.T) {
	var arrivals []rowstest.Arrival
	for i := range int64(30_000) {
		arrivals = append(arrivals, rowstest.Arrival{Input: int(i % 2), Origin: int(i % 3), Key: crdt.Int(1), Time: i / 20})
	}
	stage := joinOf(t, "join: {type: full, between: [0s, 0s]}", 0, 1)
	slots := len(slices.Concat(rowstest.DeltasOf(stage, arrivals)...))
	if got, leftOut, moves := rowstest.Tally(t, stage, rows.Everything(), arrivals); got[1] != 150_000 || leftOut != nil || moves > 50*slots {
		t.Errorf("%d rows after %d moves over %d slots, and left out %q", got[1], moves, slots, leftOut)
	}
}

func TestAnInnerJoinSkipsAHotKeyWithoutPartners(t *testing.T) {
	got, _, moves := tally(t, "window: {global: true}, join: {type: inner}", rows.Everything(),
		rowstest.Steady(0, 1, 20_000, 0, 1), rowstest.Steady(0, 2, 2, 0, 1), rowstest.Steady(1, 2, 3, 0, 1))
	if len(got) != 1 || got[2] != 6 || moves > 2000 {
		t.Errorf("rows by key %v after %d moves", got, moves)
	}
}

func TestAnIntervalJoinSkipsTheKeysThatHaveNothingInItsSlice(t *testing.T) {
	var others []rowstest.Arrival
	for key := range int64(5000) {
		others = append(others, rowstest.Steady(0, key, 2, key, 5000)...)
	}
	span := rows.Span{From: 15_000, To: 16_000, Horizon: crdt.MinTime}
	if got, _, moves := tally(t, "join: {between: [0s, 16s]}", span, others, rowstest.Steady(1, 2500, 1, 15_500, 1)); got[2500] != 2 || moves > 200 {
		t.Errorf("rows by key %v after %d moves", got, moves)
	}
}

// forwards is a Cursor that fails the test if it is sent back.
type forwards struct {
	rows.Cursor
	t    *testing.T
	last crdt.Slot
}

func (c *forwards) Slot() crdt.Slot {
	c.last = c.Cursor.Slot()
	return c.last
}

func (c *forwards) SeekGE(s crdt.Slot) bool {
	if c.last.Key != nil && crdt.CompareSlots(s, c.last) < 0 {
		c.t.Fatalf("a cursor goes back from %v to %v", c.last, s)
	}
	return c.Cursor.SeekGE(s)
}

func TestTheCursorsOfAnInnerJoinOnlyMoveForwards(t *testing.T) {
	var arrivals []rowstest.Arrival
	for key := range int64(20) {
		arrivals = slices.Concat(arrivals, rowstest.Steady(0, key, 20, key, 700), rowstest.Steady(1, key, 100, key, 130))
	}
	for _, members := range []string{"join: {between: [0s, 4s]}", "join: {between: [-3s, 0s]}", "window: {tumbling: 2s}, join: {type: inner}"} {
		stage := joinOf(t, members, 1)
		deltas, n := rowstest.DeltasOf(stage, arrivals)[0], 0
		reader := join.NewReader(stage, func() ([]rows.Cursor, error) {
			return []rows.Cursor{&forwards{Cursor: rows.NewSorted(deltas), t: t}}, nil
		}, nil)
		if err := reader.Rows(rows.Everything(), func(*rows.Row) error { n++; return nil }); err != nil || n == 0 {
			t.Errorf("%s: %d rows, %v", members, n, err)
		}
	}
}

func TestAPairWhoseExpressionFailsIsLeftOutAndNamed(t *testing.T) {
	rights := []rowstest.Arrival{{Input: 1, Key: crdt.Int(7), ID: 1, V: 1}, {Input: 1, Key: crdt.Int(7), ID: 2}}
	got, leftOut, _ := tally(t, `window: {tumbling: 1s}, join: {on: "1 / r.v > l.v"}`, rows.Everything(), rowstest.Steady(0, 7, 1, 0, 1), rights)
	if got[7] != 1 || len(leftOut) != 1 || !strings.HasPrefix(leftOut[0], "7 at 1000: join.on: ") {
		t.Errorf("rows by key %v, and left out %q", got, leftOut)
	}
}

func TestAnAntiJoinTellsOfAConditionThatFails(t *testing.T) {
	const members = `window: {tumbling: 1s}, join: {type: anti, on: "1 / r.v > l.v"}`
	got, leftOut, _ := tally(t, members, rows.Everything(), rowstest.Steady(0, 7, 1, 0, 1), rowstest.Steady(1, 7, 1, 0, 1))
	if got[7] != 1 || len(leftOut) != 1 {
		t.Errorf("rows by key %v, and left out %q", got, leftOut)
	}
}

func TestAJoinEndsWithTheErrorOfItsStoreOrOfEmit(t *testing.T) {
	stage, broken := joinOf(t, "join: {between: [0s, 5s]}"), errors.New("broken")
	reader := join.NewReader(stage, func() ([]rows.Cursor, error) { return nil, broken }, nil)
	if err := reader.Rows(rows.Everything(), nil); !errors.Is(err, broken) {
		t.Errorf("of the store: %v", err)
	}
	origins, calls := rowstest.DeltasOf(stage, slices.Concat(rowstest.Steady(0, 1, 3, 0, 1000), rowstest.Steady(1, 1, 3, 0, 1000))), 0
	reader, _ = readerOf(stage, origins, crdt.MinTime)
	if err := reader.Rows(rows.Everything(), func(*rows.Row) error { calls++; return broken }); err != broken || calls != 1 {
		t.Errorf("of emit: %v after %d calls", err, calls)
	}
	origins[0][2].Cell = origins[0][2].Cell[:4]
	reader, _ = readerOf(stage, origins, crdt.MinTime)
	if err := reader.Rows(rows.Everything(), func(*rows.Row) error { return nil }); err == nil {
		t.Error("a cell that is cut short gives no error")
	}
}
