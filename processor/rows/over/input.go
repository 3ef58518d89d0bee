package over

import (
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// errLongFrame is why a row is withheld whose frame exceeds frame.MaxBytes.
var errLongFrame error = &rows.LimitError{
	Limit:  rows.RowCut,
	Reason: "the OVER window's frame exceeds 32 MiB: shorten it, or pre-aggregate short windows in an earlier stage",
}

// overInput is what all walks work with: the records of the present key, and the row being made.
type overInput struct {
	*plan.Over
	plan.Extent
	in  rows.Scanner
	out rows.Output // its Fields are the results of the frames, and then the values of the record

	likeTable bool             // as in plan.Stage
	columns   []plan.RowColumn // of the frames' results
	grain     int64            // a slot's records lie between two multiples of this time, which is a power of two
	stride    int64            // the first step of stepBack; a multiple of the grain
	cache     *FrameCache      // may be nil
	view      uint64           // the index by which the cache knows the Store
	values    []crdt.Value     // yet to be allocated
}

func newOverInput(stage *plan.Stage, store rows.Store, seam *plan.Seam) *overInput {
	over := stage.Over()
	w := &overInput{Over: over, Extent: over.Extent(), in: rows.NewScanner(stage, store), likeTable: stage.LikeTable(0), grain: record.BundleTimes}
	w.in.Onward = true
	// OVER is planned as a plan.Join of one input, whose Kind is Interval if it is in slices. So it takes a seam as such a join does,
	// although only outer joins cause one.
	if stage.Join().Kind == plan.Interval {
		ages := []int64{over.Wait()} // a row is in the slice of its record, or at most so much later
		for age := int64(0); age < over.Wait(); age += stage.Window.Every {
			ages = append(ages, age)
		}
		w.in.ReadSlices(ages, seam)
	}
	w.out = rows.NewOutput(&w.in, len(over.Frames)+len(stage.Selection().Kept[0]))
	if over.Sorted() {
		w.grain = 1
	}
	for i := range over.Frames {
		w.columns = append(w.columns, over.Frames[i].Column())
	}
	return w
}

// handOn emits a row that has its key and its values. No row waits beyond the end of its window.
func (w *overInput) handOn(time, due int64, at rows.Stamp) {
	if w.out.Row.Events != nil {
		w.out.Row.Events[0] = rows.Event{at.Time, at.Offset}
	}
	if w.out.TellsDue {
		w.out.Row.Due = min(due, w.in.End)
	}
	w.out.HandOn(time)
}

// neighbour is a record with what the frames take of it.
type neighbour struct {
	rows.Kept
	micros  int64
	order   crdt.Value
	fields  []crdt.Value // what the expressions are over; they begin with args
	args    []crdt.Value // by frame
	failure error        // of the first of these that has none
}

// allocate returns n nulls.
func (w *overInput) allocate(n int) []crdt.Value {
	if len(w.values) < n {
		w.values = make([]crdt.Value, 64*n)
	}
	values := w.values[:n]
	w.values = w.values[n:]
	return values
}

// take copies a record out of its page, and evaluates what the frames take of it. What fails is null.
func (w *overInput) take(k *rows.Kept) neighbour {
	frames := len(w.Frames)
	all := w.allocate(len(w.out.Fields))
	n := neighbour{Kept: *k, micros: 1000 * k.Time, fields: all, args: all[:frames]}
	n.Name = w.out.Keep(k.Name)
	n.Values = all[frames:]
	for i, v := range k.Values {
		n.Values[i] = w.out.Own(v)
	}
	if micros := n.eval(w.Micros, all); micros.Kind() == crdt.KindInt {
		n.micros += (micros.Int()%1000 + 1000) % 1000
	}
	n.order = n.eval(w.Order, all)
	for i := 0; i < frames && w.Pattern == nil; i++ { // a pattern evaluates only what its matches have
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

// tooLong returns why a row is withheld whose frame exceeds frame.MaxBytes.
func (w *overInput) tooLong(i int) error {
	return fmt.Errorf("over.values.%s: %w", w.Frames[i].Name, errLongFrame)
}

// loadResult puts a frame's result into the Output's Fields. It fails if that exceeds a limit.
func (w *overInput) loadResult(i int, f interface{ Result() (crdt.Value, bool) }) error {
	v, cut := f.Result()
	w.out.Fields[i] = v
	return limitOf(&w.Frames[i], v, cut)
}

// limitOf returns the error for a frame's result if a limit has cut it, and else nil.
func limitOf(f *plan.Frame, v crdt.Value, cut bool) error {
	if !cut {
		return nil
	}
	limit := rows.ListCut
	if v.IsNull() {
		limit = rows.TopKCut
	}
	return fmt.Errorf("over.values.%s: %w", f.Name, &rows.LimitError{Limit: limit, Reason: limit.String()})
}

// hasRows reports whether the present key has a record in the present window, from a time on.
func (w *overInput) hasRows(from int64) bool {
	return w.in.Scan(0, from, min(w.in.End, rows.Far)-1).Count(0) > 0
}

// stepBack returns a multiple of the grain from which on the present key has at least n records before another one, or all since the earliest.
// Cursors only walk forwards, so it gallops back and then bisects, until it has not many more than n.
func (w *overInput) stepBack(earliest, to int64, n int) int64 {
	if n == 0 || to <= earliest {
		return to
	}
	first, found := w.in.FirstTime()
	if !found {
		return to
	}
	enough, tooFew := min(max(first, earliest)&-w.grain, to), to
	for step := max(w.stride, w.grain); tooFew-enough > w.grain; step = min(8*step, rows.Far/8) {
		time := max(tooFew-step, (enough+(tooFew-enough)/2)&-w.grain)
		switch count := w.in.CountSlots(time, to, 2*n+8); {
		case count < n:
			tooFew = time
		case count < 2*n+8:
			return time
		default:
			enough = time
		}
	}
	return enough
}
