package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file lets rows keep their event time through the global stages whose rows are append-only: keep-first deduplication, and OVER
// with any frame. A window, an interval join, a lookup or an OVER after them then goes by the watermark.
//
// Without it such windows are columns of a global stage, and such joins are global. Their rows have other keys in sinks, so a file
// that has a translation without it keeps that, unless it asks for the other.

// eventTimeOption asks for it, and for nothing else. Only SQL has this option.
const eventTimeOption = "keep_event_time"

func (s *script) checkEventTimeOption() error {
	if set := optionAt(s.view.Options, eventTimeOption); set != nil && set.Kind != sql.Bool {
		return sql.Errorf(set, sql.WrongValue, "true or false", "%s is %q", eventTimeOption, strict.Shorten(set.Text))
	}
	return nil
}

// chooseTiming chooses the timing of the plan. A sink without a form takes window_start and window_end only from windows that close, so
// it may be a reason to keep the event time too.
func (s *script) chooseTiming() {
	root, keeping := s.bound.Root, s.keeping()
	s.derived = logical.ChooseTiming(root, keeping)
	selectsBound := slices.ContainsFunc(s.viewColumns(), func(c *logical.Column) bool { return isBound(c.Name.Text) })
	if keeping != logical.KeepWhereNeeded || s.rows().Window != nil || !selectsBound || s.isShaped() || s.sinks == nil {
		return
	}
	if timed := logical.ChooseTiming(root, logical.KeepAlways); timed.Of(root).Window != nil {
		s.derived = timed
	}
}

// keeping says whether the view's rows shall keep their event time. With a ttl only the option itself asks for that, since a job whose
// rows have windows can have no ttl.
func (s *script) keeping() logical.Keeping {
	choosesEarly := slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool { return c.Option("early").Text != "" })
	switch set := s.viewOption(eventTimeOption); {
	case set == "false":
		return logical.KeepNever
	case set == "true", (choosesEarly || s.wantsFinalRows()) && !s.anyViewHas("ttl"):
		return logical.KeepAlways
	}
	return logical.KeepWhereNeeded
}

// timeOptions are those of a view that go by the event time of its records.
var timeOptions = []string{"ttl", "allowed_lateness", "start", "window.every", eventTimeOption}

// asksForEventTime reports whether OVER shall make its column the event time of a source without a watermark, even if that may be null.
// Otherwise it sorts its rows, as a query does. A running job keeps its choice, since its state and its rows' keys depend on that.
func (s *script) asksForEventTime() bool {
	goesByTime := func(stage *plan.Stage) bool {
		return stage.Join() != nil && stage.Join().Over != nil && !stage.Join().Over.Sorted()
	}
	expires := func(options []sql.Option) bool { return cmp.Or(textAt(options, "retention"), "forever") != "forever" }
	if running := s.imported.running; s.view == nil || (running != nil && slices.ContainsFunc(running.Stages, goesByTime)) {
		return true
	}
	return s.asksForFinalRows || slices.ContainsFunc(timeOptions, s.anyViewHas) || slices.ContainsFunc(s.optionsOfAll(), expires)
}

// retimeSources has each source declare the time that the plan's timing has chosen for it. A column then has no watermark; see viewOptions.
func (s *script) retimeSources() {
	s.retimed = map[*sql.CreateSource]bool{}
	for _, n := range logical.Nodes(s.bound.Root) {
		scan, ok := n.(*logical.Scan)
		if !ok || s.derived.EventTimes[scan.Table].Field == nil || s.retimed[scan.Table.Declaration] {
			continue
		}
		c, time := scan.Table.Declaration, s.derived.EventTimes[scan.Table]
		s.retimed[c], c.Watermark = true, nil
		if time.Origin != logical.LogTime {
			name := sql.NameAt(time.For, time.Name)
			c.Watermark = &sql.Watermark{Column: name, As: sql.Reference(name)}
			c.Options = withDefault(withOption(c.Options, name, processingTime, nil), name, "max_future", "none")
			s.unbounded.unwatermarked = &name
		}
	}
}

// keepsFirst reports whether the stage keeps the first row of each key for all time, by event time or by arrival.
// plan.Properties finds the same in its aggregate.
func (s *stage) keepsFirst() bool {
	r := s.ranking
	if r == nil || !r.written || r.n != 1 || r.ties() || s.windows != nil || len(r.order) == 0 {
		return false
	}
	if slices.ContainsFunc(r.order, func(o sql.Order) bool { return o.Descending }) {
		return false
	}
	by := r.order[0].Expr
	if s.in.before != nil {
		return len(r.order) == 1 && s.in.isTime(by) && !hasMicros(by)
	}
	// The aggregate of a computed time with microseconds reads other fields, of which the plan knows no order.
	opaque := s.in.computedTime != nil && columnOf(by) == s.in.computedTime && hasMicros(by)
	return r.endsWithOffset() && !opaque && (s.in.isEventTime(by) || isField(by, recordTime))
}

// endsWithOffset reports whether nothing but the offset decides the ties of the ranking's first term.
func (r *ranking) endsWithOffset() bool {
	return lists.All(r.order[1:], func(o sql.Order) bool { return isField(o.Expr, "$offset") && o.Descending == r.order[0].Descending })
}

// isField reports whether an expression is the column of a topic's field.
func isField(e sql.Expr, name string) bool { return columnOf(e) != nil && columnOf(e).field == name }

// ranksWithTime is goesBy for a stage with a ranking.
func (s *stage) ranksWithTime(e sql.Expr) bool {
	if c := columnOf(e); s.ranking.gives(c) {
		e = c.of
	}
	return s.keepsFirst() && s.in.isTime(e) && s.ranking.keepsTime
}

// readByEventTime has each stage that goes by time read the global stages before it by the event times of their rows.
func readByEventTime(stages []*stage) {
	global := globalStages(stages)
	for _, s := range stages {
		for _, input := range s.inputs() {
			if s.needsTimeOf(input.in.before) && global[input.in.before] {
				input.in.node.add(text(s, "time", plan.EventTime))
			}
		}
	}
}

// globalStages returns the stages whose window is global in the job, also where its file does not say so.
func globalStages(stages []*stage) map[*stage]bool {
	global := map[*stage]bool{}
	for _, s := range stages {
		global[s] = s.global || (s.over != nil && !s.over.forgets()) || slices.ContainsFunc(s.inputs(), func(input *stage) bool {
			return global[input.in.before] && !s.needsTimeOf(input.in.before)
		})
	}
	return global
}

// needsTimeOf reports whether the stage goes by the times of the rows of one that it reads. OVER follows another in its order anyway.
func (s *stage) needsTimeOf(before *stage) bool {
	switch {
	case before == nil, s.sortsRows():
		return false
	case s.over != nil:
		return before.over == nil
	}
	return s.cuts() || (s.join != nil && !s.join.global())
}
