package logical

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// The kinds of windows.
const Tumble, Hop, Cumulate, Session = "tumble", "hop", "cumulate", "session"

// The columns that windows add. WindowTime is a window's last millisecond.
const WindowStart, WindowEnd, WindowTime = "window_start", "window_end", "window_time"

// BoundNames has those in their order.
var BoundNames = []string{WindowStart, WindowEnd, WindowTime}

// LastMillisecond returns the WindowTime for a WindowEnd.
func LastMillisecond(end sql.Expr) sql.Expr {
	return sql.Infix(end, "-", &sql.Interval{Pos: end.Place(), Millis: 1})
}

// Day is the length of a day, in milliseconds.
const Day = 24 * 3600 * 1000

// Window gives each row once for each window that its time falls in, with the bounds of that window.
//
// Windows close when the watermark passes them, if they go by the event time and the next node groups or joins by them. Otherwise their
// bounds are computed columns, and the rows are for all time; see Timing.
type Window struct {
	sql.Pos
	Input     Node
	Call      *sql.Window // its arguments are intervals
	Time      sql.Expr
	Partition []sql.Expr // of sessions
	Bounds    []*Column  // one for each of BoundNames
	// Moves has the zone and the offset of the view, if they give the windows other bounds than the call does. Otherwise it is "".
	Moves string
	// Inclusive says that events which are exactly one gap apart are in one session.
	Inclusive bool
}

// Columns implements Node.
func (w *Window) Columns() []*Column { return slices.Concat(w.Input.Columns(), w.Bounds) }

// Exprs implements Node.
func (w *Window) Exprs() []sql.Expr { return w.Partition }

func (w *Window) inputs() []*Node                 { return []*Node{&w.Input} }
func (w *Window) sources(func(*Column, sql.Expr)) {}

// Interval returns an interval of the call, or an empty one if it is left out.
func (w *Window) Interval(i int) *sql.Interval {
	if i < len(w.Call.Args) {
		return w.Call.Args[i].(*sql.Interval)
	}
	return &sql.Interval{Pos: w.Pos}
}

// Size returns the length of the longest window, or the gap of sessions.
func (w *Window) Size() *sql.Interval {
	if w.Call.Kind == Hop || w.Call.Kind == Cumulate {
		return w.Interval(1)
	}
	return w.Interval(0)
}

// CalendarUnits has the lengths in months that date_trunc knows.
var CalendarUnits = map[int64]string{1: "month", 3: "quarter", 12: "year"}

// Computable reports whether the bounds follow from a row's time and the call alone.
func (w *Window) Computable() bool {
	step := w.Interval(0)
	switch {
	case w.Call.Kind == Session || w.Moves != "":
		return false
	case len(w.Call.Args) == 1 && CalendarUnits[step.Months] != "":
		return true
	}
	return step.Millis > 0 && w.Interval(1).Months == 0 && w.Interval(2).Months == 0 &&
		(w.Call.Kind != Cumulate || w.Interval(1).Millis%step.Millis == 0)
}

// Same reports whether both are windows, and the same ones whatever the records are.
func (w *Window) Same(other *Window) bool {
	return w != nil && other != nil && w.Call.Kind != Session && w.Call.Kind == other.Call.Kind && w.Moves == other.Moves &&
		slices.EqualFunc(w.Call.Args, other.Call.Args, sql.Equal)
}

// Within reports whether each of the windows lies wholly in the outer ones that have its start.
func (w *Window) Within(outer *Window) bool {
	if w.Call.Kind != Tumble || len(w.Call.Args) > 1 {
		return false
	}
	size := w.Size()
	return lists.All(outer.Call.Args, func(e sql.Expr) bool {
		i := e.(*sql.Interval)
		if size.Months > 0 {
			return i.Millis == 0 && i.Months%size.Months == 0
		}
		return size.Millis > 0 && i.Millis%size.Millis == 0 && (i.Months == 0 || Day%size.Millis == 0)
	})
}

// AfterTime returns by how many milliseconds a bound follows window_time, and whether that is the same in all windows.
func (w *Window) AfterTime(bound string) (ms int64, ok bool) {
	switch {
	case w.Inclusive:
		return 0, false
	case bound == WindowTime:
		return 0, true
	case bound == WindowEnd:
		return 1, true
	case !w.hasOneSize():
		return 0, false
	}
	return 1 - w.Size().Millis, w.Size().Millis%Day != 0 // local days differ in length
}

func (w *Window) hasOneSize() bool { return w.Call.Kind == Tumble || w.Call.Kind == Hop }

// factOf returns the fact of a bound.
func (w *Window) factOf(bound string) Fact {
	f := Fact{NotNull: true, Bound: bound, ofBounds: true}
	if ms, ok := w.AfterTime(bound); ok {
		f.Timed, f.Offset, f.rises = true, ms, risesEvenly
	} else if w.hasOneSize() {
		f.rises = risesInTurn
	}
	return f
}

func (w *Window) derive(d *Deriver) *Properties {
	p := d.read(w.Input)
	if !d.AsColumns[w] {
		p.leaveWindows()
		p.keepTimes(none)
		p.Window, p.Ungrouped, p.filtersBounds, p.Global = w, true, false, false
	} else if w.Call.Kind != Tumble {
		p.explode()
	}
	for _, c := range w.Bounds {
		p.facts[c] = w.factOf(c.Name.Text)
		if d.AsColumns[w] {
			p.facts[c] = Fact{computedBy: w}
		}
	}
	start, end, time := w.Bounds[0], w.Bounds[1], w.Bounds[2]
	p.unite(end, time)
	if w.hasOneSize() {
		p.unite(end, start)
	}
	if w.Call.Kind == Hop || w.Call.Kind == Cumulate {
		p.Keys = nil
	}
	return p
}

func (w *Window) need(*Deriver) need {
	n := need{input: w.Input, time: w.Time, level: optional, met: w.isTimeOf}
	if !w.Computable() {
		n.level = required
	}
	return n
}

// isTimeOf reports whether the windows go by the event time of some rows.
func (w *Window) isTimeOf(p *Properties) bool {
	f := p.Fact(w.Time)
	if p.Window == nil {
		return f.IsEventTime()
	}
	return !p.Ungrouped && ((f.Bound == WindowTime && f.Timed) || (f.Bound == WindowStart && p.Window.Within(w)))
}

func (w *Window) takesWindows(d *Deriver) bool {
	rows := d.Of(w.Input)
	return !rows.readsBounds(w.Time) && (w.Call.Kind == Tumble || rows.explodesInPlace())
}

func (w *Window) describe(d *Deriver) string {
	text := fmt.Sprintf("Window %s(%s)", strings.ToUpper(w.Call.Kind), format(append([]sql.Expr{w.Time}, w.Call.Args...)...))
	text += clause("PARTITION BY", w.Partition...) + " AS " + names(w.Bounds)
	if d.AsColumns[w] {
		text += ", which never closes"
	}
	return text
}

// hasOwnWindows reports whether the ungrouped rows of a node have got their windows in its own SELECT, and not in a view or a subquery.
func hasOwnWindows(n Node) bool {
	switch n.(type) {
	case *Window:
		return true
	case *View:
		return false
	}
	return hasOwnWindows(Inputs(n)[0])
}
