package sqljob

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file makes values of the bounds of windows. A stage can't read the bounds of the windows that it cuts, but the next one can. And
// they can be computed from a row's time, which needs no watermark: such rows are for all time, and none is late.

// floor returns the last multiple of a step that is not after a time, counted from the call's offset.
func (w *windowing) floor(time sql.Expr, step *sql.Interval) sql.Expr {
	if unit := logical.CalendarUnits[step.Months]; unit != "" {
		return sql.CallAt(w.call, "date_trunc", &sql.Literal{Pos: step.Pos, Kind: sql.String, Text: unit}, time)
	}
	offset := w.of.Interval(len(windowFields[w.call.Kind]) - 1)
	return sql.CallAt(w.call, "date_bin", step, time, sql.CallAt(w.call, scalar.OfMillis, sql.Whole(offset, offset.Millis)))
}

// boundItems returns window_start, window_end and window_time.
func boundItems(start, end sql.Expr) []sql.Item {
	at := start.Place()
	return []sql.Item{
		{Expr: start, As: sql.Name{Pos: at, Text: windowStart}},
		{Expr: end, As: sql.Name{Pos: at, Text: windowEnd}},
		{Expr: sql.Infix(end, "-", &sql.Interval{Pos: at, Millis: 1}), As: sql.Name{Pos: at, Text: windowTime}},
	}
}

// tumbled returns the boundItems of a time's tumbling window.
func (w *windowing) tumbled(time sql.Expr) []sql.Item {
	start := w.floor(time, w.of.Interval(0))
	return boundItems(start, sql.Infix(start, "+", w.of.Interval(0)))
}

// windowsAsColumns gives each of the operand's rows once for each of its windows, and returns their bounds.
func (o *operand) windowsAsColumns(w *windowing) ([]sql.Item, error) {
	step, size, time := w.of.Interval(0), w.of.Interval(1), o.expr(w.of.Time)
	if w.call.Kind == logical.Tumble {
		return w.tumbled(time), nil
	}
	first, last := w.floor(sql.Infix(time, "-", size), step), time // of the starts
	if w.call.Kind == logical.Cumulate {
		first = w.floor(time, step) // of the ends
		last = sql.Infix(w.floor(time, size), "+", size)
	}
	item, err := o.explode(sql.CallAt(w.call, scalar.Steps, sql.Infix(first, "+", step), last, sql.Whole(step, step.Millis)))
	if err != nil {
		return nil, err
	}
	var bound sql.Expr = sql.CallAt(w.call, scalar.OfMillis, item)
	if w.typ.IsLocal() {
		bound = sql.Fill(w.call, "$1::timestamp", bound)
	}
	if w.call.Kind == logical.Cumulate {
		return boundItems(w.floor(o.expr(w.of.Time), size), bound), nil
	}
	return boundItems(bound, sql.Infix(bound, "+", size)), nil
}

// readBounds returns the rows of a stage with aggregates whose HAVING may name the bounds of its windows.
func (s *stage) readBounds() (*stage, error) {
	s.computeBounds()
	own, later := lists.Partition(sql.Conjuncts(s.having), s.needsBounds)
	if later == nil {
		return s, nil
	}
	s.having = sql.Conjunction(own)
	where := sql.Conjunction(later)
	next, err := s.close(&where)
	if err != nil {
		return nil, err
	}
	return next.filter(where)
}

// computeBounds lets the condition and the aggregates of a stage read the bounds of the tumbling windows that it cuts.
func (s *stage) computeBounds() {
	w := s.windows
	if !s.cuts() || w.time == nil || w.call.Kind != "tumble" || !w.of.Computable() {
		return
	}
	computed := func(e sql.Expr) sql.Expr {
		item, _ := lists.Find(w.tumbled(w.time), func(item sql.Item) bool { return item.As.Text == w.nameOf(e) })
		return item.Expr
	}
	inAggregates := func(e sql.Expr) sql.Expr {
		if scalar.Aggregates(e) {
			return sql.Rewrite(e, computed)
		}
		return nil
	}
	s.where = sql.Rewrite(s.where, computed)
	s.having = sql.Rewrite(s.having, inAggregates)
	for i, item := range s.items {
		s.items[i].Expr = sql.Rewrite(item.Expr, inAggregates)
	}
}

// decides reports whether an expression is computed from the bounds of the windows alone. As a key it tells no more than they do.
func (w *windowing) decides(e sql.Expr) bool {
	return !isConstant(e) && sql.FirstPart(e, func(e sql.Expr) bool { return columnOf(e) != nil && w.nameOf(e) == "" }) == nil
}

// needsReader reports whether only a further stage can give an item of the last one.
func (s *stage) needsReader(item sql.Item) bool {
	if s.isOwnBound(item) || !s.combines() || (s.union != nil && !s.grouped) {
		return false
	}
	return s.needsBounds(item.Expr) || (isBound(item.As.Text) && (!s.grouped || s.windows != nil))
}

// showBound keeps for queries an item with the name of a bound that flat sinks get under another. It does so only where that adds no stage.
func (s *stage) showBound(item sql.Item) {
	free := (s.windows == nil && (s.grouped || !s.combines())) || (s.windows != nil && s.windows.of.Inclusive && s.needsBounds(item.Expr))
	if isBound(item.As.Text) && free {
		s.items = append(s.items, item)
	}
}
