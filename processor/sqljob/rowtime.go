package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file lets rows keep their event time through the global stages whose rows are append-only: keep-first deduplication, and OVER
// with any frame. A window, an interval join, a lookup or an OVER after them then goes by the watermark.
//
// Without it such windows are columns of a global stage, and such joins are global. Their rows have other keys in sinks, so a file
// that has a translation without it keeps that, unless it asks for the other.

// eventTimeOption asks for it, and for nothing else. Only SQL has this option.
const eventTimeOption = "keep_event_time"

// timing has the choice for one job.
type timing struct {
	keeps   bool // rows keep their event time
	matters bool // a query has asked for a time that rows have only then
	// updating says that an earlier try has found the rows to be so.
	updating bool

	sorts   bool // window functions may go by other orders than that of event time
	hasOver bool // a query has one, or a ranking
}

// keepsTime reports whether rows keep their event time, and notes that this matters.
func (t *timing) keepsTime() bool {
	t.matters = true
	return t.keeps
}

// asksForEventTime reports whether the view's rows shall keep their event time. With a ttl only the option itself says so, since a
// job whose rows have windows can have no ttl.
func (s *script) asksForEventTime() (bool, error) {
	if set := optionAt(s.view.Options, eventTimeOption); set != nil {
		if set.Kind != sql.Bool {
			return false, sql.Errorf(set, sql.WrongValue, "true or false", "%s is %q", eventTimeOption, strict.Shorten(set.Text))
		}
		return set.Text == "true", nil
	}
	choosesEarly := slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool { return c.Option("early").Text != "" })
	return (choosesEarly || s.wantsFinalRows()) && !s.anyViewHas("ttl"), nil
}

// mayGainByEventTime reports whether a script that was refused may be accepted if its rows keep their event time.
func (s *script) mayGainByEventTime() bool {
	return s.timing.matters && !s.timing.keeps && optionAt(s.view.Options, eventTimeOption) == nil
}

// keepsFirst reports whether the stage keeps the first row of each key for all time, by event time or by arrival.
// plan.Properties finds the same in its aggregate.
func (s *stage) keepsFirst() bool {
	r := s.ranking
	if r == nil || r.timing == nil || r.n != 1 || r.ties() || s.windows != nil || len(r.order) == 0 {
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
	return s.keepsFirst() && s.in.isTime(e) && s.ranking.timing.keepsTime()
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
