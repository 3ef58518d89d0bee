package rows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// OVER in the order of event time (plan.Over). For any other order, see oversorted.go.
//
// Input: one stream of events. Its key is the PARTITION BY. Each window function has a frame: the neighbouring records that it aggregates.
//
// State: the records, stored like the first input of a join (join.go). If all frames reach back by a bounded time, they may be in slices, as in
// an interval join; otherwise they are in the global window. Results are not stored. A FrameCache (overcache.go) may hold the frames where
// the last walk has left them.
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
// Path of a change, after the steps in changes.go. OVER runs no passes. It uses a JoinReader to scan records and to emit rows.
//  1. JoinReader.Changes calls changeFrames (overchanges.go), which has one overWalk for the earlier state and one for the present.
//  2. overChanges.compare finds the first row that the marked slots can affect. That is before them if a frame looks ahead.
//  3. compareFrom brings both walks to that row. resume rewinds cached frames; without them, begin starts one frame earlier, or at the key's
//     first record if a frame is unbounded (overresume.go).
//  4. overChanges.walk advances both walks with step. In each, next and slide move the frames (package frame) on by one record.
//  5. A record that only the earlier state has is withdrawn, and one that only the present has is added. For a record of both, compareRow does
//     both if the results differ. overWalk.give makes each row: load fetches the results, and JoinReader.give evaluates the select list.
//  6. The walk ends once no frame has the change any more, and step 3 repeats for the next one. With an unbounded frame it goes to the end.
//
// Path of a whole window: JoinReader.Rows and join (join.go), then overWalk.all.

// overWalk takes the records of a JoinReader's present key in their order, and slides the frames of a plan.Over along them.
type overWalk struct {
	*overInput
	byPosition *sortedWalk // if the plan.Over is sorted, it does all the work
	running    bool        // some frame is unbounded
	leads      []lead      // nil unless recent rows are cached

	*keyFrames // may be nil between walks

	records scan
	ended   bool        // records has given all
	read    []neighbour // from the present record on
	sorted  int         // how many of them are in their final order
	pushed  []int64     // by frame: the number of the next record that it takes
	long    int         // the first frame that is too long for the present record, or -1

	// Only Changes needs these.
	past     *JoinReader
	computed bool // by computeAhead: the args of the records are their results
	behind   int  // if positive, the row being made is that of the recent record so far before the present one
}

func compareNeighbours(a, b *neighbour) int {
	if a.micros != b.micros {
		return cmp.Compare(a.micros, b.micros)
	}
	return cmp.Or(crdt.Compare(a.order, b.order), cmp.Compare(a.stamp.offset, b.stamp.offset), bytes.Compare(a.name, b.name))
}

func newOverWalk(r *JoinReader, over *plan.Over) *overWalk {
	w := &overWalk{overInput: newOverInput(r, over), running: over.Running(), leads: leadsOf(over), pushed: make([]int64, len(over.Frames))}
	if over.Sorted() {
		w.byPosition = newSortedWalk(w.overInput)
	}
	return w
}

// all makes the rows of the present key and window.
func (w *overWalk) all() {
	if w.Sorted() {
		w.byPosition.all()
		return
	}
	from := max(w.r.start, -far)
	if !w.resume(from, from) {
		w.begin(from)
	}
	for n := w.skipTo(from); n != nil; n = w.next() {
		w.give(n)
	}
	w.suspend()
}

// readFrom starts a walk at a time. The frames have no later record.
func (w *overWalk) readFrom(time int64) {
	w.records = w.r.scan(0, time, min(w.r.end, far)-1)
	w.ended = false
	w.read = w.read[:0]
	w.sorted = 0
	w.computed = false
	w.pushAgain()
}

// pushAgain notes that the frames have only the records before the present one.
func (w *overWalk) pushAgain() {
	for i := range w.pushed {
		w.pushed[i] = w.row
	}
}

// skipTo is next for the first record at or after a time, which may be the present one.
func (w *overWalk) skipTo(time int64) *neighbour {
	n := w.slide()
	for n != nil && n.time < time {
		n = w.next()
	}
	return n
}

// next moves to the next record, which is valid until the next call. It returns nil at the end and after an error.
func (w *overWalk) next() *neighbour {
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
func (w *overWalk) advance() {
	w.pass(w.read[0].time)
	w.read = w.read[1:]
	w.sorted--
}

// slide brings all frames to the present record, and returns that.
func (w *overWalk) slide() *neighbour {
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
	if w.r.err != nil {
		return nil
	}
	return &w.read[0]
}

// reaches reports whether a record is the present one, or follows it within a frame. By time those are its peers.
func (w *overWalk) reaches(f *plan.Frame, row int64) bool {
	if !f.ByTime {
		return row <= w.row+max(f.To, 0) && w.has(row)
	}
	if !w.has(row) {
		return false
	}
	own, other := &w.read[0], &w.read[row-w.row]
	return own.micros == other.micros && crdt.Compare(own.order, other.order) == 0
}

// value returns what a frame takes of a record that the walk has.
func (w *overWalk) value(row int64, of int) frame.Value {
	n := &w.read[row-w.row]
	return frame.Value{Value: n.args[of], Micros: n.micros, Row: row}
}

// has reads up to the record of a number, and reports whether there is one. Bundles mix the records of their times, so these are in
// order only once a later bundle has begun.
func (w *overWalk) has(row int64) bool {
	for int(row-w.row) >= w.sorted && !w.ended {
		run := w.records.next()
		w.ended = len(run) == 0
		whole := w.sorted
		for i := range run {
			if last := len(w.read) - 1; last >= 0 && record.BundleTime(run[i].time) > w.read[last].time {
				whole = len(w.read)
			}
			n, _ := w.take(&run[i])
			w.read = append(w.read, n)
		}
		if w.ended {
			whole = len(w.read)
		}
		slices.SortFunc(w.read[w.sorted:whole], func(a, b neighbour) int { return compareNeighbours(&a, &b) })
		w.sorted = whole
	}
	return int(row-w.row) < w.sorted && w.r.err == nil
}

// load puts the frames' results and the present record into the reader's pair. It returns why the record has no row, or nil.
func (w *overWalk) load(n *neighbour) error {
	r := w.r
	copy(r.pair[len(w.Frames):], n.values)
	if w.computed {
		copy(r.pair, n.args)
		return n.failure
	}
	if w.behind > 0 {
		w.loadRecent()
		return n.failure
	}
	if w.long >= 0 {
		return w.tooLong(w.long)
	}
	for i, f := range w.frames {
		w.loadResult(i, f)
	}
	plan.Fit(r.pair, w.columns)
	return n.failure
}

// give makes the row of the present record.
func (w *overWalk) give(n *neighbour) {
	if err := w.load(n); err != nil {
		w.r.leaveOut(err)
		return
	}
	w.r.row.Key = append(w.r.openKey(), n.name...) // a correction then replaces the row
	w.r.give(&n.kept, nil)
}
