package over

import (
	"cmp"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// OVER in any other order than that of event time (plan.Over.OrderBy), with the ranking functions.
//
// Input: one earlier stage, whose rows may come, change and go. Its key is the PARTITION BY.
//
// State: a slot for each row, in the global window, sorted by the position of the first ORDER BY value. Rows of one position are sorted in
// memory (queue.go). A FrameCache may hold subtotals of ranges of positions, from which a walk learns what precedes it (blocks.go).
//
// Invariant: each input row has one result row, with its ranks and the aggregates of its frames. The result's name has no position, so a
// row that moves is updated.
//
// Example: rank() OVER (ORDER BY points DESC), for one key.
//
//	input                  output
//	+(a, 30)               +(a, 1)
//	+(b, 20)               +(b, 2)
//	+(c, 10)               +(c, 3)
//	c becomes (c, 25)      -(b, 2)  +(b, 3)  -(c, 3)  +(c, 2)
//
// Path of a change: Reader.Changes (reader.go) calls sortedChanges.compare (sortedchanges.go). Its walk starts a sortedWalk in each
// state, with begin, at the first position that can be affected. step advances both, and calls sortedWalk.give for the rows that differ.
// The walk ends when it is past the frames that have the change, and converged finds equal ranks and running totals in both states.

// sortedWalk computes a sorted plan.Over along the rows of the present key. It can begin at any position, and skip ahead.
type sortedWalk struct {
	sortedQueue
	blocks blocks    // may be nil
	whole  *subtotal // of all rows; nil unless a frame has them all

	began   int64     // the position at which the queue was opened
	earlier *subtotal // of the rows before it, if any frame is unbounded
	running *subtotal // the same, and what has entered each of those frames since

	row             int64 // the present one
	rank, denseRank int64
	frames          []sortedFrame
	long            int // the first frame that is too long for the present row, or -1
}

// sortedFrame has the rows whose numbers are in [from, to).
type sortedFrame struct {
	from, to int64
	sliding  *frame.Frame // nil if it is unbounded
}

func newSortedWalk(in *overInput) *sortedWalk {
	w := &sortedWalk{sortedQueue: sortedQueue{overInput: in}, frames: make([]sortedFrame, len(in.Frames))}
	for i, f := range in.Frames {
		if f.From != plan.Unbounded {
			w.frames[i].sliding = frame.Free(f.Op, f.Param, false)
		}
	}
	return w
}

// all makes the rows of the present key.
func (w *sortedWalk) all() {
	w.enterKey(nil)
	for n := w.begin(-rows.Far); n != nil; n = w.next() {
		w.give(n)
	}
}

// enterKey precedes the walks along a key.
func (w *sortedWalk) enterKey(of blocks) {
	w.blocks, w.began, w.earlier = of, -rows.Far, newSubtotal(w.Over)
	if w.HasWholeFrame() {
		w.whole = newSubtotal(w.Over)
		w.addUp(w.whole, -rows.Far, rows.Far)
	}
}

// begin moves to the first row at or after a position, and returns it or nil. The positions of one key must not decrease.
func (w *sortedWalk) begin(position int64) *sortedRow {
	from := w.reachBack(w.began, position, w.Back, w.Reach)
	if w.Running() {
		w.addUp(w.earlier, w.began, from)
	}
	w.running = newSubtotal(w.Over)
	w.running.merge(w.earlier)
	w.began, w.row, w.denseRank = from, 0, w.earlier.peerGroups
	for i := range w.frames {
		f := &w.frames[i]
		f.from, f.to = 0, 0
		if f.sliding != nil {
			f.sliding.Reset()
		}
	}
	w.open(from, rows.Far)
	n := w.slide()
	for n != nil && n.Time < position {
		n = w.next()
	}
	return n
}

// reachBack returns a position that is at least some rows, and some distance, before the rows from another one on; or else the earliest.
func (w *sortedWalk) reachBack(earliest, position int64, count int, distance int64) int64 {
	if position <= earliest {
		return earliest
	}
	from := w.stepBack(earliest, position, count)
	if from > earliest && from < position {
		w.stride = (position - from) / 2 // neighbours are billions of positions apart, and the next search may find them as far
	}
	if distance > 0 {
		w.open(position, rows.Far)
		if n := w.at(0); n != nil {
			from = min(from, w.positionAt(n, -distance))
		}
	}
	return max(from, earliest)
}

// valueAt returns the first key of a row that would follow another one by a distance. Null is at no distance from any other value.
func (w *sortedWalk) valueAt(n *sortedRow, distance int64) crdt.Value {
	if w.OrderBy[0].Descending {
		distance = -distance
	}
	v := n.keys[0]
	if v.Kind() == crdt.KindBig { // a sum, which has fewer digits than a decimal may
		v, _ = crdt.ParseDecimal(v.Text())
	}
	switch v.Kind() {
	case crdt.KindFloat:
		return crdt.Float(v.Float() + float64(distance))
	case crdt.KindInt, crdt.KindDecimal:
		if sum, ok := decimal.Add(v, crdt.Int(distance)); ok {
			return sum
		}
		return crdt.Float(math.Copysign(math.MaxFloat64, float64(distance)))
	}
	return v
}

func (w *sortedWalk) positionAt(n *sortedRow, distance int64) int64 {
	if distance == 0 {
		return n.Time
	}
	return w.OrderBy[0].Position(w.valueAt(n, distance))
}

// next moves to the next row, and returns it. It returns nil at the end and after an error.
func (w *sortedWalk) next() *sortedRow {
	w.row++
	return w.slide()
}

// slide brings the ranks and all frames to the present row, and returns that.
func (w *sortedWalk) slide() *sortedRow {
	n := w.at(w.row)
	if n == nil {
		return nil
	}
	if !n.peer {
		w.rank = w.earlier.rows + w.row + 1
		w.denseRank++
	}
	w.long = -1
	needed := w.row
	for i := range w.frames {
		if spec := &w.Frames[i]; spec.Ranks == plan.NoRank && spec.To != plan.LastRow {
			needed = min(needed, w.slideFrame(i))
		}
	}
	w.release(needed)
	return w.at(w.row)
}

// slideFrame brings one frame to the present row. It returns the first row that the frame may read again.
func (w *sortedWalk) slideFrame(i int) (needed int64) {
	spec, f := &w.Frames[i], &w.frames[i]
	for ; w.compareToBound(f.to, spec, spec.To) <= 0; f.to++ {
		if n := &w.held[f.to-w.first]; f.sliding == nil {
			w.running.totals[i].Add(n.args[i], n.Time, n.tie)
		} else {
			f.sliding.Push(frame.Value{Value: n.args[i], Row: f.to})
		}
	}
	if f.sliding == nil {
		return f.to
	}
	for f.from < f.to && w.compareToBound(f.from, spec, spec.From) < 0 {
		f.from++
	}
	if !f.sliding.Cover(f.from, f.to-1) && w.long < 0 {
		w.long = i
	}
	return f.from
}

// compareToBound tells whether a row is before, at or after a bound of the present row's frame. One that does not exist is after it.
// ByTime here means by the value of the first ORDER BY key, whatever its type. A bound of 0 is then at the present row's peers.
func (w *sortedWalk) compareToBound(row int64, f *plan.Frame, bound int64) int {
	own, other := w.at(w.row), w.at(row)
	switch {
	case other == nil:
		return 1
	case !f.ByTime:
		return int(row - w.row - bound)
	case bound == 0:
		return w.compareKeys(other, own)
	}
	return w.OrderBy[0].Compare(other.keys[0], w.valueAt(own, bound))
}

// load puts the frames' results and the present row into the Output's Fields. It returns why there is no result row, or nil.
func (w *sortedWalk) load(n *sortedRow) error {
	if w.long >= 0 {
		return w.tooLong(w.long)
	}
	pair, failure := w.out.Fields, n.failure
	copy(pair[len(w.Frames):], n.Values)
	for i := range w.Frames {
		switch f := &w.Frames[i]; {
		case f.Ranks == plan.RankOfRow:
			pair[i] = crdt.Int(w.rank)
		case f.Ranks == plan.RankOfPeers:
			pair[i] = crdt.Int(w.denseRank)
		case f.To == plan.LastRow:
			failure = cmp.Or(failure, w.loadResult(i, w.whole.totals[i]))
		case f.From == plan.Unbounded:
			failure = cmp.Or(failure, w.loadResult(i, w.running.totals[i]))
		default:
			failure = cmp.Or(failure, w.loadResult(i, w.frames[i].sliding))
		}
	}
	plan.Fit(pair, w.columns)
	return failure
}

// give makes the result of the present row. Its key and its time don't depend on its position, so a row that moves is updated.
func (w *sortedWalk) give(n *sortedRow) {
	if err := w.load(n); err != nil {
		w.out.LeaveOut(err)
		return
	}
	w.out.Row.Key = record.AppendUnsorted(w.out.OpenKey(), n.Name)
	if w.out.Select() {
		w.handOn(w.in.End-1, rows.Never, n.Stamp)
	}
}
