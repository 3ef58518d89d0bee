package over

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// MATCH_RECOGNIZE (plan.Pattern).
//
// Input and state: as in time.go. No automaton and no match is stored. With a lookback the slots are in slices of time, and otherwise
// they are in the global window. A key without a break in the lookback is read in earlier windows too (patternbreaks.go).
// A FrameCache may hold snapshots of each key's search (patterncache.go).
//
// Invariant: the rows of a key are the matches that a pattern.Search tells if it gets all of its records in order, and then no more.
// A row is named after its first record, and has the time of its last. It is due, and in the slice of, the time at which the search
// tells it. So a match that a further record could change exists already, and is due when its WITHIN has passed.
//
// Example: PATTERN (a a) AFTER MATCH SKIP PAST LAST ROW, for one key.
//
//	input       output
//	+(10 s)
//	+(20 s)     +(10 s, 20 s)
//	+(30 s)
//	+(15 s)     -(10 s, 20 s)  +(10 s, 15 s)  +(20 s, 30 s)
//
// Path of a change, after the steps in rows/changes.go:
//  1. patternChanges.compare (patternchanges.go) finds the time of the first changed record. No match that was told earlier can change.
//  2. patternWalk.seek brings the search of the present state to that time, from a snapshot or from earlier records. The search of the
//     earlier state starts as a copy of it.
//  3. patternChanges.walk gives each search its records. Rows that both tell cancel out, and the others are withdrawn and added.
//  4. The walk ends with the window, or when the searches have met again. Step 2 then repeats for the next change.
//
// Path of a whole window: Reader.Rows (reader.go), then patternWalk.all.

// rows.Span.Slow is told when a key has taken slowSteps, which last about as long as a join's pairs. It is also told when the records
// of all keys have taken costlySteps beyond the usualSteps of each, which is some milliseconds.
const slowSteps, costlySteps, usualSteps = 10_000_000, 1_000_000, 4096

// patternWalk gives the records of the present key to a pattern.Search, and makes rows of its matches.
type patternWalk struct {
	timeQueue
	search *pattern.Search[source]
	give   func(pattern.Match[source]) // makeRow, bound once
	window keyspace.Window

	basis  int64       // no record before this time has affected the search
	passed int         // records since then
	until  int64       // the search has got all records before this time, and none from it on
	saved  []savedWalk // of this search, in order
	steps  int64       // of the search, when the key began or the span was last told that it is slow
	excess int64       // steps beyond the usual ones since it was last told
	began  int64       // the time of the first record of the row being made
}

// source is what a row needs of a record, besides its values.
type source struct {
	name      []byte
	stamp     rows.Stamp
	time, due int64
	owned     bool // its name and its values share no memory with other records
}

func newPatternWalk(in *overInput, window keyspace.Window) *patternWalk {
	w := &patternWalk{timeQueue: timeQueue{overInput: in}, window: window, search: pattern.NewSearch[source](rulesOf(in.Over))}
	w.give = w.makeRow
	return w
}

// rulesOf returns the rules of a pattern with their functions. Those keep no reader alive, since snapshots refer to them.
func rulesOf(over *plan.Over) *pattern.Rules {
	rules := over.Pattern.Rules
	rules.Conditions, rules.Values = slices.Clone(rules.Conditions), slices.Clone(rules.Values)
	for i, test := range over.Pattern.Define {
		if test != nil {
			rules.Conditions[i].Test = test.Eval
		}
	}
	for i := range rules.Values {
		f := &over.Frames[i]
		column := []plan.RowColumn{f.Column()}
		rules.Values[i].Of = func(fields []crdt.Value) (crdt.Value, error) {
			var n neighbour
			v := n.argument(f, fields)
			return v, n.failure
		}
		rules.Values[i].Result = func(v crdt.Value, cut bool) (crdt.Value, error) {
			result := [...]crdt.Value{v}
			plan.Fit(result[:], column)
			return result[0], limitOf(f, v, cut)
		}
	}
	return &rules
}

// microsOf returns the first microsecond of a time, which may be rows.Far or its opposite.
func microsOf(time int64) int64 { return 1000 * min(max(time, -rows.Far/256), rows.Far/256) }

// millisOf returns the time that a microsecond is in.
func millisOf(micros int64) int64 { return (micros - (micros%1000+1000)%1000) / 1000 }

func ignore(pattern.Match[source]) {}

// all makes the rows of the present key and window.
func (w *patternWalk) all() {
	w.seek(max(w.in.Start, -rows.Far))
	w.pushBefore(rows.Far, true)
	w.finish()
}

// floor returns the time at which the search for the present window begins, unless a later one gives the same matches. That is the
// lookback of the first window above the horizon.
func (w *patternWalk) floor() int64 {
	if w.in.Start == crdt.MinTime {
		return -rows.Far
	}
	return w.window.NextEnd(max(w.in.Span.Horizon, -rows.Far/2)) - w.window.Every - w.Pattern.Lookback
}

// seek brings the search to a time of the present window. Without a snapshot it begins ever earlier, until the records that it has not
// read can't matter.
func (w *patternWalk) seek(time int64) {
	w.steps = w.search.Steps()
	if w.resume(time) {
		w.catchUp(time)
		return
	}
	floor, first := w.floor(), int64(-rows.Far)
	for depth := w.Pattern.LeastLookback(); ; depth *= 4 {
		basis := max(time-depth, floor)
		if depth == 0 || basis <= first {
			basis = floor
		}
		w.begin(basis)
		w.catchUp(time)
		if basis == floor || w.search.Doubt() == nil || w.in.Err != nil {
			break
		}
		if floor == -rows.Far {
			first, _ = w.in.FirstTime()
		}
	}
	w.save()
}

// begin starts a search with the records from a time on.
func (w *patternWalk) begin(basis int64) {
	w.search.Reset()
	w.basis, w.until, w.passed, w.saved = basis, basis, 0, nil
	if basis == -rows.Far {
		w.open(basis)
		return
	}
	w.search.BeginAt(microsOf(basis))
	back, from := w.Pattern.Back(), basis
	if back > 0 {
		from = w.stepBack(-rows.Far, record.BundleTime(basis), back)
	}
	for w.open(from); w.nextTime() < basis; w.pop() {
		w.search.Precede(w.rowOf(&w.read[0]))
	}
}

// catchUp gives the search the records before a time, and makes no rows.
func (w *patternWalk) catchUp(time int64) {
	if w.until < w.in.LaneStart(0) {
		w.passEarlierWindows()
	}
	w.skipTo(time)
}

// skipTo is catchUp for a search whose next records the present window reads.
func (w *patternWalk) skipTo(time int64) {
	w.pushBefore(time, false)
	w.search.Advance(microsOf(time), ignore)
	w.until = time
}

// nextTime returns the time of the next record, or rows.Far.
func (w *patternWalk) nextTime() int64 {
	if !w.hasAhead(0) {
		return rows.Far
	}
	return w.read[0].Time
}

func (w *patternWalk) rowOf(n *neighbour) pattern.Row[source] {
	return pattern.Row[source]{Micros: n.micros, Fields: n.fields, Tag: source{name: n.Name, stamp: n.Stamp, time: n.Time, due: n.Due}}
}

// pushBefore gives the search the records before a time.
func (w *patternWalk) pushBefore(time int64, makesRows bool) {
	tell := ignore
	if makesRows {
		tell = w.give
	}
	for ; w.nextTime() < time; w.pop() {
		n, steps := &w.read[0], w.search.Steps()
		for _, failure := range [...]error{n.failure, w.search.Push(w.rowOf(n), tell)} {
			if failure != nil && makesRows {
				w.out.LeaveOut(failure)
			}
		}
		w.until = n.Time + 1
		w.passed++
		w.excess += max(w.search.Steps()-steps-usualSteps, 0)
		if slow := w.in.Span.Slow; (w.search.Steps()-w.steps > slowSteps || w.excess > costlySteps) && slow != nil && w.in.Err == nil {
			w.steps, w.excess, w.in.Err = w.search.Steps(), 0, slow(w.in.End)
		}
	}
}

// finish follows the last record of the window. It makes the rows that are due in there unless a further record comes.
func (w *patternWalk) finish() {
	w.save()
	end := int64(pattern.End)
	if w.in.End < rows.Far {
		end = microsOf(w.in.End)
	}
	w.search.Advance(end, w.give)
}

// makeRow makes the row of a match.
func (w *patternWalk) makeRow(m pattern.Match[source]) {
	if m.Err != nil {
		w.out.LeaveOut(w.withhold(m.Err))
		return
	}
	if err := m.Load(w.out.Fields); err != nil {
		w.out.LeaveOut(err)
		return
	}
	first, last := &m.First().Tag, &m.Last().Tag
	w.began = first.time
	w.out.Row.Key = append(w.out.OpenKey(), first.name...)
	if w.out.Select() {
		w.handOn(last.time, w.due(m), last.stamp)
	}
}

// withhold returns the limit for which the search can't tell a match.
func (w *patternWalk) withhold(why error) error {
	if why == pattern.ErrUnknownStart {
		why = fmt.Errorf("%w, and it goes on at the key's next break. Replay the job to find them", why)
	}
	return &rows.LimitError{Limit: rows.RowCut, Reason: why.Error()}
}

// due returns the Due of a match's row. It waits for the records of an earlier stage too.
func (w *patternWalk) due(m pattern.Match[source]) int64 {
	if m.At == pattern.Never {
		return rows.Never
	}
	due := millisOf(m.At) + w.out.Margin
	for row := range m.Rows() {
		due = max(due, row.Tag.due)
	}
	return due
}

// detach gives the rows that the search still needs memory of their own.
func (w *patternWalk) detach() {
	for row := range w.search.Rows() {
		if !row.Tag.owned {
			row.Fields, row.Tag.name, row.Tag.owned = lists.Map(row.Fields, crdt.Value.Clone), bytes.Clone(row.Tag.name), true
		}
	}
}
