package rows_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// event is a record that was decoded: its time, key, value and origin.
type event struct {
	at     int64
	who    crdt.Value
	v      int64
	origin int
}

// slots is a Stream over a list.
type slots struct {
	of []entry
	at int
}

type entry struct {
	slot crdt.Slot
	cell []byte
}

func (s *slots) Next() bool      { s.at++; return s.at <= len(s.of) }
func (s *slots) Slot() crdt.Slot { return s.of[s.at-1].slot }
func (s *slots) Cell() []byte    { return s.of[s.at-1].cell }
func (s *slots) Err() error      { return nil }

var testSource = crdt.Source{Region: "r", Topic: "t"}

// store folds events into slots, a stream for each origin. classes says for how many of its windows an event is late.
func store(t testing.TB, j *plan.Plan, events []event, origins int, classes func(i int) uint16) []rows.Stream {
	t.Helper()
	out := make([]rows.Stream, origins)
	for g := range origins {
		cells := make(map[string]*crdt.Cell)
		var list []entry
		for i, e := range events {
			if e.origin != g {
				continue
			}
			time, class, ok := j.Last().Window.Place(e.at, crdt.MinTime, 0)
			if !ok {
				t.Fatal("late without a watermark")
			}
			if classes != nil {
				class += classes(i)
			}
			slot := crdt.Slot{Time: time, Class: class, Key: e.who.AppendKey(nil)}
			id := fmt.Sprint(slot)
			if cells[id] == nil {
				cells[id] = crdt.NewCell(j.Last().Schema())
				list = append(list, entry{slot: slot})
			}
			cells[id].Touch(e.at)
			cells[id].Add(0, crdt.Null(), crdt.Order{})
			cells[id].Add(1, crdt.Int(e.v), crdt.Order{Time: e.at, Source: &testSource})
		}
		for i := range list {
			list[i].cell = cells[fmt.Sprint(list[i].slot)].AppendTo(nil)
		}
		slices.SortFunc(list, func(a, b entry) int { return compareSlots(a.slot, b.slot) })
		out[g] = &slots{of: list}
	}
	return out
}

// within cuts a store down to the slot times of a span, as a reader does.
func within(j *plan.Plan, span rows.Span, streams []rows.Stream) rows.Stream {
	from, to := rows.SlotTimes(j.Last().Window, span)
	var out []rows.Stream
	for _, s := range streams {
		var list []entry
		for _, e := range s.(*slots).of {
			if e.slot.Time >= from && e.slot.Time <= to {
				list = append(list, e)
			}
		}
		out = append(out, &slots{of: list})
	}
	return rows.MergeStreams(out...)
}

func print(t testing.TB, j *plan.Plan, span rows.Span, s rows.Stream) string {
	t.Helper()
	var b []byte
	err := rows.NewMaker(j.Last()).Rows(span, s, func(r *rows.Row) error {
		b = append(rows.NewJSON(j.Last()).AppendRow(b, r, false), '\n')
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func rowsJob(t testing.TB, window, rest string) *plan.Plan {
	return mustParse(t, `name: rows
sources:
  - topic: t
    format: json
    time: {field: ts, unit: ms}
    key: [who]
    aggregates: {n: count(), total: sum(v)}
window: `+window+"\n"+rest)
}

var golden = []event{
	{at: 1000, who: crdt.Text("b"), v: 1}, {at: 500, who: crdt.Text("a"), v: 2, origin: 1}, {at: 59_999, who: crdt.Text("a"), v: 3},
	{at: 60_000, who: crdt.Int(7), v: 4, origin: 1}, {at: 61_500, who: crdt.Null(), v: 5}, {at: 61_500, who: crdt.Bool(true), v: -6},
	{at: -1, who: crdt.Float(0.5), v: 7}, {at: 130_250, who: crdt.Text("a"), v: 8}, {at: 130_249, who: crdt.Text("\"\u00e9\n"), v: 9},
}

func TestRowsOfEveryWindowKindPrintAsRecorded(t *testing.T) {
	for _, c := range []struct{ window, rest, want string }{
		{"{tumbling: 1m}", "", `
{"window_start":"1969-12-31T23:59:00Z","window_end":"1970-01-01T00:00:00Z","key":{"who":0.5},"n":1,"total":7}
{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z","key":{"who":"a"},"n":2,"total":5}
{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z","key":{"who":"b"},"n":1,"total":1}
{"window_start":"1970-01-01T00:01:00Z","window_end":"1970-01-01T00:02:00Z","key":{"who":null},"n":1,"total":5}
{"window_start":"1970-01-01T00:01:00Z","window_end":"1970-01-01T00:02:00Z","key":{"who":true},"n":1,"total":-6}
{"window_start":"1970-01-01T00:01:00Z","window_end":"1970-01-01T00:02:00Z","key":{"who":7},"n":1,"total":4}
{"window_start":"1970-01-01T00:02:00Z","window_end":"1970-01-01T00:03:00Z","key":{"who":"\"é\n"},"n":1,"total":9}
{"window_start":"1970-01-01T00:02:00Z","window_end":"1970-01-01T00:03:00Z","key":{"who":"a"},"n":1,"total":8}`},
		{"{global: true}", "derive: {mean: total / n, half: mean / 2, bad: total / (n - n), known: who != nil}\nhaving: n > 1", `
{"window_start":null,"window_end":null,"key":{"who":"a"},"n":3,"total":13,"mean":4.333333333333333,"half":2.1666666666666665,"bad":null,"known":true}`},
		{"{hopping: 2m, every: 1m}", "having: total > 8", `
{"window_start":"1970-01-01T00:01:00Z","window_end":"1970-01-01T00:03:00Z","key":{"who":"\"é\n"},"n":1,"total":9}
{"window_start":"1970-01-01T00:02:00Z","window_end":"1970-01-01T00:04:00Z","key":{"who":"\"é\n"},"n":1,"total":9}`},
		{"{session: 70s}", "having: who == 'a'", `
{"window_start":"1970-01-01T00:00:00.500Z","window_end":"1970-01-01T00:02:09.999Z","key":{"who":"a"},"n":2,"total":5}
{"window_start":"1970-01-01T00:02:10.250Z","window_end":"1970-01-01T00:03:20.250Z","key":{"who":"a"},"n":1,"total":8}`},
	} {
		j := rowsJob(t, c.window, c.rest)
		want := strings.ReplaceAll(strings.TrimPrefix(c.want, "\n"), "\n{", "\x00{")
		want = strings.ReplaceAll(strings.ReplaceAll(want, "\n", `\n`), "\x00", "\n") + "\n"
		if got := print(t, j, rows.Everything(), rows.MergeStreams(store(t, j, golden, 2, nil)...)); got != want {
			t.Errorf("%s\n%s\nwant\n%s", c.window, got, want)
		}
	}
}

func TestRevisionsAndRetractionsPrintAsRecorded(t *testing.T) {
	j := rowsJob(t, "{tumbling: 1m}", "having: n > 1")
	var out []string
	err := rows.NewMaker(j.Last()).Rows(rows.Span{From: 0, To: 60_000, Horizon: crdt.MinTime, Hidden: true}, rows.MergeStreams(store(t, j, golden, 2, nil)...),
		func(r *rows.Row) error {
			c := r.Clone()
			c.Complete = !c.Hidden
			out = append(out, string(rows.NewJSON(j.Last()).AppendRow(nil, c, true)), string(rows.NewJSON(j.Last()).AppendRetraction(nil, c)), fmt.Sprint(c.Hidden))
			if key, err := j.Last().DecodeKey(c.Key); err != nil || string(rows.NewJSON(j.Last()).AppendKey(nil, key)) != string(rows.NewJSON(j.Last()).AppendKey(nil, c.KeyValues)) {
				t.Error(key, err)
			}
			return nil
		})
	want := []string{
		`{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z","key":{"who":"a"},"n":2,"total":5,"revision":2,"complete":true}`,
		`{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z","key":{"who":"a"},"revision":2,"retracted":true}`, "false",
		`{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z","key":{"who":"b"},"n":1,"total":1,"revision":1,"complete":false}`,
		`{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z","key":{"who":"b"},"revision":1,"retracted":true}`, "true",
	}
	if err != nil || !slices.Equal(out, want) {
		t.Errorf("%v\n%s", err, strings.Join(out, "\n"))
	}
	if _, err := j.Last().DecodeKey([]byte{9}); !errors.Is(err, crdt.ErrKey) {
		t.Error(err)
	}
	if _, err := j.Last().DecodeKey([]byte{1, 1}); !errors.Is(err, crdt.ErrKey) {
		t.Error(err)
	}
}

func TestBadCellsAndFailingStreamsEndRowsWithTheirError(t *testing.T) {
	j := rowsJob(t, "{tumbling: 1m}", "")
	cell := crdt.NewCell(j.Last().Schema()).AppendTo(nil)
	null := crdt.Null().AppendKey(nil)
	none := func(*rows.Row) error { return nil }
	for name, c := range map[string]struct {
		of   []entry
		want error
	}{
		"order of times":   {[]entry{{crdt.Slot{Time: 120_000, Key: null}, cell}, {crdt.Slot{Time: 60_000, Key: null}, cell}}, rows.ErrOrder},
		"order of classes": {[]entry{{crdt.Slot{Time: 60_000, Key: null, Class: 1}, cell}, {crdt.Slot{Time: 60_000, Key: null}, cell}}, rows.ErrOrder},
		"a key":            {[]entry{{crdt.Slot{Time: 60_000, Key: []byte{0x44}}, cell}}, crdt.ErrKey},
		"a longer key":     {[]entry{{crdt.Slot{Time: 60_000, Key: append(null, null...)}, cell}}, crdt.ErrKey},
		"a cell":           {[]entry{{crdt.Slot{Time: 60_000, Key: null}, []byte{1, 2, 3}}}, crdt.ErrEncoding},
	} {
		if err := rows.NewMaker(j.Last()).Rows(rows.Everything(), &slots{of: c.of}, none); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	stop := errors.New("stop")
	one := &slots{of: []entry{{crdt.Slot{Time: 60_000, Key: null}, cell}}}
	if err := rows.NewMaker(j.Last()).Rows(rows.Everything(), one, func(*rows.Row) error { return stop }); err != stop {
		t.Error(err)
	}
	if err := rows.NewMaker(j.Last()).Rows(rows.Everything(), rows.MergeStreams(&slots{}, broken{}), none); !errors.Is(err, errBroken) {
		t.Error(err)
	}
}

var errBroken = errors.New("broken")

type broken struct{ *slots }

func (broken) Next() bool { return false }
func (broken) Err() error { return errBroken }

// oneRow is a row as its definition gives it.
type oneRow struct {
	start, end int64
	key        string
	n, total   int64
}

// naive makes rows from events and the windows' definition. late(i) says for how many of its oldest windows event i is.
func naive(w keyspace.Window, events []event, late func(i int) uint16) []oneRow {
	byRow := make(map[oneRow]*oneRow)
	var out []*oneRow
	put := func(start, end int64, e event) {
		id := oneRow{start: start, end: end, key: string(e.who.AppendKey(nil))}
		if byRow[id] == nil {
			r := id
			byRow[id], out = &r, append(out, &r)
		}
		byRow[id].n++
		byRow[id].total += e.v
	}
	if w.Kind == keyspace.Session {
		events = slices.Clone(events)
		slices.SortFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
		starts := make(map[string]int64)
		for i, e := range events {
			key := string(e.who.AppendKey(nil))
			before, end := crdt.MinTime, e.at
			for _, f := range events[:i] {
				if crdt.Compare(f.who, e.who) == 0 {
					before = f.at
				}
			}
			if before == crdt.MinTime || e.at-before >= w.Size {
				starts[key] = e.at
			}
			for _, f := range events[i+1:] {
				if crdt.Compare(f.who, e.who) == 0 && f.at-end < w.Size {
					end = f.at
				}
			}
			put(starts[key], end+w.Size, e)
		}
	} else {
		step, shortest := w.Period(), w.Size
		if w.Kind == keyspace.Cumulative {
			shortest = w.Every
		}
		for i, e := range events {
			skip := int64(late(i))
			for start := (e.at/step-w.Size/step-3)*step + w.Offset; start <= e.at; start += step {
				for end := start + shortest; end <= start+w.Size; end += shortest {
					if e.at < end {
						if skip--; skip < 0 {
							put(start, end, e)
						}
					}
				}
			}
		}
	}
	rows := make([]oneRow, len(out))
	for i, r := range out {
		rows[i] = *r
	}
	slices.SortFunc(rows, func(a, b oneRow) int {
		return cmp.Or(cmp.Compare(a.end, b.end), cmp.Compare(a.start, b.start), strings.Compare(a.key, b.key))
	})
	return rows
}

func collect(t testing.TB, j *plan.Plan, span rows.Span, s rows.Stream) []oneRow {
	t.Helper()
	var out []oneRow
	err := rows.NewMaker(j.Last()).Rows(span, s, func(r *rows.Row) error {
		out = append(out, oneRow{r.Start, r.End, string(r.Key), r.Values[0].Int(), r.Values[1].Int()})
		if r.Revision != uint64(r.Values[0].Int()) {
			t.Errorf("revision %d of %d records", r.Revision, r.Values[0].Int())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// This test compares rows with the windows' definition: all of them, by spans of window ends, by single keys,
// and above a horizon.
func TestRowsAgreeWithTheDefinitionOfTheirWindows(t *testing.T) {
	jobs := []*plan.Plan{rowsJob(t, "{tumbling: 10ms}", ""), rowsJob(t, "{hopping: 50ms, every: 10ms}", ""), rowsJob(t, "{hopping: 100ms, every: 5ms}", ""),
		rowsJob(t, "{hopping: 10ms, every: 10ms}", ""), rowsJob(t, "{session: 10ms}", ""), rowsJob(t, "{tumbling: 10ms, offset: 3ms}", ""),
		rowsJob(t, "{hopping: 25ms, every: 10ms, offset: 1ms}", ""), rowsJob(t, "{cumulative: 40ms, every: 10ms, offset: 15ms}", "")}
	rapid.Check(t, func(rt *rapid.T) {
		j := rapid.SampledFrom(jobs).Draw(rt, "job")
		var events []event
		var late []uint16
		for range rapid.IntRange(0, 40).Draw(rt, "events") {
			events = append(events, event{rapid.Int64Range(-60, 200).Draw(rt, "at"), crdt.Int(rapid.Int64Range(0, 3).Draw(rt, "key")),
				rapid.Int64Range(-5, 5).Draw(rt, "v"), rapid.IntRange(0, 2).Draw(rt, "origin")})
			windows := len(naive(j.Last().Window, events[len(events)-1:], func(int) uint16 { return 0 }))
			late = append(late, uint16(max(rapid.IntRange(-windows, windows-1).Draw(rt, "late"), 0)))
		}
		lateOf := func(i int) uint16 { return late[i] }
		all := naive(j.Last().Window, events, lateOf)
		streams := func() []rows.Stream { return store(t, j, events, 3, lateOf) }
		if got := collect(t, j, rows.Everything(), rows.MergeStreams(streams()...)); !slices.Equal(got, all) {
			rt.Fatalf("%v\nwant %v", got, all)
		}
		cut := rapid.Int64Range(-70, 260).Draw(rt, "cut")
		if n := len(events); n > 0 && rapid.Bool().Draw(rt, "at an end") {
			cut = events[rapid.IntRange(0, n-1).Draw(rt, "whose")].at + 10
		}
		low := rows.Span{From: crdt.MinTime, To: cut, Horizon: crdt.MinTime}
		high := rows.Span{From: cut, To: crdt.MaxTime, Horizon: crdt.MinTime}
		if got := append(collect(t, j, low, within(j, low, streams())), collect(t, j, high, within(j, high, streams()))...); !slices.Equal(got, all) {
			rt.Fatalf("cut at %d: %v\nwant %v", cut, got, all)
		}
		above := rows.Span{From: crdt.MinTime, To: crdt.MaxTime, Horizon: cut}
		var want []oneRow
		for _, r := range all {
			cell := r.start - ((r.start%j.Last().Window.Size)+j.Last().Window.Size)%j.Last().Window.Size
			if r.end > cut && (j.Last().Window.Kind != keyspace.Session || cell+j.Last().Window.Size > cut) {
				want = append(want, r)
			}
		}
		if got := collect(t, j, above, within(j, above, streams())); !slices.Equal(got, want) {
			rt.Fatalf("above %d: %v\nwant %v", cut, got, want)
		}
		byKey(t, rt, j, all, streams())
		if j.Last().Window.Sliced() {
			inPasses(rt, j, all, cut, streams())
		}
		if j.Last().Window.Kind == keyspace.Session {
			byEnds(rt, j, all, cut, streams())
		}
	})
}

// inPasses checks that any room gives the same rows.
func inPasses(rt *rapid.T, j *plan.Plan, all []oneRow, from int64, streams []rows.Stream) {
	span := rows.Everything()
	if rapid.Bool().Draw(rt, "a part") {
		span.From, span.To = from, from+rapid.Int64Range(0, 150).Draw(rt, "width")
	}
	room := rapid.IntRange(0, 6000).Draw(rt, "room")
	var got []oneRow
	err := rows.NewMaker(j.Last()).RowsWithin(span, cursors(streams), func(bytes int) bool { return bytes <= room }, func(r *rows.Row) error {
		got = append(got, oneRow{r.Start, r.End, string(r.Key), r.Values[0].Int(), r.Values[1].Int()})
		return nil
	})
	want := slices.DeleteFunc(slices.Clone(all), func(r oneRow) bool { return r.end <= span.From || r.end > span.To })
	if err != nil || !slices.Equal(got, want) {
		rt.Fatalf("in %+v with %d bytes: %v, %v\nwant %v", span, room, got, err, want)
	}
}

func cursors(streams []rows.Stream) []rows.Cursor {
	return lists.Map(streams, func(s rows.Stream) rows.Cursor {
		return rows.NewSorted(lists.Map(s.(*slots).of, func(e entry) crdt.Delta { return crdt.Delta{Slot: e.slot, Cell: e.cell} }))
	})
}

// byEnds checks that the sessions which end in a span are found from their last cells, and each one from its end.
func byEnds(rt *rapid.T, j *plan.Plan, all []oneRow, from int64, streams []rows.Stream) {
	span := rows.Span{From: from, To: from + rapid.Int64Range(0, 100).Draw(rt, "width"), Horizon: crdt.MinTime}
	least, greatest := rows.EndTimes(j.Last().Window, span)
	var stored []entry
	for _, s := range streams {
		list := s.(*slots)
		stored = append(stored, list.of...)
		list.of = slices.DeleteFunc(list.of, func(e entry) bool { return e.slot.Time < least || e.slot.Time > greatest })
	}
	lookup := func(slot crdt.Slot) (cells [][]byte, _ error) {
		for _, e := range stored {
			if compareSlots(e.slot, slot) == 0 {
				cells = append(cells, e.cell)
			}
		}
		return cells, nil
	}
	var got []oneRow
	take := func(r *rows.Row) error {
		got = append(got, oneRow{r.Start, r.End, string(r.Key), r.Values[0].Int(), r.Values[1].Int()})
		return nil
	}
	want := slices.DeleteFunc(slices.Clone(all), func(r oneRow) bool { return r.end <= span.From || r.end > span.To })
	if err := rows.NewMaker(j.Last()).Sessions(span, rows.MergeStreams(streams...), lookup, take); err != nil || !slices.Equal(got, want) {
		rt.Fatalf("ending in %+v: %v, %v\nwant %v", span, got, err, want)
	}
	for _, r := range all {
		got = nil
		if err := rows.NewMaker(j.Last()).SessionOver([]byte(r.key), r.start+j.Last().Window.Size, rows.Everything(), lookup, take); err != nil || !slices.Equal(got, []oneRow{r}) {
			rt.Fatalf("over the first event of %v: %v, %v", r, got, err)
		}
	}
}

// byKey checks that the slots of one key alone give the rows of that key.
func byKey(t *testing.T, rt *rapid.T, j *plan.Plan, all []oneRow, streams []rows.Stream) {
	key := crdt.Int(rapid.Int64Range(0, 3).Draw(rt, "one")).AppendKey(nil)
	for _, s := range streams {
		s.(*slots).of = slices.DeleteFunc(s.(*slots).of, func(e entry) bool { return !bytes.Equal(e.slot.Key, key) })
	}
	want := slices.DeleteFunc(slices.Clone(all), func(r oneRow) bool { return r.key != string(key) })
	if got := collect(t, j, rows.Everything(), rows.MergeStreams(streams...)); !slices.Equal(got, want) {
		rt.Fatalf("of one key: %v\nwant %v", got, want)
	}
}

func BenchmarkRows(b *testing.B) {
	j := rowsJob(b, "{tumbling: 1m}", "derive: {mean: total / n}")
	var events []event
	for i := range 10_000 {
		events = append(events, event{int64(i) * 100, crdt.Int(int64(i % 997)), int64(i), 0})
	}
	list := store(b, j, events, 1, nil)[0].(*slots).of
	var buf []byte
	for b.Loop() {
		err := rows.NewMaker(j.Last()).Rows(rows.Everything(), &slots{of: list}, func(r *rows.Row) error {
			buf = rows.NewJSON(j.Last()).AppendRow(buf[:0], r, true)
			return nil
		})
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(list)), "ns/row")
}

func mustParse(t testing.TB, file string) *plan.Plan {
	t.Helper()
	j, err := job.LoadJob("job.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func compareSlots(a, b crdt.Slot) int {
	return cmp.Or(cmp.Compare(a.Time, b.Time), bytes.Compare(a.Key, b.Key), cmp.Compare(a.Class, b.Class))
}
