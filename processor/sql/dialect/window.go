package dialect

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/meaning"
)

const windowStart, windowEnd, windowTime = "window_start", "window_end", "window_time"

func isBound(name string) bool { return name == windowStart || name == windowEnd || name == windowTime }

// cut translates a window after FROM, and gives its relation the bounds.
func (sc *scope) cut(r *relation, w *sql.Window) *sql.Window {
	alone := &scope{result: sc.result, relations: []*relation{r}}
	by := alone.mustFind(reference(w.Time))
	out, bound := sc.windowBy(by.column, *w)
	out.PartitionBy = nil
	for _, n := range w.PartitionBy {
		out.PartitionBy = append(out.PartitionBy, named(n, alone.mustFind(reference(n)).name))
	}
	added := []*column{{name: windowStart, typ: bound}, {name: windowEnd, typ: bound}}
	if sc.isFlink() {
		added = append(added, &column{name: windowTime, typ: by.typ})
	}
	kept := lists.Filter(r.columns, func(c *column) bool { return sc.columnsNamed(added, named(w, c.name)) == nil })
	r.columns = append(kept, added...)
	return out
}

// windowBy translates windows that go by a column, and returns the type of their bounds.
func (r *result) windowBy(by *column, w sql.Window) (*sql.Window, meaning.Type) {
	r.useAsTime(by)
	r.followFiring(by, w)
	w.Time = named(w.Time, by.name)
	w.Args = lists.Map(w.Args, func(e sql.Expr) sql.Expr {
		i, ok := sql.AsInterval(e)
		if !ok {
			refuse(e, "one such as INTERVAL '5' MINUTE", "this is no interval")
		}
		return i
	})
	if by.isArrival() {
		r.note(w, "replaced: windows of processing time by those of Kafka's timestamps")
	}
	if !r.isFlink() {
		return &w, by.typ
	}
	if w.Kind == "session" {
		r.set(w, "window.inclusive", "true")
	}
	local := r.Zone != "" && by.typ.IsInstant()
	if local {
		r.checkClocks(&w)
	}
	r.align(&w, local)
	if local { // Flink's bounds are local times. These instants become the same wherever they are shown
		return &w, by.typ
	}
	return &w, r.typeNamed("timestamp", 3)
}

const day = 24 * 3600 * 1000

// align has windows begin where Flink's do: by the clocks of the script's zone if they are local, and else by UTC.
func (r *result) align(w *sql.Window, local bool) {
	if w.Kind == "session" || len(w.Args) == 0 {
		return
	}
	period := w.Args[0].(*sql.Interval).Millis // after which a window begins
	size := period
	if w.Kind != "tumble" && len(w.Args) > 1 {
		size = w.Args[1].(*sql.Interval).Millis
	}
	if w.Kind == "cumulate" {
		period = size
	}
	switch {
	case period%day == 0 && local:
		r.set(w, "window.zone", r.Zone)
	case size%day == 0:
		r.daysInUTC = true
	}
	if r.daysInUTC && slices.ContainsFunc(r.options, func(o sql.Option) bool { return nameOf(o) == "window.zone" }) {
		refuse(w, "one kind in a query", "windows of both local days and days in UTC are not supported")
	}
	if !local || period%day == 0 {
		return
	}
	winter, summer := offsets(r.Zone)
	switch hasOffset := len(w.Args) > 2 || (w.Kind == "tumble" && len(w.Args) > 1); {
	case winter%period == 0 && summer%period == 0:
	case winter == summer && !hasOffset:
		w.Args = append(w.Args, &sql.Interval{Pos: w.Pos, Millis: -winter % period})
	default:
		refuse(w, "whole days, or a length that divides the zone's offsets", "these windows in the time zone %s are not supported", r.Zone)
	}
}

// checkClocks refuses local windows if their zone has summer time, unless they step by whole days.
// Flink cuts them by its clocks, and Watershed by real time.
func (r *result) checkClocks(w *sql.Window) {
	if len(w.Args) == 0 || (w.Kind != "session" && w.Args[0].(*sql.Interval).Millis%day == 0) {
		return
	}
	if winter, summer := offsets(r.Zone); winter != summer && r.Edition >= Faithful {
		refuse(w, "steps of whole days, or a time zone without summer time, such as UTC",
			"these windows in the time zone %s are not supported, since Flink merges the hour that repeats", r.Zone)
	}
}

// offsets returns by how many milliseconds a known zone is ahead of UTC. The year is fixed, since a translation must not change.
func offsets(name string) (january, july int64) {
	location := must(zone.Load(name))
	in := func(month time.Month) int64 {
		_, seconds := time.Date(2026, month, 1, 0, 0, 0, 0, location).Zone()
		return int64(seconds) * 1000
	}
	return in(time.January), in(time.July)
}

// checkSessions refuses sessions of all keys together whose rows are of each key. Watershed would give each key its own.
func checkSessions(q *sql.Select) {
	w := q.From.Window
	if w == nil || w.Kind != "session" || w.PartitionBy != nil {
		return
	}
	onlyBounds := lists.All(q.GroupBy, func(e sql.Expr) bool {
		c, ok := e.(*sql.Column)
		return ok && isBound(c.Path[len(c.Path)-1].Text)
	})
	if q.GroupBy == nil || !onlyBounds {
		refuse(w, "PARTITION BY with the columns of GROUP BY", "sessions that several keys share are not supported")
	}
}

// groupWindow is TUMBLE, HOP or SESSION in GROUP BY.
type groupWindow struct {
	call        *sql.Call
	bound, time meaning.Type
}

func isGroupWindow(e sql.Expr) bool { return isCall(e, "tumble", "hop", "session") }

var boundCall = regexp.MustCompile(`^(tumble|hop|session)_(start|end|rowtime|proctime)$`)

// gathered is a subquery of the columns that a query reads of its relations.
type gathered struct{ rows }

// handOn returns the subquery's column for an expression.
func (g *gathered) handOn(e sql.Expr, c column) *sql.Column {
	if i := slices.IndexFunc(g.Items, func(item sql.Item) bool { return sql.Equal(item.Expr, e) }); i >= 0 {
		return reference(named(e, gatheredName), named(e, g.columns[i].name))
	}
	if isBound(c.name) {
		c.name = "inner_" + c.name
	}
	return reference(named(e, gatheredName), g.add(e, c))
}

const gatheredName = "records"

// cutByGroupWindow moves the window of a query's GROUP BY, if there is one, after the FROM of its translation.
func (sc *scope) cutByGroupWindow(q, out *sql.Select) {
	calls := lists.Filter(q.GroupBy, isGroupWindow)
	if calls == nil {
		return
	}
	call := calls[0].(*sql.Call)
	if len(calls) > 1 || len(call.Args) < 2 {
		refuse(call, "one, such as TUMBLE(ts, INTERVAL '1' MINUTE)", "these windows in GROUP BY are not supported")
	}
	hasBounds := slices.ContainsFunc(sc.relations[0].columns, func(c *column) bool { return isBound(c.name) })
	if sc.joins || hasBounds {
		sc.gathered = &gathered{rows{Select: &sql.Select{Pos: q.Pos, From: out.From, Where: out.Where}}}
		out.From = &sql.From{Name: sql.Name{Pos: q.Pos}, Query: sc.gathered.Select, As: named(q, gatheredName)}
		out.Where = nil
	}
	sc.stamps = true
	e, by := sc.item(call.Args[0], "")
	name, ok := e.(*sql.Column)
	if !ok {
		refuse(call.Args[0], "a column with a WATERMARK, or PROCTIME()", "the window goes by no time attribute")
	}
	last := name.Path[len(name.Path)-1]
	by.name = last.Text
	sc.window = &groupWindow{call: call, time: by.typ}
	out.From.Window, sc.window.bound = sc.windowBy(&by, sql.Window{Pos: call.Pos, Kind: call.Name, Time: last, Args: call.Args[1:]})
	out.GroupBy = []sql.Expr{reference(named(call, windowStart)), reference(named(call, windowEnd))}
}

// groupBound translates TUMBLE_START and its like.
func (sc *scope) groupBound(c *sql.Call) meaning.Typed {
	kind, which, _ := strings.Cut(c.Name, "_")
	w := sc.window
	if w == nil || w.call.Name != kind || len(c.Args) == 0 || !slices.EqualFunc(c.Args[1:], w.call.Args[1:], sql.Equal) {
		refuse(c, "GROUP BY "+strings.ToUpper(kind)+" with the same arguments", "%s has no window", strings.ToUpper(c.Name))
	}
	if which == "start" || which == "end" {
		return meaning.Typed{Expr: reference(named(c, "window_"+which)), Type: w.bound}
	}
	return meaning.Typed{Expr: reference(named(c, windowTime)), Type: w.time}
}
