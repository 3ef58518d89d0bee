package sqljob

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// windows has the field of the job file for each interval of a window's call. Only the offset may be left out.
var windows = map[string]struct {
	fields []string
	usage  string
}{
	"tumble":   {[]string{"tumbling", "offset"}, "TUMBLE(source, time, size [, offset])"},
	"hop":      {[]string{"every", "hopping", "offset"}, "HOP(source, time, slide, size [, offset])"},
	"cumulate": {[]string{"every", "cumulative", "offset"}, "CUMULATE(source, time, step, size [, offset])"},
	"session":  {[]string{"session"}, "SESSION(source, time, gap)"},
}

const windowStart, windowEnd, windowTime = "window_start", "window_end", "window_time"

const (
	day      = 24 * 3600 * 1000
	zoneStep = 15 * 60 * 1000 // the offsets of zones are multiples of it
)

func isBound(name string) bool { return name == windowStart || name == windowEnd }

// windowing is the windows that rows are in.
type windowing struct {
	call   *sql.Window
	typ    sqltype.Type // of the bounds
	node   *node        // nil in the stages after the one that cuts them
	bounds []*column    // with window_time, which is a window's last millisecond
	// partition has the columns of a session's PARTITION BY.
	partition []sql.Expr
	// ofStarts has the windows whose window_start these go by, or is nil.
	ofStarts *windowing

	time      sql.Expr // of the rows that are cut, if the stage has it
	moved     bool     // by the view's zone or offset
	inclusive bool     // see inclusiveOption
	moves     string   // those two options, if it is moved
}

// newWindowing returns the windows of a call. Their bounds have only a type, since no expression of their own stage can read them.
func newWindowing(call *sql.Window, typ sqltype.Type) *windowing {
	w := &windowing{call: call, typ: typ}
	for _, name := range []string{windowStart, windowEnd, windowTime} {
		w.bounds = append(w.bounds, &column{Expr: scalar.Expr{Type: typ}, name: name, notNull: true, windows: w})
	}
	return w
}

// next returns the windows as the next stage sees them. It is nil if w is.
func (w *windowing) next() *windowing {
	if w == nil {
		return nil
	}
	next := newWindowing(w.call, w.typ)
	end := scalar.Field(w.typ, windowEnd)
	next.inclusive, next.moves = w.inclusive, w.moves
	if w.inclusive {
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
	return w != nil && other != nil && w.call.Kind != "session" && w.call.Kind == other.call.Kind && w.moves == other.moves &&
		slices.EqualFunc(w.call.Args, other.call.Args, sql.Equal)
}

// afterTime returns by how many milliseconds a bound follows window_time, and whether that is the same in all windows.
func (w *windowing) afterTime(bound string) (ms int64, ok bool) {
	switch {
	case w.inclusive:
		return 0, false
	case bound == windowTime:
		return 0, true
	case bound == windowEnd:
		return 1, true
	case w.call.Kind != "tumble" && w.call.Kind != "hop":
		return 0, false
	}
	size := w.call.Args[len(windows[w.call.Kind].fields)-2].(*sql.Interval).Millis
	return 1 - size, size%day != 0 // local days differ in length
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
	size := slices.Index(windows[w.call.Kind].fields, "offset") - 1
	return size >= 0 && w.call.Args[size].(*sql.Interval).Millis%day == 0
}

// within reports whether each of the windows lies wholly in the outer ones that have its start.
func (w *windowing) within(outer *windowing) bool {
	if w.call.Kind != "tumble" || len(w.call.Args) > 1 {
		return false
	}
	size := w.call.Args[0].(*sql.Interval)
	return lists.All(outer.call.Args, func(e sql.Expr) bool {
		i := e.(*sql.Interval)
		if size.Months > 0 {
			return i.Millis == 0 && i.Months%size.Months == 0
		}
		return size.Millis > 0 && i.Millis%size.Millis == 0 && (i.Months == 0 || day%size.Millis == 0)
	})
}

// placeByStart has the stage go by its rows' window_start, if the view's options have moved its windows so that the inner ones may not lie
// within them. Otherwise a row's last millisecond gives the same.
func (s *stage) placeByStart() {
	w := s.windows
	if w == nil || w.ofStarts == nil {
		return
	}
	inner := w.ofStarts.call.Args[0].(*sql.Interval).Millis
	zoned := w.node.part("zone") != nil && inner%day != 0 && zoneStep%inner != 0 // windows of days have the zone too
	shifted := w.node.part("offset") != nil && len(w.call.Args) < len(windows[w.call.Kind].fields)
	if zoned || shifted {
		s.in.node.add(text(w.call, "time", windowStart))
	}
}

// cut puts the rows of a stage into the windows of a call. r names its columns.
func (p *planner) cut(s *stage, r *relation, call *sql.Window) (*stage, error) {
	time, err := namespace{r}.find(&sql.Column{Pos: call.Time.Pos, Path: []sql.Name{call.Time}})
	if err != nil {
		return nil, err
	}
	w := newWindowing(call, p.typeOfBounds(s, time.Expr))
	w.node, err = windowNode(call)
	if err != nil {
		return nil, err
	}
	if err := w.follow(p.options); err != nil {
		return nil, err
	}
	if t, err := s.typeOfItem(time.Expr); err == nil && !t.IsTime() && t.Kind != sqltype.Any {
		return nil, sql.Errorf(call.Time, sql.WrongType, "a TIMESTAMP, which a computed column can make of it", "time column %s must be timestamp, not %s", call.Time.Written, t)
	}
	if p.choices.asColumns[call] {
		return p.windowsAsColumns(s, r, w, time.Expr)
	}
	if err := s.requireTime(time.Expr, call.Time, w); err != nil && w.computable() {
		if a, ok := errors.AsType[avoidable](err); ok {
			p.choices.untimed = append(p.choices.untimed, untimed{call, a.revise})
		}
		return nil, orAsColumns(err, w)
	} else if err != nil {
		return nil, err
	}
	if !s.combines() {
		w.time = time.Expr
	}
	for _, name := range call.PartitionBy {
		item, err := namespace{r}.find(&sql.Column{Pos: name.Pos, Path: []sql.Name{name}})
		if err != nil {
			return nil, err
		}
		w.partition = append(w.partition, item.Expr)
	}
	if call.Kind == "session" && !s.readsTopic() {
		return nil, sql.Errorf(call, sql.Unsupported, "a second job that reads these rows", "sessions of aggregates, of a join or of a union are not supported")
	}
	if s, err = s.reader(); err != nil {
		return nil, err
	}
	s.windows = w
	s.items = lists.Filter(s.items, func(item sql.Item) bool {
		return w.find(item.As.Text) == nil || item.As.Text == windowTime && r.source != nil
	})
	for _, c := range w.bounds[:2] {
		s.items = append(s.items, sql.Item{Expr: c.at(call), As: sql.Name{Pos: call.Pos, Text: c.name}})
	}
	return s, nil
}

// typeOfBounds returns the type of the bounds of windows that go by a time. Those of a view with a zone are instants, as that takes its
// times to be.
func (p *planner) typeOfBounds(s *stage, time sql.Expr) sqltype.Type {
	t, err := s.typeOfItem(time)
	if err != nil || optionAt(p.options, "window.zone") != nil {
		return timestamp
	}
	return scalar.ZonedAs(timestamp, t)
}

// requireTime checks that e is the time by which the rows of a stage fall into the windows w.
func (s *stage) requireTime(e sql.Expr, name sql.Name, w *windowing) error {
	own := s.windows
	switch {
	case own != nil && own.node != nil && !s.grouped && s.join == nil:
		return sql.Errorf(w.call, sql.Unsupported, "GROUP BY the inner windows first", "windows of records that are in windows already are not supported")
	case own != nil:
		if bound := own.nameOf(e); (bound == windowTime && !own.inclusive) || (bound == windowStart && own.within(w)) {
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

func misplacedBound(at sql.Node, name string) error {
	return sql.Errorf(at, sql.Unsupported, "it alone in SELECT and GROUP BY, with a window after FROM; a query of the rows can compute with it",
		"%s can't be used here", name)
}

func globalWindow(at sql.Node) *node { return mapping(at, "window", bare(at, "global", "true")) }

func windowNode(call *sql.Window) (*node, error) {
	form := windows[call.Kind]
	if n := len(call.Args); n > len(form.fields) || n < len(form.fields) && form.fields[n] != "offset" {
		return nil, sql.Errorf(call, sql.Syntax, form.usage, "%s with %d arguments", strings.ToUpper(call.Kind), n+2)
	}
	if call.PartitionBy != nil && call.Kind != "session" {
		return nil, sql.Errorf(call.PartitionBy[0], sql.Syntax, "GROUP BY alone", "only SESSION has PARTITION BY")
	}
	window := mapping(call, "window")
	for i, arg := range call.Args {
		length, err := lengthOf(arg)
		if err != nil {
			return nil, err
		}
		window.add(text(arg, form.fields[i], length))
	}
	if form.fields[0] == "every" {
		step, size := call.Args[0].(*sql.Interval), call.Args[1].(*sql.Interval)
		if step.Months > size.Months || step.Months == size.Months && step.Millis > size.Millis {
			return nil, sql.Errorf(step, sql.WrongValue, form.usage, "the first interval is longer than the second")
		}
	}
	window.order("*", "every", "offset")
	return window, nil
}

// lengthOf returns an interval as a job file has it.
func lengthOf(e sql.Expr) (string, error) {
	const century = 100 * 365 * day
	i, ok := e.(*sql.Interval)
	switch {
	case !ok:
		return "", sql.Errorf(e, sql.WrongType, "one such as INTERVAL '5' MINUTE", "the length of a window must be a constant interval")
	case i.Months != 0 && i.Millis != 0:
		return "", sql.Errorf(e, sql.WrongValue, "whole months, or no months", "the interval has both months and shorter units")
	case max(i.Millis, -i.Millis) > century:
		return "", sql.Errorf(e, sql.WrongValue, "at most a hundred years", "the interval is too long")
	case i.Months == 0:
		return strict.FormatDuration(i.Millis), nil
	case i.Months%12 == 0:
		return fmt.Sprintf("%dy", i.Months/12), nil
	}
	return fmt.Sprintf("%dmo", i.Months), nil
}
