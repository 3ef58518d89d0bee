package inherit_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	events = `topic: events, format: json, time: {field: ts, unit: ms}, columns: {id: int, k: int, city: text, n: int, price: 'decimal(6,2)', note: text}`
	table  = `topic: rows, format: json, time: $timestamp, envelope: debezium, table: true, columns: {k: int, city: text, n: int}`
)

func totals(source string) string {
	return fmt.Sprintf("sources: [{%s, key: [k], %s}]\nwindow: {global: true}", events, source)
}

func unique(source string) string { return totals("unique: id, " + source) }

func joined(first, second, values string) string {
	return fmt.Sprintf("sources: [{%s, key: [k]}, {%s, key: [k]}]\njoin: {type: inner}\nwindow: {global: true}\nselect: {%s}", first, second, values)
}

func rowsOf(source, values string) string {
	return fmt.Sprintf("sources: [{%s, key: [k]%s}]\nselect: {%s}", table, source, values)
}

const e, r = "as: e, " + events, "as: r, " + table

func replaced(file, old, with string) [2]string {
	return [2]string{file, strings.Replace(file, old, with, 1)}
}

// exact has the changes after which the state follows from the old one.
var exact = map[string][2]string{
	"dropped, renamed and reordered":         {totals("aggregates: {a: sum(n), b: max(city), c: distinct(n)}"), totals("aggregates: {x: distinct(n), b: sum(n)}")},
	"names that change places":               {totals("aggregates: {a: sum(n), b: sum(price)}"), totals("aggregates: {a: sum(price), b: sum(n)}")},
	"a count of all records":                 {totals("aggregates: {a: sum(n)}"), totals("aggregates: {a: sum(n), b: count()}")},
	"parts of a deviation":                   {totals("aggregates: {a: stddev(price)}"), totals("aggregates: {a: avg(price), b: sum(price), c: count(price)}")},
	"an average from its parts":              {totals("aggregates: {a: count(n), b: sum(n)}"), totals("aggregates: {c: avg(n)}")},
	"another quantile":                       replaced(totals("aggregates: {a: 'quantile(n, 0.5)'}"), "0.5", "0.9"),
	"a shorter ranking":                      {totals("aggregates: {a: 'topn(row(city, n, id), price, 5)'}"), totals("aggregates: {a: 'topn(row(id, n * 2), price, 2)'}")},
	"fewer members of the last row":          replaced(totals("aggregates: {a: 'last(row(city, n))'}"), "city, n))", "n, k))"),
	"a filter on the key":                    {totals("where: n > 2, aggregates: {a: sum(n)}"), totals("where: k != 3 && n > 2, aggregates: {a: sum(n)}")},
	"more digits":                            replaced(totals("aggregates: {a: sum(price), b: max(price)}"), "(6,2)", "(12,4)"),
	"another watermark delay":                replaced(totals("out_of_orderness: 1s, aggregates: {a: sum(n)}"), "1s", "1m"),
	"aggregates of stored records":           {unique("aggregates: {a: sum(n), b: max(city)}"), unique("aggregates: {a: sum(n * 3 + k), b: count(), c: 'argmax(n, city)', d: {of: count(), where: n > 4}}")},
	"a stored product":                       {unique("aggregates: {a: sum(n * price)}"), unique("aggregates: {a: sum(price * n * 2)}")},
	"a narrower range":                       replaced(unique("where: n > 2 && city != 'c1', aggregates: {a: sum(n)}"), "n > 2", "n >= 5"),
	"an integer becomes a decimal":           replaced(unique("aggregates: {a: sum(n)}"), "n: int", "n: 'decimal(18,1)'"),
	"the sides of a join swap":               {joined(e, r, "a: e.n, b: e.note, c: r.n"), joined(r, e+", where: n > 3", "c: r.n, a: e.n")},
	"a table leaves its join":                {joined(e, r, "a: e.n, b: r.city, c: r.n"), rowsOf("", "x: n + 1, y: city")},
	"a filter on an unchanged value":         {rowsOf("", "a: city, b: n"), rowsOf(`, where: 'city != "c1"'`, "a: upper(city), b: 'city + string(n)'")},
	"a filter on a field that is not stored": replaced(rowsOf(`, where: 'city != "c1" && n > 1'`, "a: n"), "a: n", "a: n + 1"),
	"a join with a maximum drops a column":   replaced(highest, ", b: e.n}", "}"),
	"a join of distinct rows drops a column": replaced(distinctPairs, ", b: e.n}", "}"),
	"a table gains a filter":                 {rowsOf("", "a: city, b: n"), rowsOf(", where: n > 4", "a: k + 1")},
}

// inexact has the other changes, each with what is added or why nothing can be kept.
var inexact = map[string][2]string{
	"column b = max(price)":                           replaced(totals("aggregates: {a: sum(n)}"), "}}", ", b: max(price)}}"),
	"column a = sum(price)":                           replaced(totals("aggregates: {a: sum(n)}"), "sum(n)", "sum(price)"),
	"column a = sum(n)":                               {totals("aggregates: {a: {of: sum(n), where: n > 1}}"), totals("aggregates: {a: sum(n)}")},
	"column b = max(city)":                            replaced(unique("aggregates: {a: sum(n)}"), "}}", ", b: max(city)}}"),
	"the changed filter":                              replaced(unique("where: n > 2, aggregates: {a: sum(n)}"), "n > 2", "n >= 2"),
	"the changed filter ":                             replaced(totals("where: n > 2, aggregates: {a: sum(n)}"), "n > 2", "n > 3"),
	"the longer list of column a = topn(price, n, 3)": replaced(totals("aggregates: {a: 'topn(price, n, 2)'}"), "n, 2", "n, 3"),
	"the changed type of field price":                 replaced(totals("aggregates: {a: sum(price)}"), "(6,2)", "(3,2)"),
	"field price":                                     replaced(totals("aggregates: {a: 'last(row(n))'}"), "row(n)", "row(n, price)"),
	"field city":                                      {rowsOf("", "a: n"), rowsOf("", "a: n, b: city")},

	"its key has changed from (k) to (city)": replaced(totals("aggregates: {a: sum(n)}"), "[k]", "[city]"),
	"its records would move to other shards": replaced(strings.Replace(totals("aggregates: {a: sum(n)}"), "[k]", "[k, city]", 1), "window:", "keep_order: [city]\nwindow:"),
	"its windows have changed":               replaced(totals("aggregates: {a: sum(n)}"), "global: true", "tumbling: 1s"),
	"its deduplication has changed":          {unique("aggregates: {a: sum(n)}"), totals("aggregates: {a: sum(n)}")},
	"column c needs both the sum and the count of a value, and the job has stored only one of them": {
		totals("aggregates: {a: sum(n)}"), totals("aggregates: {a: sum(n), b: count(n)}") + "\nderive: {c: a / b}"},
}

func load(t *testing.T, files [2]string) (old, changed *plan.Plan, matches []*inherit.Match) {
	t.Helper()
	plans := lists.Map(files[:], func(file string) *plan.Plan {
		p, err := job.LoadEither("job.yaml", []byte("name: j\nnulls: sql\n"+file))
		check(t, err)
		return p
	})
	return plans[0], plans[1], inherit.Matches(plans[0], plans[1])
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const records = 300

// recordAt returns the same record for a topic and an offset each time. Events repeat, some are too large for a bundle, and some
// updates leave a value unchanged. The table is truncated now and then.
func recordAt(topic string, offset int64) log.Record {
	id := uint64(offset)
	if topic == "events" {
		id %= records - 50
	}
	random := rand.New(rand.NewPCG(id, 1))
	row := fmt.Sprintf(`{"id":%d,"k":%d,"city":"c%d","n":%s,"price":%d.25,"ts":%d,"note":%q}`, id, random.IntN(12), random.IntN(4),
		[]string{"null", "1", "2", "3", "5", "8"}[random.IntN(6)], random.IntN(30), 100*id, strings.Repeat("x", random.IntN(400)))
	if topic == "rows" {
		row = strings.Replace(row, `"c3"`, `"__debezium_unavailable_value"`, 1)
		row = fmt.Sprintf([]string{`"op":"d","before":%s`, `"op":"u","after":%s`}[min(random.IntN(5), 1)], row)
		if offset%70 == 69 {
			row = `"op":"t"`
		}
		row = fmt.Sprintf(`{%s,"source":{"lsn":%d}}`, row, offset+1)
	}
	return log.Record{Offset: offset, Timestamp: 100 * offset, Value: []byte(row)}
}

// state is what the only shard of a job has.
type state struct {
	cells  []crdt.Delta
	points crdt.Frontier
}

// readTo returns the state once a plan has read each of its topics up to an offset.
func (s state) readTo(t *testing.T, p *plan.Plan, end int64) state {
	t.Helper()
	return s.readFrom(t, p, recordAt, end)
}

func (s state) readFrom(t *testing.T, p *plan.Plan, recordAt func(topic string, offset int64) log.Record, end int64) state {
	t.Helper()
	batcher, after := batcher.New(p, crdt.GenerationID{}, "a", 1), state{slices.Clone(s.cells), crdt.Frontier{}}
	for _, in := range p.Sources() {
		source := crdt.Source{Input: uint16(in.Index), Region: "a", Topic: in.Topic}
		at, ok := s.points[source]
		if !ok {
			at = crdt.FirstPoint(source, 0)
		}
		_, err := batcher.Add(source, input.DeclaredLayout(&in), []crdt.Point{at})
		check(t, err)
		reader, err := batcher.Reader(source)
		check(t, err)
		for offset := at.Offset; offset < end; offset++ {
			check(t, reader.ReadAll([]log.Record{recordAt(in.Topic, offset)}, func(*log.Record, outcome.Decision) {}))
		}
		after.points[source], _ = batcher.Point(source)
	}
	var err error
	after.cells, err = inherit.InOrder(append(after.cells, batcher.Flush(0).Deltas...))
	check(t, err)
	return after
}

func inputsOf(matches []*inherit.Match) []int {
	return lists.Map(matches, func(m *inherit.Match) int { return m.From })
}

func (s state) converted(t *testing.T, old, changed *plan.Plan, inputs []int) (out state) {
	t.Helper()
	c, err := inherit.NewConversion(old, changed, inputs)
	check(t, err)
	for _, d := range s.cells {
		out.cells, err = c.Append(out.cells, d.Slot, d.Cell)
		check(t, err)
	}
	out.cells, err = inherit.InOrder(out.cells)
	check(t, err)
	out.points = inherit.Points(old, changed, inputs, s.points)
	return out
}

func sameCells(t *testing.T, got, want []crdt.Delta) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		if !reflect.DeepEqual(got[i], want[i]) {
			t.Fatalf("slot %q has %x; want slot %q with %x", got[i].Slot.Key, got[i].Cell, want[i].Slot.Key, want[i].Cell)
		}
	}
	if len(got) != len(want) || len(want) == 0 {
		t.Fatalf("%d slots; want %d, and some", len(got), len(want))
	}
}

func TestACopyHasTheBytesOfAReplay(t *testing.T) {
	for name, files := range exact {
		t.Run(name, func(t *testing.T) {
			old, changed, matches := load(t, files)
			for _, m := range matches {
				if m.Fit > inherit.Exact {
					t.Fatalf("it is no copy: %s %v", m.Why, m.Additions)
				}
			}
			copied, replayed := state{}.readTo(t, old, records).converted(t, old, changed, inputsOf(matches)), state{}.readTo(t, changed, records)
			sameCells(t, copied.cells, replayed.cells)
			for source, want := range replayed.points {
				if got := copied.points[source]; got.Watermark != want.Watermark {
					t.Errorf("%v has the watermark %d; want %d", source, got.Watermark, want.Watermark)
				}
			}
		})
	}
}

func TestWhatDoesNotFollowFromTheStateIsNamed(t *testing.T) {
	for want, files := range inexact {
		_, _, matches := load(t, files)
		m := matches[0]
		got := m.Why
		if m.Fit == inherit.Partial {
			got = strings.Join(lists.Map(m.Additions, func(a inherit.Addition) string { return a.What }), ", ")
		}
		if got != strings.TrimSpace(want) {
			t.Errorf("got %q; want %q", got, want)
		}
	}
}

func TestATableKeepsItsStateIfItOnlyNamesItsTimesOtherwise(t *testing.T) {
	for _, files := range [][2]string{
		replaced(rowsOf("", "a: n"), "time: $timestamp, ", ""),
		replaced(rowsOf("", `a: 'timestamp(fit_time(at, "ms"))'`), `fit_time(at, "ms")`, `at, "ms"`),
	} {
		if _, _, matches := load(t, files); matches[0].Fit > inherit.Exact {
			t.Errorf("%s: %+v", files[1], matches[0])
		}
	}
}

func TestAnEarlierAdditionIsNotTakenForTheWholeHistory(t *testing.T) {
	parts, fields := totals("aggregates: {a: sum(n), b: count(n)}"), rowsOf("", "a: city, b: n")
	second, both := map[int]int64{1: 7}, map[int]int64{0: 7, 1: 7}
	for _, c := range []struct {
		files [2]string
		since map[int]int64
		want  inherit.Fit
	}{
		{[2]string{parts, totals("aggregates: {c: avg(n)}")}, second, inherit.None},
		{[2]string{parts, totals("aggregates: {c: avg(n)}")}, both, inherit.Exact},
		{[2]string{parts, parts + "\nderive: {c: a / b}"}, second, inherit.None},
		{[2]string{fields, rowsOf(", where: n > 4", "a: city")}, second, inherit.Partial},
		{[2]string{fields, rowsOf(", where: city > 'c1'", "b: n")}, second, inherit.Exact},
	} {
		_, _, matches := load(t, c.files)
		if matches[0].AfterAdditions(c.since); matches[0].Fit != c.want {
			t.Errorf("%s\nhas the fit %d after the additions %v; want %d", c.files[1], matches[0].Fit, c.since, c.want)
		}
	}
}

func after(old, changed *plan.Plan, inputs []int, cutover int64) *plan.Plan {
	p := &plan.Predecessor{Plan: old, Inputs: inputs, Cutover: map[crdt.Source]int64{}}
	for _, in := range changed.Sources() {
		p.Cutover[crdt.Source{Input: uint16(in.Index), Region: "a", Topic: in.Topic}] = cutover
	}
	return changed.After(p)
}

func TestTheStateDoesNotDependOnWhenAShardMakesItsCopy(t *testing.T) {
	const cutover = 200
	for _, changes := range []map[string][2]string{exact, inexact} {
		for name, files := range changes {
			old, changed, matches := load(t, files)
			if matches[0].Fit == inherit.None || strings.HasPrefix(name, "the longer list") { // see DESIGN.md
				continue
			}
			t.Run(name, func(t *testing.T) {
				inputs := inputsOf(matches)
				want := state{}.readTo(t, old, cutover).converted(t, old, changed, inputs).readTo(t, changed, records)
				got := state{}.readTo(t, old, 70).converted(t, old, changed, inputs).readTo(t, after(old, changed, inputs, cutover), records)
				sameCells(t, got.cells, want.cells)
				if !reflect.DeepEqual(got.points, want.points) {
					t.Errorf("points %v; want %v", got.points, want.points)
				}
			})
		}
	}
}

func TestEachAddedAggregateCountsFromItsOwnCutover(t *testing.T) {
	files := []string{totals("aggregates: {a: count(id)}"), totals("aggregates: {a: count(id), b: count(city)}"), totals("aggregates: {c: count(price), b: count(city), a: count(id)}")}
	first, second, _ := load(t, [2]string(files[:2]))
	_, third, _ := load(t, [2]string(files[1:]))
	var counts [3]int64
	for _, d := range (state{}).readTo(t, after(after(first, second, []int{0}, 100), third, []int{0}, 260), records).cells {
		cell, err := crdt.DecodeCell(d.Cell)
		check(t, err)
		for i := range counts {
			counts[i] += cell.Result(i).Int()
		}
	}
	if want := [3]int64{40, 200, 300}; counts != want {
		t.Errorf("counts %v; want %v", counts, want)
	}
}

func TestAnUnchangedValueKeepsARowOnItsSideOfAChangedFilter(t *testing.T) {
	update := func(_ string, offset int64) log.Record {
		city := []string{"c0", "__debezium_unavailable_value"}[min(offset, 1)]
		return log.Record{Offset: offset, Timestamp: offset + 1, Value: fmt.Appendf(nil, `{"op":"u","after":{"k":1,"n":%d,"city":%q}}`, offset, city)}
	}
	for _, c := range []struct {
		old, changed, values string
		passes, guessed      bool
	}{
		{`n >= 0`, `!(city == "c1")`, "a: n", true, true},
		{`n >= 0`, `!(city == "c1" || n < 0)`, "a: n", true, true},
		{`n >= 0`, `!(city == "c1" || n > 1)`, "a: n", false, false},
		{`n >= 0`, `!(len(city) < n)`, "a: n, b: city", true, true},
		{`city != "c1"`, `city != "c1"`, "a: n, b: city", true, false},
		{`city != "c0"`, `!(city in ["c0", "c1"] || n < 0)`, "a: n", false, true},
	} {
		old, changed, _ := load(t, [2]string{rowsOf(", where: '"+c.old+"'", "a: n"), rowsOf(", where: '"+c.changed+"'", c.values)})
		for copied := int64(1); copied <= 2; copied++ {
			got := state{}.readFrom(t, old, update, copied).converted(t, old, changed, []int{0}).readFrom(t, after(old, changed, []int{0}, 2), update, 3)
			var cell record.Cell
			check(t, cell.Read(got.cells[0].Cell))
			patcher := rows.NewPatcher(changed.ReaderOf(0))
			certainty, err := patcher.Resolve(&cell)
			check(t, err)
			if rows.Deletes(&cell) == c.passes || certainty == rows.Unknown || (certainty == rows.Assumed) != c.guessed {
				t.Errorf("%+v, copied at offset %d: deleted %v, certainty %v", c, copied, rows.Deletes(&cell), certainty)
			}
		}
	}
}

func TestACopyWithholdsTheRowsForWhichAnExpressionFails(t *testing.T) {
	zero := func(_ string, offset int64) log.Record {
		return log.Record{Offset: offset, Timestamp: offset + 1, Value: []byte(`{"op":"u","after":{"k":1,"n":0,"city":"c0"}}`)}
	}
	const failingFilter = ", where: 'div(1, n) > 0'"
	for files, want := range map[[2]string]rows.Certainty{
		{rowsOf("", "a: n"), rowsOf("", "a: 'div(1, n)'")}:                         rows.Failed,
		{rowsOf("", "a: n"), rowsOf(failingFilter, "a: n")}:                        rows.Failed,
		{rowsOf(failingFilter, "a: n, b: city"), rowsOf(failingFilter, "b: city")}: rows.Failed,
		{rowsOf("", "a: 'div(1, n)', b: city"), rowsOf("", "a: 'div(1, n)'")}:      rows.Failed,
		{rowsOf("", "a: 'div(1, n)', b: city"), rowsOf("", "b: city")}:             rows.Known,
	} {
		old, changed, _ := load(t, files)
		var cell record.Cell
		check(t, cell.Read(state{}.readFrom(t, old, zero, 1).converted(t, old, changed, []int{0}).cells[0].Cell))
		patcher := rows.NewPatcher(changed.ReaderOf(0))
		if got, err := patcher.Resolve(&cell); err != nil || got != want {
			t.Errorf("%q: certainty %v, %v", files, got, err)
		}
	}
}

func TestRowsWithoutPositionsAreKeptOnlyOnRequestAndTruncatedByTheirTimes(t *testing.T) {
	file := rowsOf("", "a: n")
	_, changed, _ := load(t, [2]string{file, file})
	old, err := job.LoadIn(format.Previous, "job.yaml", []byte("name: j\nnulls: sql\n"+file), migratetest.PinsAt(format.Previous))
	check(t, err)
	if m := inherit.Matches(old, changed)[0]; m.Fit != inherit.Partial {
		t.Errorf("the fit is %v", m.Fit)
	}
	conversion, err := inherit.NewConversion(old, changed, []int{0})
	check(t, err)
	var sweeps rows.Sweeps
	for _, d := range (state{}).readTo(t, changed, 70).cells {
		if d.Slot.Time == rows.SweepsTime {
			check(t, sweeps.Add(d.Slot, d.Cell))
		}
	}
	for _, d := range (state{}).readTo(t, old, 60).cells {
		converted, err := conversion.Append(nil, d.Slot, d.Cell)
		check(t, err)
		if !rows.HoldsDelete(d.Cell) && !sweeps.Concern(converted[0].Cell) {
			t.Errorf("the row %q would outlive a truncate", d.Slot.Key)
		}
	}
}
