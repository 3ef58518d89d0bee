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
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// patternOf returns a stage with a pattern over the field v. Its rows have two values, which the members may define.
func patternOf(t testing.TB, members, selected string, unique bool) *plan.Stage {
	t.Helper()
	j, err := job.LoadJob("over.yaml", fmt.Appendf(nil, `{name: j, retention: forever, over: {%s}, select: {%s},
		sources: [{topic: l, format: json, time: {field: ts, unit: ms}, key: [k], %s}]}`, members, selected, map[bool]string{true: "unique: id"}[unique]))
	if err != nil {
		t.Fatal(members, err)
	}
	return j.First()
}

// try is a match so far: the variable of each record from its first one on.
type try struct {
	records   []rowstest.Arrival // of the key, in order
	first     int
	variables []string
}

// of returns the v of a variable's records.
func (t try) of(variable string) (values []int64) {
	for i, own := range t.variables {
		if own == variable {
			values = append(values, t.records[t.first+i].V)
		}
	}
	return values
}

func (t try) last() int { return t.first + len(t.variables) - 1 }

func (t try) v() int64 { return t.records[t.last()].V }

func (t try) sum(variable string) (sum int64) {
	for _, v := range t.of(variable) {
		sum += v
	}
	return sum
}

// patternValues are the values that the conditions below and the rows read.
const patternValues = `values: {start: first(v), before: {of: last(v), back: 1}, lastp: {of: last(v), variable: p}, earlierp: {of: last(v), variable: p, offset: 1},
	secondp: {of: first(v), variable: p, offset: 1}, sump: {of: sum(v), variable: p}, ps: {of: count(), variable: p}}`

// condition is one in a job file, and in Go.
type condition struct {
	text  string
	holds func(try) bool
}

var conditions = []condition{
	{"true", func(try) bool { return true }},
	{"v % 2 == 0", func(t try) bool { return t.v()%2 == 0 }},
	{"v % 5 != 0", func(t try) bool { return t.v()%5 != 0 }},
	{"v % 3 != 1", func(t try) bool { return t.v()%3 != 1 }},
	{"v % 4 == 1", func(t try) bool { return t.v()%4 == 1 }},
	{"v % 7 > (lastp ?? 0) % 7", func(t try) bool { p := append([]int64{0}, t.of("p")...); return t.v()%7 > p[len(p)-1]%7 }},
	{"v % 7 >= (earlierp ?? 0) % 7", func(t try) bool { p := append([]int64{0, 0}, t.of("p")...); return t.v()%7 >= p[len(p)-2]%7 }},
	{"(sump ?? 0) % 4 != 3", func(t try) bool { return t.sum("p")%4 != 3 }},
	{"(v + start) % 3 != 2", func(t try) bool { return (t.v()+t.records[t.first].V)%3 != 2 }},
	{"v % 5 >= (before ?? 0) % 5", func(t try) bool { return t.last() == 0 || t.v()%5 >= t.records[t.last()-1].V%5 }},
}

// anyClause is a random MATCH_RECOGNIZE.
type anyClause struct {
	tree       *pattern.Node
	conditions map[string]condition
	skip       string
	within     int64 // in ms; 0 without
	inclusive  bool
	shortest   bool
	lookback   int64 // 0 without
}

func anyTree(rng *rand.Rand, depth int) string {
	var terms []string
	for range 1 + rng.IntN(3-depth) {
		term := string("pqr"[rng.IntN(3)])
		if depth == 0 && rng.IntN(6) == 0 {
			term = "(" + anyTree(rng, 1) + []string{" | ", " "}[rng.IntN(2)] + anyTree(rng, 1) + ")"
		}
		if rng.IntN(2) == 0 {
			term += []string{"*", "+", "?", "{2}", "{2,}", "{1,3}"}[rng.IntN(6)] + []string{"", "", "?", "+"}[rng.IntN(4)]
		}
		terms = append(terms, term)
	}
	return strings.Join(terms, " ")
}

func newClause(rng *rand.Rand) (c anyClause) {
	for {
		c.tree, _ = pattern.Parse(anyTree(rng, 0))
		if _, err := pattern.Compile(c.tree); err == nil && slices.Contains(c.tree.Variables(), "p") {
			break
		}
	}
	variables, usable := c.tree.Variables(), conditions[:[]int{5, 9, 10}[rng.IntN(3)]]
	c.conditions = map[string]condition{}
	for _, name := range variables {
		c.conditions[name] = usable[rng.IntN(len(usable))]
	}
	c.skip = []string{"past last row", "past last row", "to next row", "to first " + variables[len(variables)-1], "to last p"}[rng.IntN(5)]
	c.within, c.shortest = []int64{0, 500, 1250, 6000}[rng.IntN(4)], rng.IntN(4) == 0
	c.inclusive = c.within > 0 && rng.IntN(2) == 0
	if c.within > 0 && len(usable) < len(conditions) && rng.IntN(3) > 0 {
		c.lookback = 400_000
	}
	return c
}

func (c anyClause) String() string {
	define := lists.Map(c.tree.Variables(), func(name string) string { return fmt.Sprintf("%s: %q", name, c.conditions[name].text) })
	text := fmt.Sprintf("pattern: %q, skip: %s, define: {%s}, ", c.tree, c.skip, strings.Join(define, ", "))
	if c.within > 0 {
		text += fmt.Sprintf("within: %dms, ", c.within)
	}
	if c.inclusive {
		text += "inclusive: true, "
	}
	if c.shortest {
		text += "shortest: true, "
	}
	if c.lookback == 0 {
		return text + patternValues
	}
	return text + fmt.Sprintf("lookback: %dms, every: 3s, ", c.lookback) + strings.Replace(patternValues, "before: {of: last(v), back: 1},", "", 1)
}

func (c anyClause) stage(t testing.TB, unique bool) *plan.Stage {
	return patternOf(t, c.String(), `a: "start * 1000 + v", b: "(((sump ?? 0) * 1000 + ps) * 1000 + (secondp ?? 0)) * 1000 + (earlierp ?? 0)"`, unique)
}

// extend returns a try with one more record of a variable, and whether there is such a one.
func (c anyClause) extend(t try, variable string) (_ try, ok bool) {
	if t.last()+1 == len(t.records) {
		return t, false
	}
	t.variables = append(slices.Clip(t.variables), variable)
	lasts := t.records[t.last()].Time - t.records[t.first].Time
	return t, (c.within == 0 || lasts < c.within || c.inclusive && lasts == c.within) && c.conditions[variable].holds(t)
}

// backtrack calls then with each way in which a node that was repeated so often can go on, the preferred one first, until that returns true.
func (c anyClause) backtrack(n *pattern.Node, repeated int, t try, then func(try) bool) bool {
	again := func() bool {
		next := func(t try) bool { return c.backtrack(n, repeated+1, t, then) }
		switch {
		case repeated == n.Max:
			return false
		case n.Variable != "":
			longer, ok := c.extend(t, n.Variable)
			return ok && next(longer)
		case n.Choice:
			return slices.ContainsFunc(n.Parts, func(part *pattern.Node) bool { return c.backtrack(part, 0, t, next) })
		}
		for _, part := range slices.Backward(n.Parts) {
			rest := next
			next = func(t try) bool { return c.backtrack(part, 0, t, rest) }
		}
		return next(t)
	}
	stop := func() bool {
		if n.Greed == pattern.Possessive {
			if _, more := c.extend(t, n.Variable); more {
				return false
			}
		}
		return repeated >= n.Min && then(t)
	}
	if n.Greed == pattern.Reluctant {
		return stop() || again()
	}
	return again() || stop()
}

// matches returns the rows of a stage, without their windows. It gives up, and reports false, after many tries.
func (c anyClause) matches(arrivals []rowstest.Arrival) (found map[rowstest.Row]int, ok bool) {
	found, left := map[rowstest.Row]int{}, 20_000
	counted := c
	counted.conditions = map[string]condition{}
	for name, own := range c.conditions {
		counted.conditions[name] = condition{holds: func(t try) bool { left--; return left > 0 && own.holds(t) }}
	}
	for _, key := range []crdt.Value{crdt.Int(1), crdt.Null()} {
		records := lists.Filter(arrivals, func(a rowstest.Arrival) bool { return a.Key == key })
		slices.SortStableFunc(records, func(a, b rowstest.Arrival) int { return cmp.Compare(a.Time, b.Time) })
		for first := 0; first < len(records); first++ {
			var best try
			counted.backtrack(c.tree, 0, try{records: records, first: first}, func(t try) bool {
				if best.records == nil || t.last() < best.last() {
					best = t
				}
				return !c.shortest
			})
			if best.records == nil {
				continue
			}
			p := best.of("p")
			b := ((best.sum("p")*1000+int64(len(p)))*1000+append(slices.Clone(p), 0, 0)[1])*1000 + append([]int64{0, 0}, p...)[len(p)]
			found[rowstest.RowOf(0, records[best.last()].Time, key, crdt.Int(records[first].V*1000+best.v()), crdt.Int(b))]++
			first += c.skipped(best)
		}
	}
	return found, left > 0
}

// skipped returns how many records after a match's first one are not tried.
func (c anyClause) skipped(t try) int {
	target := -1
	for i, variable := range t.variables {
		if c.skip == "to last "+variable || c.skip == "to first "+variable && target < 0 {
			target = i
		}
	}
	switch {
	case c.skip == "to next row":
		return 0
	case target < 0:
		return len(t.variables) - 1
	}
	return max(target-1, 0)
}

// readMatches returns all rows of a state by their names, and whether any is withheld.
func readMatches(t *testing.T, stage *plan.Stage, origins [][]crdt.Delta) (all map[string]rowstest.Row, withheld bool) {
	span := rows.Everything()
	span.Withheld = func(rows.Withheld) { withheld = true }
	all = rowstest.Collect(t, func(emit func(*rows.Row) error) error { return readerOfOver(stage, origins).Rows(span, emit) })
	return all, withheld
}

func withoutWindows(all map[string]rowstest.Row) map[rowstest.Row]int {
	counts := map[rowstest.Row]int{}
	for _, row := range all {
		row.End = 0
		counts[row]++
	}
	return counts
}

// anyEvents is anyReadings with values in no order.
func anyEvents(rng *rand.Rand, n int) []rowstest.Arrival {
	arrivals := anyReadings(rng, n)
	for i, v := range rng.Perm(n) {
		arrivals[i].V = int64(v)
	}
	return arrivals
}

func TestMatchesAreThoseOfABacktrackingSearch(t *testing.T) {
	var compared, found int
	for seed := range long.Rounds(uint64(900)) {
		rng := rand.New(rand.NewPCG(seed, 4))
		c, arrivals := newClause(rng), anyEvents(rng, 60)
		stage := c.stage(t, seed%2 == 0)
		all, withheld := readMatches(t, stage, rowstest.DeltasOf(stage, arrivals))
		want, known := c.matches(arrivals)
		if !known || withheld {
			continue
		}
		if got := withoutWindows(all); !maps.Equal(got, want) {
			t.Fatalf("seed %d, %s:\n got %v\nwant %v", seed, c, got, want)
		}
		compared, found = compared+10, found+len(want)
	}
	if t.Logf("%d matches of %d patterns", found, compared/10); found < compared/2 || found == 0 {
		t.Error("those are too few")
	}
}

func TestLateRecordsCorrectMatchesWithAndWithoutTheCache(t *testing.T) {
	for seed := range long.Rounds(uint64(120)) {
		rng := rand.New(rand.NewPCG(seed, 5))
		c, arrivals, unique := newClause(rng), anyEvents(rng, 130), seed%2 == 0
		if c.lookback > 0 && seed%5 < 2 { // some keys then have no break in it
			c.lookback = 2*c.within + 2
		}
		if c.within == 0 {
			arrivals = arrivals[:90]
		}
		stage := c.stage(t, unique)
		held, was, cache := map[string]rowstest.Row{}, rowstest.DeltasOf(stage, nil), over.NewFrameCache(stage, 0, nil)
		for had, has := 0, 60; has < len(arrivals); had, has = has, has+1+rng.IntN(8) {
			arrived := rowstest.DeltasOf(stage, arrivals[:has])
			if unique && rng.IntN(2) == 0 { // as fed rows do, one changes and one moves
				arrivals[has-1-rng.IntN(50)].V++
				arrivals[has-1-rng.IntN(50)].Time += 3000
			}
			is := rowstest.DeltasOf(stage, arrivals[:has])
			if !unique { // a bundle tells the cache only of its new records
				arrived = rowstest.DeltasOf(stage, arrivals[had:has])
			}
			marks := rowstest.MarksOf(stage, was, is)
			noteChanges(cache, uint64(has), marks, arrived, unique)
			marks[0].Any = rng.IntN(9) == 0
			reader := readerOfOver(stage, is)
			if seed%4 < 3 {
				reader.CacheFrames(cache, uint64(has))
			}
			past := rows.Past{Prefix: rowstest.PrefixOf(had), Store: rowstest.StoreOf(was, new(int))}
			err := reader.Changes(past, marks, rows.Everything(), rowstest.Following(held))
			all, withheld := readMatches(t, stage, is)
			if err != nil || !maps.Equal(held, all) {
				t.Fatalf("seed %d, %s: after %d records the rows differ: %v\n got %v\nwant %v", seed, c, has, err, held, all)
			}
			want, known := c.matches(arrivals[:has])
			for row, n := range withoutWindows(held) {
				if known && (n > want[row] || !withheld && len(want) != len(held)) && !unique {
					t.Fatalf("seed %d, %s: after %d records the rows are %v, and not %v", seed, c, has, held, want)
				}
			}
			was = is
		}
	}
}

// noteChanges tells a cache of the slots that are marked, or of the bundles that have arrived.
func noteChanges(cache *over.FrameCache, index uint64, marks []rows.ChangeMark, arrived [][]crdt.Delta, marked bool) {
	if !marked {
		cache.Note(index, slices.Concat(arrived...))
		return
	}
	for _, m := range marks {
		cache.Note(index, lists.Map(m.Slots, func(slot crdt.Slot) crdt.Delta { return crdt.Delta{Slot: slot} }))
	}
}

func TestAMatchThatIsDueIsChangedOnlyByLateRecords(t *testing.T) {
	// dueBy returns the rows that are due at a watermark, given the records before another.
	dueBy := func(stage *plan.Stage, arrivals []rowstest.Arrival, watermark, before int64) map[string]rowstest.Row {
		arrivals = slices.Clone(arrivals)
		for i := range arrivals { // the others keep their offsets
			if arrivals[i].Time >= before {
				arrivals[i].Key = crdt.Int(2)
			}
		}
		reader := readerOfOver(stage, rowstest.DeltasOf(stage, arrivals))
		return rowstest.Collect(t, func(emit func(*rows.Row) error) error {
			return reader.Rows(rows.Everything(), func(r *rows.Row) error {
				if r.Due > watermark || r.KeyValues[0] == crdt.Int(2) {
					return nil
				}
				return emit(r)
			})
		})
	}
	for seed := range long.Rounds(uint64(300)) {
		rng := rand.New(rand.NewPCG(seed, 6))
		c, arrivals := newClause(rng), anyEvents(rng, 40)
		stage, watermark := c.stage(t, false), arrivals[20+rng.IntN(20)].Time+rng.Int64N(2)
		if early, all := dueBy(stage, arrivals, watermark, watermark), dueBy(stage, arrivals, watermark, rows.Far); !maps.Equal(early, all) {
			t.Fatalf("seed %d, %s: at %d these are due:\n%v\nand with later records these:\n%v", seed, c, watermark, early, all)
		}
	}
}

func TestAKeyWhoseMatchesCannotBeFoundIsNamedAndTheOthersGoOn(t *testing.T) {
	for members, why := range map[string]string{
		`pattern: "p* q* r* s", values: {n: {of: count(), variable: p}, m: {of: count(), variable: q}, l: {of: count(), variable: r}},
			define: {s: "n + m + l == 1"}, within: 1h`: "takes more than",
		`pattern: "p{2}", values: {n: count()}, within: 3s, lookback: 10s`: "rows that are deleted",
	} {
		stage, span := patternOf(t, members, "a: n, b: v", false), rows.Everything()
		span.Horizon = 21_000
		got, withheld, _ := rowstest.Tally(t, stage, span, rowstest.Steady(0, 7, 40, 0, 1000), rowstest.Steady(0, 8, 4, 30_000, 1000))
		if got[8] != 2 || got[7] >= 20 || len(withheld) == 0 || !lists.All(withheld, func(text string) bool { return text[:2] == "7 " && strings.Contains(text, why) }) {
			t.Errorf("%s: rows by key %v, and withheld %q", members, got, withheld)
		}
	}
}

func TestAKeyWithoutABreakHasAllItsMatchesAndNeedsAllItsRecords(t *testing.T) {
	stage := patternOf(t, `pattern: "p{3}", within: 3s, lookback: 6s`, "a: v, b: v", false)
	runs := slices.Concat(rowstest.Steady(0, 7, 60, 0, 1000), rowstest.Steady(0, 7, 30, 70_000, 1000))
	if got, withheld, _ := rowstest.Tally(t, stage, rows.Everything(), runs); got[7] != 30 || withheld != nil {
		t.Errorf("rows by key %v, and withheld %q", got, withheld)
	}
	allowed := map[int64]bool{0: true, 3000: true, 6000: false, 57_000: false, 60_000: false, 63_000: true, 72_000: true, 78_000: false, 105_000: true}
	for horizon, want := range allowed {
		if got, err := readerOfOver(stage, rowstest.DeltasOf(stage, runs)).AllBreak(rows.Span{Horizon: horizon}); got != want || err != nil {
			t.Errorf("the horizon %d is allowed: %t, %v", horizon, got, err)
		}
	}
}

func TestACachedSearchLooksNoFurtherBackThanANewOne(t *testing.T) {
	stage := patternOf(t, `pattern: "p{2}", within: 3s, lookback: 20s`, "a: v, b: v", false)
	state, cache := rowstest.DeltasOf(stage, rowstest.Steady(0, 7, 60, 0, 1000)), over.NewFrameCache(stage, 0, nil)
	read := func(span rows.Span) map[string]rowstest.Row {
		reader := readerOfOver(stage, state)
		reader.CacheFrames(cache, 1)
		return rowstest.Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(span, emit) })
	}
	before, after := rows.Everything(), rows.Everything()
	before.To, after.Horizon = 45_000, 45_000
	if early, late := read(before), read(after); len(early) != 22 || len(late) != 0 {
		t.Errorf("there are %d rows up to the horizon, and %d whose earlier records it has passed", len(early), len(late))
	}
}

func TestACachedSearchForIndependentMatchesGoesOnInTheNextSlice(t *testing.T) {
	stage := patternOf(t, `pattern: "p+", skip: to next row, within: 10s, lookback: 10s`, "a: v, b: v", true)
	state := rowstest.DeltasOf(stage, rowstest.Steady(0, 7, 600, 0, 100))
	read := func(cache *over.FrameCache) (all map[string]rowstest.Row, moves int) {
		reader := over.NewReader(stage, rowstest.StoreOf(state, &moves), nil)
		reader.CacheFrames(cache, 1)
		all = rowstest.Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(rows.Everything(), emit) })
		return all, moves
	}
	got, few := read(over.NewFrameCache(stage, 0, nil))
	if want, many := read(nil); len(want) != 600 || !maps.Equal(got, want) || few > many*2/3 {
		t.Errorf("with a cache %d rows take %d moves, and without one %d take %d", len(got), few, len(want), many)
	}
}

func TestARecordForWhichAConditionFailsIsNamedAndDoesNotSatisfyIt(t *testing.T) {
	arrivals := rowstest.Steady(0, 7, 2, 0, 1)
	arrivals[1].V = 1
	got, leftOut, _ := rowstest.Tally(t, patternOf(t, `pattern: p, define: {p: "1 / v > 0"}`, "a: v, b: v", false), rows.Everything(), arrivals)
	if got[7] != 1 || len(leftOut) != 1 || !strings.Contains(leftOut[0], "the condition of p") {
		t.Errorf("rows by key %v, and left out %q", got, leftOut)
	}
}

// BenchmarkMatchFromEveryRow has the pattern of `bench sustain`, in which each record begins a match of up to eight.
func BenchmarkMatchFromEveryRow(b *testing.B) {
	const records = 10_000
	stage := patternOf(b, `pattern: "p* q", skip: to next row, within: 1m, define: {p: "v % 8 < 7", q: "v % 8 == 7"}, values: {start: first(v), total: sum(v)}`,
		"a: start, b: total", false)
	arrivals := rowstest.Steady(0, 7, records, 0, 10)
	for i := range arrivals {
		arrivals[i].V = int64(i)
	}
	state := rowstest.DeltasOf(stage, arrivals)
	b.ReportAllocs()
	for b.Loop() {
		if err := readerOfOver(stage, state).Rows(rows.Everything(), func(*rows.Row) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*records), "ns/record")
}
