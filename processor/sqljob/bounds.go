package sqljob

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file makes values of the bounds of windows. A stage can't read the bounds of the windows that it cuts, but the next one can. And
// they can be computed from a row's time, which needs no watermark: such rows are for all time, and none is late.

// inclusiveOption puts events that are exactly one gap apart into one session. The job's gap is then a millisecond longer.
const inclusiveOption = "window.inclusive"

// follow tells windows what the view's options say of them.
func (w *windowing) follow(options []sql.Option) error {
	w.moved = optionAt(options, "window.offset") != nil || (optionAt(options, "window.zone") != nil && !w.dividesZones())
	if w.moved {
		w.moves = textAt(options, "window.zone") + " " + textAt(options, "window.offset")
	}
	set := optionAt(options, inclusiveOption)
	if set != nil && set.Kind != sql.Bool {
		return sql.Errorf(set, sql.WrongValue, "true or false", "%s is %q", inclusiveOption, strict.Shorten(set.Text))
	}
	w.inclusive = set != nil && set.Text == "true" && w.call.Kind == "session" && w.interval(0).Months == 0
	if w.inclusive {
		w.node.part("session").value = strict.FormatDuration(w.interval(0).Millis + 1)
	}
	return nil
}

// dividesZones reports whether the windows are the same in every time zone.
func (w *windowing) dividesZones() bool {
	size := w.interval(0).Millis
	return w.call.Kind == "tumble" && size > 0 && zoneStep%size == 0
}

// interval returns an interval of the call, or an empty one if it is left out.
func (w *windowing) interval(i int) *sql.Interval {
	if i < len(w.call.Args) {
		return w.call.Args[i].(*sql.Interval)
	}
	return &sql.Interval{Pos: w.call.Pos}
}

// calendarUnits has the lengths in months that date_trunc knows.
var calendarUnits = map[int64]string{1: "month", 3: "quarter", 12: "year"}

// computable reports whether the bounds follow from a row's time and the call alone.
func (w *windowing) computable() bool {
	step := w.interval(0)
	switch {
	case w.call.Kind == "session" || w.moved:
		return false
	case len(w.call.Args) == 1 && calendarUnits[step.Months] != "":
		return true
	}
	return step.Millis > 0 && w.interval(1).Months == 0 && w.interval(2).Months == 0 &&
		(w.call.Kind != "cumulate" || w.interval(1).Millis%step.Millis == 0)
}

// floor returns the last multiple of a step that is not after a time, counted from the call's offset.
func (w *windowing) floor(time sql.Expr, step *sql.Interval) sql.Expr {
	if unit := calendarUnits[step.Months]; unit != "" {
		return callAt(w.call, "date_trunc", &sql.Literal{Pos: step.Pos, Kind: sql.String, Text: unit}, time)
	}
	offset := w.interval(len(windows[w.call.Kind].fields) - 1)
	return callAt(w.call, "date_bin", step, time, callAt(w.call, scalar.OfMillis, number(offset, offset.Millis)))
}

func callAt(at sql.Node, name string, args ...sql.Expr) *sql.Call {
	return &sql.Call{Pos: at.Place(), Name: name, Args: args}
}

func infix(x sql.Expr, op string, y sql.Expr) sql.Expr {
	return &sql.Binary{Pos: x.Place(), Op: op, X: x, Y: y}
}

// boundItems returns window_start, window_end and window_time.
func boundItems(start, end sql.Expr) []sql.Item {
	at := start.Place()
	return []sql.Item{
		{Expr: start, As: sql.Name{Pos: at, Text: windowStart}},
		{Expr: end, As: sql.Name{Pos: at, Text: windowEnd}},
		{Expr: infix(end, "-", &sql.Interval{Pos: at, Millis: 1}), As: sql.Name{Pos: at, Text: windowTime}},
	}
}

// tumbled returns the boundItems of a time's tumbling window.
func (w *windowing) tumbled(time sql.Expr) []sql.Item {
	start := w.floor(time, w.interval(0))
	return boundItems(start, infix(start, "+", w.interval(0)))
}

// windowsAsColumns gives each row of a stage once for each of its windows, with their bounds as columns. r names the rows.
func (p *planner) windowsAsColumns(s *stage, r *relation, w *windowing, time sql.Expr) (*stage, error) {
	step, size := w.interval(0), w.interval(1)
	r.hidden = w.tumbled(time)
	if w.call.Kind != "tumble" {
		first, last := w.floor(infix(time, "-", size), step), time // of the starts
		if w.call.Kind == "cumulate" {
			first = w.floor(time, step) // of the ends
			last = infix(w.floor(time, size), "+", size)
		}
		rows, item, err := p.explode(s, callAt(w.call, scalar.Steps, infix(first, "+", step), last, number(step, step.Millis)), &time)
		if err != nil {
			return nil, err
		}
		if rows != s {
			r.source = nil
		}
		s = rows
		var bound sql.Expr = callAt(w.call, scalar.OfMillis, item)
		if w.typ.IsLocal() {
			bound = sql.Fill(w.call, "$1::timestamp", bound)
		}
		r.hidden = boundItems(bound, infix(bound, "+", size))
		if w.call.Kind == "cumulate" {
			r.hidden = boundItems(w.floor(time, size), bound)
		}
	}
	s.items = append(lists.Filter(s.items, func(item sql.Item) bool { return w.find(item.As.Text) == nil }), r.hidden[:2]...)
	return s, nil
}

// readBounds returns the rows of a stage with aggregates whose HAVING may name the bounds of its windows. more is as for close.
func (s *stage) readBounds(more []*sql.Expr) (*stage, error) {
	if s.plain {
		return s, nil
	}
	s.computeBounds()
	own, later := take(sql.Conjuncts(s.having), s.needsBounds)
	if later == nil {
		return s, nil
	}
	s.having = allOf(own)
	where := allOf(later)
	next, err := s.close(append(more, &where)...)
	if err != nil {
		return nil, err
	}
	return next.filter(where)
}

// computeBounds lets the condition and the aggregates of a stage read the bounds of the tumbling windows that it cuts.
func (s *stage) computeBounds() {
	w := s.windows
	if !s.cuts() || w.time == nil || w.call.Kind != "tumble" || !w.computable() {
		return
	}
	computed := func(e sql.Expr) sql.Expr {
		item, _ := lists.Find(w.tumbled(w.time), func(item sql.Item) bool { return item.As.Text == w.nameOf(e) })
		return item.Expr
	}
	inAggregates := func(e sql.Expr) sql.Expr {
		switch {
		case sql.HasOver(e):
			return e
		case scalar.Aggregates(e):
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
	return !isConstant(e) && first(e, func(e sql.Expr) bool { return isName(e) || (columnOf(e) != nil && w.nameOf(e) == "") }) == nil
}

// needsReader reports whether only a further stage can give an item of the last one.
func (s *stage) needsReader(item sql.Item) bool {
	if s.plain || s.isOwnBound(item) || !s.combines() || (s.union != nil && !s.grouped) {
		return false
	}
	return s.needsBounds(item.Expr) || (isBound(item.As.Text) && (!s.grouped || s.windows != nil))
}

// showBound keeps for queries an item with the name of a bound that flat sinks get under another. It does so only where that adds no stage.
func (s *stage) showBound(item sql.Item) {
	free := (s.windows == nil && (s.grouped || !s.combines())) || (s.windows != nil && s.windows.inclusive && s.needsBounds(item.Expr))
	if isBound(item.As.Text) && free {
		s.items = append(s.items, item)
	}
}
