package dialect

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// Window translates windows that go by a column. Only Flink's have window_time.
func (r *result) Window(by *rewrite.Column, w sql.Window) (*sql.Window, []*rewrite.Column) {
	out, bound := r.windowBy(by, w)
	added := []*rewrite.Column{{Name: rewrite.WindowStart, Type: bound}, {Name: rewrite.WindowEnd, Type: bound}}
	if r.isFlink() {
		added = append(added, &rewrite.Column{Name: rewrite.WindowTime, Type: by.Type})
	}
	return out, added
}

// windowBy translates windows that go by a column, and returns the type of their bounds.
func (r *result) windowBy(by *rewrite.Column, w sql.Window) (*sql.Window, transpile.Type) {
	r.UseAsTime(by)
	r.followFiring(by, w)
	w.Time = sql.NameAt(w.Time, by.Name)
	w.Args = lists.Map(w.Args, func(e sql.Expr) sql.Expr {
		i, ok := sql.AsInterval(e)
		if !ok {
			refuse(e, "one such as INTERVAL '5' MINUTE", "the length of a window must be a constant interval")
		}
		return i
	})
	if isArrival(by) {
		r.note(w, "replaced: windows of processing time by those of Kafka's timestamps")
	}
	if !r.isFlink() {
		return &w, by.Type
	}
	if w.Kind == "session" {
		r.set(w, "window.inclusive", "true")
	}
	local := r.Zone != "" && by.Type.IsInstant()
	if local {
		r.checkClocks(by, &w)
	}
	r.align(&w, local)
	if local { // Flink's bounds are local times. These instants become the same wherever they are shown
		return &w, by.Type
	}
	return &w, r.TypeNamed("timestamp", 3)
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

// checkClocks refuses local windows if their zone has summer time, unless they step by whole days or can merge the hour that repeats.
// Flink cuts them by its clocks, and Watershed by real time.
func (r *result) checkClocks(by *rewrite.Column, w *sql.Window) {
	if len(w.Args) == 0 || (w.Kind != "session" && w.Args[0].(*sql.Interval).Millis%day == 0) || r.mergeRepeatedHour(by, w) {
		return
	}
	if winter, summer := offsets(r.Zone); winter != summer {
		refuse(w, "TUMBLE over a table by a divisor of an hour, steps of whole days, or a time zone without summer time, such as UTC",
			"these windows in the time zone %s are not supported, since Flink merges the hour that repeats", r.Zone)
	}
}

// mergeRepeatedHour has the sources of local windows count the hour that repeats as Flink does, and reports whether that is needed and possible.
func (r *result) mergeRepeatedHour(by *rewrite.Column, w *sql.Window) bool {
	winter, summer := offsets(r.Zone)
	size := w.Args[0].(*sql.Interval).Millis
	if winter == summer || w.Kind != "tumble" || len(w.Args) > 1 || (summer-winter)%size != 0 {
		return false
	}
	merges := option(w, "merge_repeated_hour", r.Zone)
	for _, f := range fieldsOf(by) {
		f.source.reading.options = override(f.source.reading.options, merges)
	}
	r.note(w, "replaced: the window_end that the clocks of %s skip in spring by the time that they show then", r.Zone)
	r.mergesHour = r.mergesHour || by.Origins != nil
	return by.Origins != nil || (r.mergesHour && by.Name == rewrite.WindowTime)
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
		return ok && rewrite.IsBound(c.Path[len(c.Path)-1].Text)
	})
	if q.GroupBy == nil || !onlyBounds {
		refuse(w, "PARTITION BY with the columns of GROUP BY", "sessions that several keys share are not supported")
	}
}
