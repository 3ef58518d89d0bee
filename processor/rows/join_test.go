package rows_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// joinOf returns the stage that joins the field v of two topics by k. rest has its join and window. Inputs have `unique`, unless
// they are named as bundled.
func joinOf(t testing.TB, rest string, bundled ...int) *plan.Stage {
	t.Helper()
	return joinAt(t, format.Newest, rest, bundled...)
}

// joinAt is joinOf with the versions of a format.
func joinAt(t testing.TB, inForce uint32, rest string, bundled ...int) *plan.Stage {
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
	j, err := job.ParsePinned("join.yaml", fmt.Appendf(nil, `{name: j, retention: forever, %s, sources: [
		{as: l, topic: l, format: json, time: {field: ts, unit: ms}, key: [k], %s},
		{as: r, topic: r, format: json, time: {field: ts, unit: ms}, key: [k], %s}], select: {l: l.v, r: %s}}`, more...), job.BuiltinsAt(inForce))
	if err != nil {
		t.Fatal(err)
	}
	return j.First().Stage()
}

// arrival is a record of a join, or a version of its table. The arrivals of a test are in the order of their offsets.
type arrival struct {
	input, origin  int
	key            crdt.Value
	time, id, v    int64
	deleted, large bool // a large one is in no bundle
}

var joinSources = []crdt.Source{{Region: "a", Topic: "t"}, {Region: "b", Topic: "t"}, {Region: "c", Topic: "t"}}

// deltasOf returns the slots of each origin, in order.
func deltasOf(stage *plan.Stage, arrivals []arrival) [][]crdt.Delta {
	origins, window := make([][]crdt.Delta, len(joinSources)), stage.Cells().Window
	for offset, a := range arrivals {
		slot := crdt.Slot{Key: a.key.AppendKey(nil)}
		cell := record.Cell{Copies: 1, Values: crdt.AppendValues(nil, crdt.Int(a.v)), Time: a.time, Offset: 3 * int64(offset),
			Source: crdt.AppendSource(nil, joinSources[a.origin])}
		if len(stage.Body.(*plan.Select).Kept[a.input]) == 0 {
			cell.Values = crdt.AppendValues(nil)
		}
		source := joinSources[a.origin]
		source.Input = uint16(a.input)
		at := crdt.Order{Time: a.time, Source: &source, Offset: 3 * int64(offset)}
		slot.Time, _, _ = window.Place(a.time, crdt.MinTime, 0)
		var encoded []byte
		switch {
		case stage.Inputs[a.input].Table:
			slot.Time, slot.Key, cell = rows.VersionsTime, rows.AppendVersionKey(slot.Key, a.time), rows.VersionCell(a.time, cell.Offset, a.deleted, cell.Values)
		case !stage.Bundles(a.input):
			slot.Key = record.AppendName(slot.Key, record.AppendHash(record.AppendHead(nil, a.input, a.time), crdt.Int(a.id).AppendKey(nil)))
		case a.large:
			slot.Key = record.AppendName(slot.Key, record.AppendPlace(record.AppendHead(nil, a.input, a.time), &source, at.Offset))
		default:
			member, _ := record.AppendMember(nil, at, cell.Values)
			bundle := crdt.NewCell(record.JoinSchema())
			bundle.Add(record.BundleColumn, member, at)
			slot.Key, encoded = record.AppendName(slot.Key, record.AppendBundle(nil, at, 0)), bundle.AppendTo(nil)
		}
		if encoded == nil {
			encoded = cell.AppendTo(nil, record.JoinSchema())
		}
		origins[a.origin] = append(origins[a.origin], crdt.Delta{Slot: slot, Cell: encoded})
	}
	for i, deltas := range origins {
		slices.SortFunc(deltas, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
		origins[i] = deltas[:0]
		for _, d := range deltas {
			if n := len(origins[i]) - 1; n >= 0 && crdt.CompareSlots(origins[i][n].Slot, d.Slot) == 0 {
				origins[i][n].Cell, _ = crdt.MergeCells(nil, origins[i][n].Cell, d.Cell)
			} else {
				origins[i] = append(origins[i], d)
			}
		}
	}
	return origins
}

// counted is a Cursor that counts its moves.
type counted struct {
	rows.Cursor
	moves *int
}

func (c counted) Next() bool              { *c.moves++; return c.Cursor.Next() }
func (c counted) SeekGE(s crdt.Slot) bool { *c.moves++; return c.Cursor.SeekGE(s) }

// readerOf returns a reader of the slots that a horizon leaves, and the number of its cursors' moves.
func readerOf(stage *plan.Stage, origins [][]crdt.Delta, horizon int64) (*rows.JoinReader, *int) {
	moves := new(int)
	store := func() (cursors []rows.Cursor, _ error) {
		for _, deltas := range origins {
			gone, _ := slices.BinarySearchFunc(deltas, crdt.Slot{Time: horizon + 1}, func(d crdt.Delta, s crdt.Slot) int { return crdt.CompareSlots(d.Slot, s) })
			cursors = append(cursors, counted{rows.NewSorted(deltas[gone:]), moves})
		}
		return cursors, nil
	}
	return rows.NewJoinReader(stage, store, nil), moves
}

// joinRow is what the oracle knows of a row.
type joinRow struct {
	end, time int64
	text      string // its key and values
}

func joinRowOf(end, time int64, values ...crdt.Value) joinRow {
	return joinRow{end, time, string(crdt.ListOf(values...).AppendJSON(nil))}
}

// distinct returns the records of each input without their repeats: of those, the first origin's first one counts.
func distinct(stage *plan.Stage, arrivals []arrival) (inputs [2][]arrival) {
	arrivals = slices.Clone(arrivals)
	slices.SortStableFunc(arrivals, func(a, b arrival) int { return a.origin - b.origin })
	seen := map[arrival]bool{}
	for _, a := range arrivals {
		if name := (arrival{input: a.input, key: a.key, time: a.time, id: a.id}); !seen[name] || stage.Bundles(a.input) {
			seen[name], inputs[a.input] = true, append(inputs[a.input], a)
		}
	}
	return inputs
}

// naiveJoin tries every pair. A join's `on` must be joinOn.
func naiveJoin(stage *plan.Stage, arrivals []arrival) (out []joinRow) {
	body := stage.Body.(*plan.Select)
	j, end, inputs := body.Join, body.Window.NextEnd, distinct(stage, arrivals)
	add := func(at, time int64, key, l, r crdt.Value) {
		if j.Kind == plan.InWindow {
			time = end(at) - 1
		}
		out = append(out, joinRowOf(end(at), time, key, l, r))
	}
	matched := map[arrival]bool{}
	for _, l := range inputs[0] {
		partners := inputs[1]
		if j.Kind == plan.Lookup {
			partners = nil
			for _, r := range arrivals {
				if r.input == 1 && r.key == l.key && r.time <= l.time && (partners == nil || r.time >= partners[0].time) {
					partners = []arrival{r}
				}
			}
		}
		for _, r := range partners {
			switch {
			case l.key != r.key || l.key.IsNull() || j.On != nil && (l.v+r.v)%3 == 0:
			case j.Kind == plan.InWindow && end(l.time) != end(r.time):
			case j.Kind == plan.Interval && (r.time-l.time < j.Low || r.time-l.time > j.High):
			case j.Kind == plan.Lookup && r.deleted:
			default:
				matched[l], matched[r] = true, true
				if !j.Type.Filters() {
					add(max(l.time, r.time), l.time, l.key, crdt.Int(l.v), crdt.Int(r.v))
				}
			}
		}
		if matched[l] == (j.Type == plan.Semi) && j.Type != plan.Inner {
			add(l.time+max(j.High, 0), l.time, l.key, crdt.Int(l.v), crdt.Null())
		}
	}
	for _, r := range inputs[1] {
		if !matched[r] && j.Type == plan.Full {
			add(r.time+max(-j.Low, 0), r.time, r.key, crdt.Null(), crdt.Int(r.v))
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
func anyArrivals(rng *rand.Rand) (arrivals []arrival) {
	long, _ := crdt.ParseDecimal("1.00000000000000001") // its key goes on where that of 1 ends
	keys := []crdt.Value{crdt.Int(1), long, crdt.Null(), crdt.Text(""), crdt.Text("a\x05")}
	n, hot := rng.IntN(80), rng.IntN(24)
	if hot < 2 {
		n += 1500
	}
	for i := range int64(n) {
		a := arrival{input: rng.IntN(2), key: keys[rng.IntN(len(keys))], time: rng.Int64N(40)*250 - 3000 + rng.Int64N(4)/3*(rng.Int64N(3)-1), id: i}
		switch {
		case i >= 80:
			a.input, a.key, a.time = hot, keys[0], rng.Int64N(7)*250
		case i > 0 && rng.IntN(6) == 0:
			a = arrivals[rng.Int64N(i)]
		}
		a.origin, a.v, a.deleted, a.large = rng.IntN(len(joinSources)), i, rng.IntN(5) == 0, rng.IntN(7) == 0
		arrivals = append(arrivals, a)
	}
	return arrivals
}

// joinRows returns the rows that read gives, by their window and key. No two have the same.
func joinRows(t *testing.T, read func(emit func(*rows.Row) error) error) map[string]joinRow {
	t.Helper()
	got, last := map[string]joinRow{}, crdt.MinTime
	err := read(func(r *rows.Row) error {
		name := fmt.Sprintf("%d %q", r.End, r.Key)
		if _, twice := got[name]; twice || r.End < last || !bytes.Equal(r.Key, r.KeyValues[1].AppendKey(r.KeyValues[0].AppendKey(nil))) {
			t.Fatalf("the row %s with the key %v comes twice, or after the window that ends at %d", name, r.KeyValues, last)
		}
		got[name], last = joinRowOf(r.End, r.Time, r.KeyValues[0], r.Values[0], r.Values[1]), r.End
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestJoinsGiveThePairsThatTryingAllOfThemFinds(t *testing.T) {
	for seed := range uint64(400) {
		rng := rand.New(rand.NewPCG(seed, 0))
		members := anyJoin(rng)
		stage, arrivals := joinOf(t, members, [][]int{nil, {0}, {1}, {0, 1}}[seed%4]...), anyArrivals(rng)
		origins, span := deltasOf(stage, arrivals), rows.Everything()
		reader, _ := readerOf(stage, origins, crdt.MinTime)
		all := joinRows(t, func(emit func(*rows.Row) error) error { return reader.Rows(span, emit) })
		missing := map[joinRow]int{}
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
		one := joinRows(t, func(emit func(*rows.Row) error) error {
			return reader.RowsOf([][]byte{crdt.Int(-7).AppendKey(nil), key}, span, emit)
		})
		part := joinRows(t, func(emit func(*rows.Row) error) error { return reader.Rows(span, emit) })
		for name, row := range all {
			wanted := row.end > max(span.From, span.Horizon) && row.end <= span.To
			if (part[name] == row) != wanted || (one[name] == row) != (wanted && strings.HasPrefix(row.text, "[1,")) {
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

// steady returns n records of one input and key, at from and then every step ms.
func steady(input int, key int64, n int, from, step int64) (arrivals []arrival) {
	for i := range int64(n) {
		arrivals = append(arrivals, arrival{input: input, key: crdt.Int(key), time: from + i*step, id: i})
	}
	return arrivals
}

// tally returns how many rows a span has of each key, which rows are left out, and how often cursors have moved.
func tally(t *testing.T, members string, span rows.Span, arrivals ...[]arrival) (byKey map[int64]int, leftOut []string, moves int) {
	t.Helper()
	return tallyOf(t, joinOf(t, members), span, arrivals...)
}

func tallyOf(t *testing.T, stage *plan.Stage, span rows.Span, arrivals ...[]arrival) (byKey map[int64]int, leftOut []string, moves int) {
	t.Helper()
	byKey = map[int64]int{}
	reader := anyReader(stage, storeOf(deltasOf(stage, slices.Concat(arrivals...)), &moves))
	span.LeftOut = func(key []byte, end int64, why error) {
		k, _, _ := crdt.CutKey(key)
		leftOut = append(leftOut, fmt.Sprintf("%d at %d: %v", k.Int(), end, why))
	}
	if err := reader.Rows(span, func(r *rows.Row) error { byKey[r.KeyValues[0].Int()]++; return nil }); err != nil {
		t.Fatal(err)
	}
	return byKey, leftOut, moves
}

func TestAHotKeyWithFewPairsIsReadAFewTimes(t *testing.T) {
	const n = 20_000
	for members, want := range map[string]int{
		"join: {type: full, between: [0s, 1ms], every: 1m}": 2*n - 1,
		"join: {type: full, between: [10s, 10s]}":           n + 10_000,
		"join: {lookup: r}":                                 n,
	} {
		got, leftOut, moves := tally(t, members, rows.Everything(), steady(0, 1, n, 0, 1), steady(1, 1, n, 0, 1))
		if got[1] != want || leftOut != nil || moves > 16*n {
			t.Errorf("%s: %d rows, not %d, after %d moves, and left out %q", members, got[1], want, moves, leftOut)
		}
	}
}

// Ten records in each millisecond fill several pages with the bundles of one time, and each record has its partners in all of them.
func TestTheBundlesOfAKeyThatIsHotOnBothSidesAreReadAFewTimes(t *testing.T) {
	var arrivals []arrival
	for i := range int64(30_000) {
		arrivals = append(arrivals, arrival{input: int(i % 2), origin: int(i % 3), key: crdt.Int(1), time: i / 20})
	}
	stage := joinOf(t, "join: {type: full, between: [0s, 0s]}", 0, 1)
	slots := len(slices.Concat(deltasOf(stage, arrivals)...))
	if got, leftOut, moves := tallyOf(t, stage, rows.Everything(), arrivals); got[1] != 150_000 || leftOut != nil || moves > 50*slots {
		t.Errorf("%d rows after %d moves over %d slots, and left out %q", got[1], moves, slots, leftOut)
	}
}

func TestAnInnerJoinSkipsAHotKeyWithoutPartners(t *testing.T) {
	got, _, moves := tally(t, "window: {global: true}, join: {type: inner}", rows.Everything(),
		steady(0, 1, 20_000, 0, 1), steady(0, 2, 2, 0, 1), steady(1, 2, 3, 0, 1))
	if len(got) != 1 || got[2] != 6 || moves > 2000 {
		t.Errorf("rows by key %v after %d moves", got, moves)
	}
}

func TestAnIntervalJoinSkipsTheKeysThatHaveNothingInItsSlice(t *testing.T) {
	var others []arrival
	for key := range int64(5000) {
		others = append(others, steady(0, key, 2, key, 5000)...)
	}
	span := rows.Span{From: 15_000, To: 16_000, Horizon: crdt.MinTime}
	if got, _, moves := tally(t, "join: {between: [0s, 16s]}", span, others, steady(1, 2500, 1, 15_500, 1)); got[2500] != 2 || moves > 200 {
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
	var arrivals []arrival
	for key := range int64(20) {
		arrivals = slices.Concat(arrivals, steady(0, key, 20, key, 700), steady(1, key, 100, key, 130))
	}
	for _, members := range []string{"join: {between: [0s, 4s]}", "join: {between: [-3s, 0s]}", "window: {tumbling: 2s}, join: {type: inner}"} {
		stage := joinOf(t, members, 1)
		deltas, n := deltasOf(stage, arrivals)[0], 0
		reader := rows.NewJoinReader(stage, func() ([]rows.Cursor, error) {
			return []rows.Cursor{&forwards{Cursor: rows.NewSorted(deltas), t: t}}, nil
		}, nil)
		if err := reader.Rows(rows.Everything(), func(*rows.Row) error { n++; return nil }); err != nil || n == 0 {
			t.Errorf("%s: %d rows, %v", members, n, err)
		}
	}
}

func TestAPairWhoseExpressionFailsIsLeftOutAndNamed(t *testing.T) {
	rights := []arrival{{input: 1, key: crdt.Int(7), id: 1, v: 1}, {input: 1, key: crdt.Int(7), id: 2}}
	got, leftOut, _ := tally(t, `window: {tumbling: 1s}, join: {on: "1 / r.v > l.v"}`, rows.Everything(), steady(0, 7, 1, 0, 1), rights)
	if got[7] != 1 || len(leftOut) != 1 || !strings.HasPrefix(leftOut[0], "7 at 1000: join.on: ") {
		t.Errorf("rows by key %v, and left out %q", got, leftOut)
	}
}

func TestAnAntiJoinTellsOfAConditionThatFails(t *testing.T) {
	const members = `window: {tumbling: 1s}, join: {type: anti, on: "1 / r.v > l.v"}`
	got, leftOut, _ := tally(t, members, rows.Everything(), steady(0, 7, 1, 0, 1), steady(1, 7, 1, 0, 1))
	if got[7] != 1 || len(leftOut) != 1 {
		t.Errorf("rows by key %v, and left out %q", got, leftOut)
	}
}

func TestAJoinEndsWithTheErrorOfItsStoreOrOfEmit(t *testing.T) {
	stage, broken := joinOf(t, "join: {between: [0s, 5s]}"), errors.New("broken")
	reader := rows.NewJoinReader(stage, func() ([]rows.Cursor, error) { return nil, broken }, nil)
	if err := reader.Rows(rows.Everything(), nil); !errors.Is(err, broken) {
		t.Errorf("of the store: %v", err)
	}
	origins, calls := deltasOf(stage, slices.Concat(steady(0, 1, 3, 0, 1000), steady(1, 1, 3, 0, 1000))), 0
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
