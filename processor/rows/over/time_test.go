package over_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// overOf returns the stage that selects the frames a and b over the field v of a topic. Without `unique` its records are bundled.
func overOf(t testing.TB, over string, unique bool) *plan.Stage {
	t.Helper()
	j, err := job.LoadJob("over.yaml", fmt.Appendf(nil, `{name: j, retention: forever, %s, select: {a: a, b: b},
		sources: [{topic: l, format: json, time: {field: ts, unit: ms}, key: [k], %s}]}`, over, map[bool]string{true: "unique: id"}[unique]))
	if err != nil {
		t.Fatal(err)
	}
	return j.First()
}

func readerOfOver(stage *plan.Stage, origins [][]crdt.Delta) *over.Reader {
	return over.NewReader(stage, rowstest.StoreOf(origins, new(int)), nil)
}

// anyOver returns the members of a stage with two random frames. They take v % 7 of the records whose v is no multiple of 5.
func anyOver(rng *rand.Rand) string {
	byTime := rng.IntN(3) == 0
	frame := func() string {
		of := []string{"sum", "count", "min", "max", "first", "last", "distinct"}[rng.IntN(7)]
		kind, unit, to, length := "rows", "", rng.IntN(9)-5, rng.IntN(14)
		if byTime || rng.IntN(3) == 0 {
			kind, unit, to, length = "range", "ms", min(to+2, 0)*250, length*250
		}
		from := fmt.Sprint(to-length, unit)
		if rng.IntN(5) == 0 {
			from = "unbounded"
		}
		return fmt.Sprintf(`{of: %s(v %% 7), where: v %% 5 != 0, %s: [%s, %d%s]}`, of, kind, from, to, unit)
	}
	return fmt.Sprintf("%s over: {values: {a: %s, b: %s}, %s}", []string{"", "", "window: {global: true},"}[rng.IntN(3)], frame(), frame(),
		[]string{"", "order: v % 2", "micros: v % 3"}[rng.IntN(3)])
}

// anyReadings returns records that mostly come in order, with equal times and gaps. Each one's v is its place among them.
func anyReadings(rng *rand.Rand, n int) (arrivals []rowstest.Arrival) {
	now := int64(-9000)
	for i := range int64(n) {
		now += []int64{0, 0, 1, 249, 250, 250, 1000, 5000}[rng.IntN(8)]
		a := rowstest.Arrival{Key: []crdt.Value{crdt.Int(1), crdt.Int(1), crdt.Null()}[rng.IntN(3)], Origin: rng.IntN(3), Time: now, ID: i, V: i, Large: rng.IntN(7) == 0}
		if rng.IntN(8) == 0 {
			a.Time = arrivalTime(arrivals, rng, now)
		}
		arrivals = append(arrivals, a)
	}
	return arrivals
}

// arrivalTime returns the time of a late record.
func arrivalTime(earlier []rowstest.Arrival, rng *rand.Rand, now int64) int64 {
	if len(earlier) == 0 {
		return now
	}
	return earlier[rng.IntN(len(earlier))].Time - 250*rng.Int64N(2)
}

// naiveOver looks at all records for each frame of anyOver.
func naiveOver(stage *plan.Stage, arrivals []rowstest.Arrival) map[rowstest.Row]int {
	over, out := stage.Over(), map[rowstest.Row]int{}
	micros := func(a rowstest.Arrival) int64 {
		if over.Micros == nil {
			return 1000 * a.Time
		}
		return 1000*a.Time + a.V%3
	}
	compare := func(a, b rowstest.Arrival) int {
		if over.Order != nil && a.Time == b.Time {
			return int(a.V%2 - b.V%2)
		}
		return cmp.Compare(micros(a), micros(b))
	}
	for _, key := range []crdt.Value{crdt.Int(1), crdt.Null()} {
		all := lists.Filter(arrivals, func(a rowstest.Arrival) bool { return a.Key == key })
		slices.SortStableFunc(all, compare)
		for i, own := range all {
			results := lists.Map(over.Frames, func(f plan.Frame) crdt.Value {
				var values []int64
				for j, other := range all {
					away := 1000 * int64(j-i)
					if f.ByTime {
						away = micros(other) - micros(own)
					}
					if (f.From == plan.Unbounded || away >= 1000*f.From) && away <= 1000*f.To && other.V%5 != 0 && (!f.ByTime || compare(other, own) <= 0) {
						values = append(values, other.V%7)
					}
				}
				return naiveAggregate(f.Op.String(), values)
			})
			out[rowstest.RowOf(stage.Cells().Window.NextEnd(own.Time), own.Time, key, results[0], results[1])]++
		}
	}
	return out
}

func naiveAggregate(name string, values []int64) crdt.Value {
	results := map[string]int64{"count": int64(len(values)), "distinct": int64(len(slices.Compact(slices.Sorted(slices.Values(values)))))}
	if len(values) > 0 {
		maps.Copy(results, map[string]int64{"min": slices.Min(values), "max": slices.Max(values), "first": values[0], "last": values[len(values)-1]})
	}
	for _, v := range values {
		results["sum"] += v
	}
	if n, ok := results[name]; ok {
		return crdt.Int(n)
	}
	return crdt.Null()
}

func TestFramesHaveTheRecordsThatLookingAtAllOfThemFinds(t *testing.T) {
	for seed := range long.Rounds(uint64(120)) {
		rng := rand.New(rand.NewPCG(seed, 2))
		members := anyOver(rng)
		stage, arrivals := overOf(t, members, seed%2 == 0), anyReadings(rng, 80)
		if seed < 2 { // several pages of one bundle time
			arrivals = anyReadings(rng, 1800)
			for i := range arrivals {
				arrivals[i].Time = rng.Int64N(1100)
			}
		}
		got := map[rowstest.Row]int{}
		for _, row := range rowstest.AllRows(t, stage, rowstest.DeltasOf(stage, arrivals)) {
			got[row]++
		}
		if want := naiveOver(stage, arrivals); !maps.Equal(got, want) {
			t.Fatalf("seed %d, %s:\n got %v\nwant %v", seed, members, got, want)
		}
	}
}

func TestChangesTakeTheRowsOfFramesFromStateToState(t *testing.T) {
	for seed := range long.Rounds(uint64(60)) {
		rng := rand.New(rand.NewPCG(seed, 3))
		members, unique := anyOver(rng), seed%2 == 0
		stage, arrivals := overOf(t, members, unique), anyReadings(rng, 160)
		held, was := map[string]rowstest.Row{}, rowstest.DeltasOf(stage, nil)
		for had, has := 0, 110; has < len(arrivals); had, has = has, has+1+rng.IntN(15) {
			if unique { // as fed rows do, one changes and one moves
				arrivals[has-1-rng.IntN(50)].V++
				arrivals[has-1-rng.IntN(50)].Time += 3000
			}
			is := rowstest.DeltasOf(stage, arrivals[:has])
			marks := rowstest.MarksOf(stage, was, is)
			marks[0].Any = rng.IntN(9) == 0
			reader := readerOfOver(stage, is)
			if !unique { // the store is ahead
				reader = readerOfOver(stage, rowstest.DeltasOf(stage, arrivals))
				reader.UpTo(rowstest.PrefixOf(has))
			}
			past := rows.Past{Prefix: rowstest.PrefixOf(had), Store: rowstest.StoreOf(was, new(int))}
			if err := reader.Changes(past, marks, rows.Everything(), rowstest.Following(held)); err != nil || !maps.Equal(held, rowstest.AllRows(t, stage, is)) {
				t.Fatalf("seed %d, %s: after %d records the rows differ: %v", seed, members, has, err)
			}
			was = is
		}
	}
}

func TestARecordCostsNeitherItsFramesNorItsKey(t *testing.T) {
	const size, step = 6000, 2000
	for _, c := range []struct {
		frames          string
		late            int64 // in records
		corrects, moves int
	}{
		{"a: lag(v), b: {of: sum(v), rows: [-2, 0]}", 0, 0, 100},
		{"a: lead(v), b: {of: sum(v), range: [-10s, 0s]}", 0, 1, 100},
		{"a: lag(v), b: {of: sum(v), rows: [-2, 0]}", size - 100, 2, 2200}, // a page in each state
		{"a: 'lead(v, 3000)', b: sum(v)", 0, 1, 20},
		{"a: 'lead(v, 3000)', b: 'lead(v, 9000)'", 5, 2, 40},
		{"a: count(), b: sum(v)", 0, 0, 100},
		{"a: count(), b: sum(v)", 100, 100, 500},
		{"a: distinct(v), b: {of: max(v), rows: [-3000, 0]}", 0, 0, 20},
		{"a: lag(v), b: {of: sum(v), rows: [-3000, 0]}", 5, 5, 40},
		{"a: {of: max(v), range: [-1h, 0s]}, b: {of: sum(v), range: [-1h, 0s]}", 0, 0, 20},
		{"a: {of: max(v), range: [-1h, 0s]}, b: {of: sum(v), range: [-1h, 0s]}", 5, 5, 40},
	} {
		stage, arrivals := overOf(t, "over: {values: {"+c.frames+"}}", false), rowstest.Steady(0, 1, size, 0, step)
		was, frames := rowstest.DeltasOf(stage, arrivals), over.NewFrameCache(stage, 0, nil)
		var withdrawn, moves int
		change := func(had int, is [][]crdt.Delta, marks []rows.ChangeMark) {
			withdrawn, moves = 0, 0
			to := rows.Changes{Withdraw: func(*rows.Row) error { withdrawn++; return nil }, Add: func(*rows.Row) error { return nil }, Settle: func() error { return nil }}
			reader := over.NewReader(stage, rowstest.StoreOf(is, &moves), nil)
			reader.CacheFrames(frames, uint64(had))
			if err := reader.Changes(rows.Past{Prefix: rowstest.PrefixOf(had)}, marks, rows.Everything(), to); err != nil {
				t.Fatal(err)
			}
		}
		more := rowstest.Arrival{Key: crdt.Int(1), Origin: 1, Time: (size-c.late)*step - 1, V: 9}
		marks := rowstest.MarksOf(stage, rowstest.DeltasOf(stage, []rowstest.Arrival{more}))
		marks[0].Last = marks[0].End
		change(0, was, []rows.ChangeMark{{End: marks[0].End, Last: marks[0].End, Key: marks[0].Key, Any: true}})
		frames.Note(size, rowstest.DeltasOf(stage, []rowstest.Arrival{more})[more.Origin])
		change(size, rowstest.DeltasOf(stage, append(arrivals, more)), marks)
		if withdrawn != c.corrects || moves > c.moves {
			t.Errorf("%+v: it corrects %d rows after %d moves", c, withdrawn, moves)
		}
	}
}

func TestARecordWhoseArgumentFailsIsLeftOutAndNamed(t *testing.T) {
	arrivals := rowstest.Steady(0, 7, 2, 0, 1)
	arrivals[1].V = 1
	got, leftOut, _ := rowstest.Tally(t, overOf(t, "over: {values: {a: sum(1 / v), b: lag(v)}}", false), rows.Everything(), arrivals)
	if got[7] != 1 || len(leftOut) != 1 || !strings.Contains(leftOut[0], "over.values.a") {
		t.Errorf("rows by key %v, and left out %q", got, leftOut)
	}
}
