package over

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// OVER in the order of event time (plan.Over). For any other order, see sorted.go.
//
// Input: one stream of events. Its key is the PARTITION BY. Each window function has a frame: the neighbouring records that it aggregates.
//
// State: the records, each in a slot or a bundle, whose key is the partition's and then the record's name: input, event time, id. If all
// frames reach back by a bounded time, the slots may be in slices of time, and a window reads the earlier slices that its frames reach.
// Otherwise they are in the global window. Results are not stored. A FrameCache (cache.go) may hold the frames where the last walk has left them.
//
// Invariant: each record has one row, which is named after it, with the aggregate of each of its frames. A key's records are ordered by event
// time, Over.Order, offset and name (compareNeighbours). Their order of arrival does not matter.
//
// Example: sum(v) OVER (ORDER BY time ROWS 1 PRECEDING), for one key.
//
//	input            output
//	+(10 s, v=1)     +(10 s, 1)
//	+(20 s, v=2)     +(20 s, 3)
//	+(30 s, v=4)     +(30 s, 6)
//	+(15 s, v=8)     +(15 s, 9)  -(20 s, 3)  +(20 s, 10); the walk ends at 30 s, whose frame is as it was
//
// Path of a change, after the steps in rows/changes.go:
//  1. Reader.Changes (reader.go) has one timeWalk for the earlier state and one for the present. It brings both to each marked key and window.
//  2. timeChanges.compare (timechanges.go) finds the first row that the marked slots can affect. That is before them if a frame looks ahead.
//  3. compareFrom brings both walks to that row. resume rewinds cached frames; without them, begin starts one frame earlier, or at the key's
//     first record if a frame is unbounded (resume.go). Up to the first change both states have the same records, so the present walk goes
//     there alone, and branch starts the earlier one from its frames. branch computes the earlier state's remaining rows at once and
//     rewinds the frames, or copies them if that costs less. If they can't be rewound, both walks begin anew.
//  4. timeChanges.walk advances both walks with step. In each, next and slide move the frames (package frame) on by one record.
//  5. A record that only the earlier state has is withdrawn, and one that only the present has is added. For a record of both, compareRow does
//     both if the results differ. timeWalk.give makes each row: load fetches the results, and Output.Select evaluates the select list.
//  6. The walk ends once no frame has the change any more, and step 3 repeats for the next one. With an unbounded frame it goes to the end.
//
// Path of a whole window: Reader.Rows (reader.go), then timeWalk.all.

// timeWalk takes the records of the present key in their order, and slides the frames of a plan.Over along them.
type timeWalk struct {
	timeQueue
	running bool   // some frame is unbounded
	leads   []lead // nil unless recent rows are cached

	*keyFrames // may be nil between walks

	pushed []int64 // by frame: the number of the next record that it takes
	long   int     // the first frame that is too long for the present record, or -1

	// Only Changes needs these.
	computed bool // by computeAhead: the args of the records are their results
	behind   int  // if positive, the row being made is that of the recent record so far before the present one
}

func newTimeWalk(in *overInput) *timeWalk {
	return &timeWalk{timeQueue: timeQueue{overInput: in}, running: in.Running(), leads: leadsOf(in.Over), pushed: make([]int64, len(in.Frames))}
}

// all makes the rows of the present key and window.
func (w *timeWalk) all() {
	from := max(w.in.Start, -rows.Far)
	if !w.resume(from, from) {
		w.begin(from)
	}
	for n := w.skipTo(from); n != nil; n = w.next() {
		w.give(n)
	}
	w.suspend()
}

// readFrom starts a walk at a time. The frames have no later record.
func (w *timeWalk) readFrom(time int64) {
	w.open(time)
	w.computed = false
	w.pushAgain()
}

// pushAgain notes that the frames have only the records before the present one.
func (w *timeWalk) pushAgain() {
	for i := range w.pushed {
		w.pushed[i] = w.row
	}
}

// skipTo is next for the first record at or after a time, which may be the present one.
func (w *timeWalk) skipTo(time int64) *neighbour {
	n := w.slide()
	for n != nil && n.Time < time {
		n = w.next()
	}
	return n
}

// next moves to the next record, which is valid until the next call. It returns nil at the end and after an error.
func (w *timeWalk) next() *neighbour {
	if w.leads != nil && w.cache != nil {
		w.remember()
	}
	w.advance()
	if w.row%releaseRows == 0 {
		w.release()
	}
	if w.running && w.cache != nil && w.row >= w.nextSnapshot {
		w.snapshot()
	}
	return w.slide()
}

// advance leaves the present record behind.
func (w *timeWalk) advance() {
	w.leave(w.read[0].Time)
	w.pop()
}

// slide brings all frames to the present record, and returns that.
func (w *timeWalk) slide() *neighbour {
	if !w.has(w.row) {
		return nil
	}
	w.long = -1
	for i, f := range slices.Backward(w.frames) {
		for ; w.reaches(&w.Frames[i], w.pushed[i]); w.pushed[i]++ {
			f.Push(w.value(w.pushed[i], i))
		}
		if !f.Slide(w.value(w.row, i)) {
			w.long = i
		}
	}
	if w.in.Err != nil {
		return nil
	}
	return &w.read[0]
}

// reaches reports whether a record is the present one, or follows it within a frame. If that is ByTime, those are its peers:
// the records with the same time and Over.Order.
func (w *timeWalk) reaches(f *plan.Frame, row int64) bool {
	if !f.ByTime || f.WithoutLaterPeers {
		return row <= w.row+max(f.To, 0) && w.has(row)
	}
	if !w.has(row) {
		return false
	}
	own, other := &w.read[0], &w.read[row-w.row]
	return own.micros == other.micros && crdt.Compare(own.order, other.order) == 0
}

// value returns what a frame takes of a record that the walk has.
func (w *timeWalk) value(row int64, of int) frame.Value {
	n := &w.read[row-w.row]
	return frame.Value{Value: n.args[of], Micros: n.micros, Row: row}
}

// has reads up to the record of a number, and reports whether there is one.
func (w *timeWalk) has(row int64) bool { return w.hasAhead(int(row - w.row)) }

// load puts the frames' results and the present record into the Output's Fields. It returns why the record has no row, or nil.
func (w *timeWalk) load(n *neighbour) error {
	copy(w.out.Fields[len(w.Frames):], n.Values)
	if w.computed {
		copy(w.out.Fields, n.args)
		return n.failure
	}
	if w.behind > 0 {
		return cmp.Or(n.failure, w.loadRecent())
	}
	if w.long >= 0 {
		return w.tooLong(w.long)
	}
	failure := n.failure
	for i, f := range w.frames {
		failure = cmp.Or(failure, w.loadResult(i, f))
	}
	plan.Fit(w.out.Fields, w.columns)
	return failure
}

// give makes the row of the present record.
func (w *timeWalk) give(n *neighbour) {
	if err := w.load(n); err != nil {
		w.out.LeaveOut(err)
		return
	}
	w.out.Row.Key = append(w.out.OpenKey(), n.Name...) // a correction then replaces the row
	if w.out.Select() {
		w.handOn(n.Time, w.due(n.Due), n.Stamp)
	}
}

// due returns the Due of the present record's row, given the record's own. It waits for the last record that its frames reach.
func (w *timeWalk) due(own int64) int64 {
	if !w.out.TellsDue {
		return own
	}
	last := w.following(w.Ahead)
	if last == nil {
		return rows.Never
	}
	return max(own, last.Due, last.Time+w.out.Margin)
}
