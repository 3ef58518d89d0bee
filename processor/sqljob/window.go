package sqljob

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// windowFields has the field of the job file for each interval of a window's call. Only the offset may be left out.
var windowFields = map[string][]string{
	logical.Tumble:   {"tumbling", "offset"},
	logical.Hop:      {"every", "hopping", "offset"},
	logical.Cumulate: {"every", "cumulative", "offset"},
	logical.Session:  {"session"},
}

const windowStart, windowEnd, windowTime = logical.WindowStart, logical.WindowEnd, logical.WindowTime

const day = logical.Day

func isBound(name string) bool { return name == windowStart || name == windowEnd }

// windowing is the windows that rows are in, as one stage sees them.
type windowing struct {
	of     *logical.Window
	call   *sql.Window
	typ    sqltype.Type // of the bounds
	node   *node        // nil in the stages after the one that cuts them
	bounds []*column    // with window_time, which is a window's last millisecond
	// partition has the columns of a session's PARTITION BY.
	partition []sql.Expr
	// ofStarts has the windows whose window_start these go by, or is nil.
	ofStarts    *windowing
	time        sql.Expr // of the rows that are cut
	followsZone bool     // followZone has given them an offset
}

// newWindowing returns the windows of a call. Their bounds have only a type, since no expression of their own stage can read them.
func newWindowing(of *logical.Window) *windowing {
	w := &windowing{of: of, call: of.Call, typ: of.Bounds[0].Type}
	for _, name := range []string{windowStart, windowEnd, windowTime} {
		w.bounds = append(w.bounds, &column{Expr: scalar.Expr{Type: w.typ}, name: name, notNull: true, windows: w})
	}
	return w
}

// next returns the windows as the next stage sees them. It is nil if w is.
func (w *windowing) next() *windowing {
	if w == nil {
		return nil
	}
	next := newWindowing(w.of)
	end := scalar.Field(w.typ, windowEnd)
	if w.of.Inclusive {
		end = scalar.Unpack(scalar.Infix(scalar.Pack(end), "-", scalar.Whole(1), bigint), w.typ)
	}
	next.find(windowStart).Expr = scalar.Field(w.typ, windowStart)
	next.find(windowEnd).Expr = end
	next.find(windowTime).Expr = scalar.Unpack(scalar.Infix(scalar.Pack(end), "-", scalar.Whole(1), bigint), w.typ)
	return next
}

// find returns the bound of a name, or nil. w may be nil.
func (w *windowing) find(name string) *column {
	if w == nil {
		return nil
	}
	c, _ := lists.Find(w.bounds, func(c *column) bool { return c.name == name })
	return c
}

// nameOf returns the name of the bound that an expression consists of, or "". w may be nil.
func (w *windowing) nameOf(e sql.Expr) string {
	if c := columnOf(e); c != nil && w.find(c.name) == c {
		return c.name
	}
	return ""
}

// isWindow reports whether an expression is a bound of any windows.
func isWindow(e sql.Expr) bool { return columnOf(e) != nil && columnOf(e).windows != nil }

// as returns an expression with the bounds of other windows in place of its own. It changes nothing if either is nil.
func (w *windowing) as(other *windowing, e sql.Expr) sql.Expr {
	return sql.Rewrite(e, func(e sql.Expr) sql.Expr {
		if bound := other.find(w.nameOf(e)); bound != nil {
			return bound.at(e)
		}
		return nil
	})
}

// same reports whether both are windows, and the same ones whatever the records are.
func (w *windowing) same(other *windowing) bool {
	return w != nil && other != nil && w.of.Same(other.of)
}

// apart reports whether expressions tell the windows apart, and returns those that are no bounds. w may be nil.
func (w *windowing) apart(by []sql.Expr) (rest []sql.Expr, ok bool) {
	rest = lists.Filter(by, func(e sql.Expr) bool { return w.nameOf(e) == "" })
	// One bound is enough, except that cumulative windows share their start.
	return rest, slices.ContainsFunc(by, func(e sql.Expr) bool {
		return w.nameOf(e) != "" && (w.nameOf(e) != windowStart || w.call.Kind != "cumulate")
	})
}

// ofDays reports whether the stage cuts windows whose length is whole days or months. w may be nil.
func (w *windowing) ofDays() bool {
	if w == nil || w.node == nil {
		return false
	}
	size := slices.Index(windowFields[w.call.Kind], "offset") - 1
	return size >= 0 && w.call.Args[size].(*sql.Interval).Millis%day == 0
}

// placeByStart has the stage go by its rows' window_start, if the view's options have moved its windows so that the inner ones may not lie
// within them. Otherwise a row's last millisecond gives the same.
func (s *stage) placeByStart() {
	w := s.windows
	if w == nil || w.ofStarts == nil {
		return
	}
	inner := w.ofStarts.call.Args[0].(*sql.Interval).Millis
	zoned := s.windowZone() != nil && inner%day != 0 && bind.ZoneStep%inner != 0 // windows of days have the zone too
	shifted := w.followsZone || hasOption(s.options, "window", "offset")
	if zoned || shifted {
		s.in.node.add(text(w.call, "time", windowStart))
	}
}

// window returns rows with the bounds of their windows. The node after it groups or joins them, unless the bounds are computed columns.
func (p *planner) window(n *logical.Window) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	w := newWindowing(n)
	cut := o.cut
	if p.AsColumns[n] {
		cut = o.windowsAsColumns
	}
	bounds, err := cut(w)
	if err != nil {
		return nil, err
	}
	_, ofScan := n.Input.(*logical.Scan)
	stays := func(item sql.Item) bool { return w.find(item.As.Text) == nil || (item.As.Text == windowTime && ofScan) }
	o.rows.items = append(lists.Filter(o.rows.items, stays), bounds[:2]...)
	o.add(n.Bounds, sql.Expressions(bounds))
	return o, nil
}

// cut has the operand's stage put its rows into windows, and returns their bounds.
func (o *operand) cut(w *windowing) ([]sql.Item, error) {
	if err := o.rows.requireTime(o.expr(w.of.Time), w.call.Time, w); err != nil {
		return nil, err
	}
	if w.call.Kind == logical.Session && !o.rows.readsTopic() {
		return nil, sql.Errorf(w.call, sql.Unsupported, "GROUP BY window_start in the query that has SESSION", "sessions of aggregates, of a join or of a union are not supported here")
	}
	if err := o.advance((*stage).reader); err != nil {
		return nil, err
	}
	w.node, w.time, w.partition = windowNode(w.of), o.expr(w.of.Time), o.exprs(w.of.Partition)
	o.rows.windows = w
	return lists.Map(w.bounds, func(c *column) sql.Item {
		return sql.Item{Expr: c.at(w.call), As: sql.Name{Pos: w.call.Pos, Text: c.name}}
	}), nil
}

// requireTime checks that e is the time by which the rows of a stage fall into the windows w.
func (s *stage) requireTime(e sql.Expr, name sql.Name, w *windowing) error {
	own := s.windows
	switch {
	case own != nil && own.node != nil && !s.grouped && s.join == nil:
		return sql.Errorf(w.call, sql.Unsupported, "GROUP BY the inner windows first", "windows of records that are in windows already are not supported")
	case own != nil:
		if bound := own.nameOf(e); (bound == windowTime && !own.of.Inclusive) || (bound == windowStart && own.of.Within(w.of)) {
			if bound == windowStart {
				w.ofStarts = own
			}
			return nil
		}
		return sql.Errorf(name, sql.WrongValue, "window_time, the last millisecond of a row's window", "%s is not the time of these rows", name.Written)
	case s.join != nil:
		return s.requirePairTime(e, name)
	case s.goesBy(e):
		return nil
	case s.followsRows(), !s.grouped && (s.union != nil || (s.in.before != nil && !s.in.before.grouped)):
		return notTheTime(name)
	case s.grouped || s.in.before != nil || s.in.table:
		return sql.Errorf(w.call, sql.Unsupported, "windows in the query that these rows come from; or the source's option unique, to drop repeats",
			"these rows are for all time, and have no time of their own")
	}
	return s.in.requireEventTime(e, name)
}

func notTheTime(name sql.Name) error {
	return sql.Errorf(name, sql.WrongValue, "an event time that has only passed keep-first deduplication, OVER, lookups, joins within an interval and UNION ALL; or window_time",
		"%s is not the time of these rows", name.Written)
}

func globalWindow(at sql.Node) *node { return mapping(at, "window", bare(at, "global", "true")) }

func windowNode(w *logical.Window) *node {
	window := mapping(w, "window")
	for i, field := range windowFields[w.Call.Kind][:len(w.Call.Args)] {
		length := *w.Interval(i)
		if w.Inclusive { // the job's gap is a millisecond longer
			length.Millis++
		}
		window.add(text(length, field, formatLength(&length)))
	}
	window.order("*", "every", "offset")
	return window
}

// formatLength returns an interval that has passed logical.CheckLength as a job file has it.
func formatLength(i *sql.Interval) string {
	switch {
	case i.Months == 0:
		return strict.FormatDuration(i.Millis)
	case i.Months%12 == 0:
		return fmt.Sprintf("%dy", i.Months/12)
	}
	return fmt.Sprintf("%dmo", i.Months)
}
