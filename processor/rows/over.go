package rows

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// errLongFrame is why a row is left out whose frame passes frame.MaxBytes.
var errLongFrame = errors.New("the OVER window's frame exceeds 32 MiB: shorten it, or pre-aggregate short windows in an earlier stage")

// overWalk takes the records of a JoinReader's present key in their order, and slides the frames of a plan.Over along them.
type overWalk struct {
	*plan.Over
	plan.Extent
	r       *JoinReader
	columns []plan.RowColumn // of the frames' results
	running bool             // some frame is unbounded
	leads   []lead           // nil unless recent rows are cached
	cache   *FrameCache      // may be nil
	view    uint64           // the index by which the cache knows the reader's Store

	*keyFrames // may be nil between walks

	records scan
	ended   bool        // records has given all
	read    []neighbour // from the present record on
	sorted  int         // how many of them are in their final order
	pushed  []int64     // by frame: the number of the next record that it takes
	values  []crdt.Value
	long    int // the first frame that is too long for the present record, or -1

	// Only Changes needs these.
	past     *JoinReader
	counted  page
	computed bool // by computeAhead: the args of the records are their results
	behind   int  // if positive, the row being made is that of the recent record so far before the present one
}

// neighbour is a record with what the frames take of it.
type neighbour struct {
	kept
	micros  int64
	order   crdt.Value
	args    []crdt.Value // by frame
	failure error        // of the first of these that has none
}

func compareNeighbours(a, b *neighbour) int {
	if a.micros != b.micros {
		return cmp.Compare(a.micros, b.micros)
	}
	return cmp.Or(crdt.Compare(a.order, b.order), cmp.Compare(a.stamp.offset, b.stamp.offset), bytes.Compare(a.name, b.name))
}

func newOverWalk(r *JoinReader, over *plan.Over) *overWalk {
	w := &overWalk{Over: over, Extent: over.Extent(), r: r, running: over.Running(), leads: leadsOf(over), pushed: make([]int64, len(over.Frames))}
	for i := range over.Frames {
		w.columns = append(w.columns, over.Frames[i].Column())
	}
	return w
}

// all makes the rows of the present key and window.
func (w *overWalk) all() {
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
			w.read = append(w.read, w.take(&run[i]))
		}
		if w.ended {
			whole = len(w.read)
		}
		slices.SortFunc(w.read[w.sorted:whole], func(a, b neighbour) int { return compareNeighbours(&a, &b) })
		w.sorted = whole
	}
	return int(row-w.row) < w.sorted && w.r.err == nil
}

// take copies a record out of its page, and evaluates what the frames take of it. What fails is null.
func (w *overWalk) take(k *kept) neighbour {
	r, frames := w.r, len(w.Frames)
	if len(w.values) < len(r.pair) {
		w.values = make([]crdt.Value, 64*len(r.pair))
	}
	all := w.values[:len(r.pair)]
	w.values = w.values[len(all):]
	n := neighbour{kept: *k, micros: 1000 * k.time, args: all[:frames]}
	n.name = r.texts.keep(k.name)
	n.values = all[frames:]
	for i, v := range k.values {
		n.values[i] = r.texts.own(v)
	}
	if micros := n.eval(w.Micros, all); micros.Kind() == crdt.KindInt {
		n.micros += (micros.Int()%1000 + 1000) % 1000
	}
	n.order = n.eval(w.Order, all)
	for i := range w.Frames {
		n.args[i] = n.argument(&w.Frames[i], all)
	}
	return n
}

// eval returns the value of an expression, which may be nil.
func (n *neighbour) eval(p *expr.Program, fields []crdt.Value) crdt.Value {
	if p == nil {
		return crdt.Null()
	}
	v, err := p.Eval(fields)
	if err == nil && v.Kind() == crdt.KindBig {
		err = fmt.Errorf("%.*s: an integer beyond 64 bits", expr.MaxBytes, p)
	}
	if err != nil {
		n.failure = cmp.Or(n.failure, err)
		return crdt.Null()
	}
	return v
}

// argument returns what a frame's aggregate takes of the record, or null.
func (n *neighbour) argument(f *plan.Frame, fields []crdt.Value) crdt.Value {
	if f.Where != nil && n.eval(f.Where, fields) != crdt.Bool(true) {
		return crdt.Null()
	}
	v := n.eval(cmp.Or(f.By, f.Arg), fields)
	switch {
	case v.IsNull():
	case f.By != nil:
		v = crdt.ListOf(expr.Item(v), expr.Item(n.eval(f.Arg, fields)))
	case f.Op.Spec().Takes.Ranks():
		v = crdt.ListOf(expr.Item(v))
	}
	v, err := crdt.Check(f.Op, v)
	if err != nil {
		n.failure = cmp.Or(n.failure, fmt.Errorf("over.values.%s: %w", f.Name, err))
		return crdt.Null()
	}
	return v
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
		r.span.note(RowCut, r.end)
		return fmt.Errorf("over.values.%s: %w", w.Frames[w.long].Name, errLongFrame)
	}
	for i, f := range w.frames {
		w.loadResult(i, f)
	}
	plan.Fit(r.pair, w.columns)
	return n.failure
}

func (w *overWalk) loadResult(i int, f *frame.Frame) {
	r := w.r
	var cut bool
	r.pair[i], cut = f.Result()
	if cut && r.pair[i].IsNull() {
		r.span.note(TopKCut, r.end)
	} else if cut {
		r.span.note(ListCut, r.end)
	}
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
