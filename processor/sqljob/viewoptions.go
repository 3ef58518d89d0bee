package sqljob

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file gives each topic of a job the ttl, the start and the lateness of the views that read its records; see viewscope.go. Where all
// agree, that is the option of the job. Otherwise sources get their own, and the job's parser rejects what the engine can't keep apart.

// neverLate is the allowed_lateness of a view that has no watermark.
const neverLate = "36500d"

// events is a topic of events that the job reads.
type events struct {
	*source
	stage  *stage            // that reads it
	views  []*sql.CreateView // whose options choose among its records; the last is the result, unless there is a keeper
	keeper *sql.CreateView   // as in sourceReaders
}

// events returns those of the planned stages.
func (s *script) events() (all []events) {
	for _, own := range s.stages {
		for _, input := range own.inputs() {
			if input.in.before != nil || input.in.table || input.in.create == nil {
				continue
			}
			e := events{source: input.in, stage: own}
			if r := s.views.readers[input.in]; r != nil {
				e.views, e.keeper = r.views, r.keeper
			}
			if e.keeper == nil {
				e.views = append(slices.Clip(e.views), s.view)
			}
			all = append(all, e)
		}
	}
	return all
}

// stagesKeptBy returns those that keep the state of a view below the result, or with nil that of the result.
func (s *script) stagesKeptBy(v *sql.CreateView) []*stage {
	return lists.Filter(s.stages, func(own *stage) bool { return own.keepsState() && s.views.owners[own] == v })
}

// jobOptions returns the options of the job file, and gives sources those in which they differ from it.
func (s *script) jobOptions() (options []sql.Option, err error) {
	options = s.viewOptions()
	if s.below == nil {
		return options, nil
	}
	all := s.events()
	s.placeLateness(all, optionAt(options, "allowed_lateness"))
	for _, place := range []func([]events, []sql.Option) ([]sql.Option, error){s.placeTTL, s.placeStart, s.placeMaxSession} {
		if options, err = place(all, options); err != nil {
			return nil, err
		}
	}
	return options, nil
}

// strictest returns the value of an option that leaves the fewest of the events, or nil. keeps measures how many a value leaves.
func (e events) strictest(path string, keeps func(*sql.Literal) int64) (value *sql.Literal) {
	for _, v := range e.views {
		if own := optionAt(v.Options, path); own != nil && (value == nil || keeps(own) < keeps(value)) {
			value = own
		}
	}
	return value
}

// checkReaches fails if a view has an option that only a view below it could follow, and that one has another value.
func (s *script) checkReaches(all []events, reader *sql.CreateView, path string, measure func(*sql.Literal) int64) error {
	set := optionAt(reader.Options, path)
	follows := func(e events) bool {
		theirs := e.strictest(path, measure)
		return slices.Contains(e.views, reader) || (theirs != nil && measure(theirs) == measure(set))
	}
	if set == nil || all == nil || slices.ContainsFunc(all, follows) {
		return nil
	}
	return errChangesRows(set, reader, path, cmp.Or(all[0].keeper, s.below[0]))
}

func errChangesRows(at sql.Node, reader *sql.CreateView, path string, below *sql.CreateView) error {
	return sql.Errorf(at, sql.WrongValue, "it among the options of "+below.Name.Written+"; or that query as a plain view, which follows its reader",
		"%s of %s would change the rows of %s, which are the same for every reader", path, reader.Name.Written, below.Name.Written)
}

// millisOf returns a duration, or 0 for nil and for a mistake, which the job's parser reports.
func millisOf(set *sql.Literal) int64 {
	if set == nil {
		return 0
	}
	ms, _ := strict.ParseDuration(set.Text)
	return ms
}

// placeTTL gives the job the shortest ttl, and the other sources their own.
func (s *script) placeTTL(all []events, options []sql.Option) ([]sql.Option, error) {
	if s.freezes { // its ttl only deletes what join.ttl has parted
		if v, ok := lists.Find(s.below, func(v *sql.CreateView) bool { return optionAt(v.Options, "ttl") != nil }); ok {
			return nil, sql.Errorf(s.view.Name, sql.WrongValue, "only one of them", "%s has %s, and %s", s.view.Name.Written, joinTTLOption, causeOf(v, "ttl"))
		}
		return options, nil
	}
	var least *sql.Literal
	for _, v := range append(slices.Clip(s.below), s.view) {
		if err := s.checkReaches(all, v, "ttl", millisOf); err != nil {
			return nil, err
		}
	}
	for _, e := range all {
		if own := e.strictest("ttl", millisOf); own != nil && (least == nil || millisOf(own) < millisOf(least)) {
			least = own
		}
	}
	if least == nil {
		return options, nil
	}
	for _, e := range all {
		if own := e.strictest("ttl", millisOf); own == nil {
			e.node.add(text(s.view.Name, "ttl", "forever"))
		} else if millisOf(own) != millisOf(least) {
			e.node.add(text(s.view.Name, "ttl", own.Text))
		}
	}
	if millisOf(optionAt(options, "ttl")) == millisOf(least) {
		return options, nil
	}
	s.noteInherited("ttl", least)
	if textAt(options, "retention") == "forever" { // it holds for what the ttl leaves
		options = withOption(options, s.view.Name, "retention", nil)
	}
	return withOption(options, s.view.Name, "ttl", least), nil
}

// noteInherited notes which view a value is from.
func (s *script) noteInherited(path string, value *sql.Literal) {
	if v, ok := lists.Find(s.below, func(v *sql.CreateView) bool { return optionAt(v.Options, path) == value }); ok {
		s.inherited = append(s.inherited, causeOf(v, path))
	}
}

// startKeeps is greater for an earlier start. No time compares with the moment at which a job is applied.
func startKeeps(set *sql.Literal) int64 {
	const earliest, latest = 1 << 62, -1 << 62
	if set == nil || set.Text == "earliest" {
		return earliest
	}
	at, err := time.Parse(time.RFC3339, set.Text)
	if err != nil {
		return latest
	}
	return -at.UnixMilli()
}

// placeStart gives the job a start if that leaves each view its rows, and sources a later one of their own.
func (s *script) placeStart(all []events, options []sql.Option) ([]sql.Option, error) {
	startOf := func(e events) *sql.Literal { return e.strictest("start", startKeeps) }
	job := optionAt(options, "start")
	if err := s.checkStarts(all, job); err != nil || all == nil {
		return options, err
	}
	global := globalStages(s.stages)
	// The job's start leaves out whole windows. Only what is kept for all time would change by it.
	changes := func(e events) bool {
		forAllTime := slices.ContainsFunc(s.stagesKeptBy(e.keeper), func(own *stage) bool { return global[own] })
		return e.keeper != nil && forAllTime && startKeeps(startOf(e)) > startKeeps(job)
	}
	agree := lists.All(all, func(e events) bool { return startKeeps(startOf(e)) == startKeeps(startOf(all[0])) })
	cutsWindows := slices.ContainsFunc(s.stages, func(own *stage) bool { return own.cuts() && s.views.owners[own.windows] == nil })
	if changed, ok := lists.Find(all, changes); ok {
		if job.Text == "latest" || lists.All(all, func(e events) bool { return e.keeper != nil }) {
			return nil, errChangesRows(job, s.view, "start", changed.keeper)
		}
		job = nil
	} else if job == nil && agree && !cutsWindows { // a window of the reader's may begin before the view's first row
		job = startOf(all[0])
	}
	for _, e := range all {
		own, field := startOf(e), "first_event"
		if own == optionAt(e.views[len(e.views)-1].Options, "start") { // only that view's windows must be whole
			field = "start"
		}
		if startKeeps(own) < startKeeps(job) && !hasOption(e.create.Options, field) {
			e.node.add(text(s.view.Name, field, own.Text))
			s.noteInherited("start", own)
		}
	}
	return withOption(options, s.view.Name, "start", job), nil
}

// checkStarts fails if a view below the result has a start that this job can't follow.
func (s *script) checkStarts(all []events, job *sql.Literal) error {
	global := globalStages(s.stages)
	for _, v := range s.below {
		if err := s.checkReaches(all, v, "start", startKeeps); err != nil {
			return err
		}
		if textAt(v.Options, "start") != "latest" {
			continue
		}
		forAllTime := slices.ContainsFunc(s.stagesKeptBy(v), func(own *stage) bool { return global[own] })
		if job == nil || job.Text != "latest" || (forAllTime && s.imported.parts.IsDeployed(v.Name.Line)) {
			return sql.Errorf(s.view.Name, sql.Unsupported, "a time as the start of "+v.Name.Written+"; or start = 'latest' here too, for the rows from now on",
				"%s can't tell at which time the view has begun: %s", s.view.Name.Written, causeOf(v, "start"))
		}
	}
	return nil
}

// placeMaxSession gives the job the max_session of the views in which a stage reads sessions. Longer ones reach no such stage.
func (s *script) placeMaxSession(_ []events, options []sql.Option) ([]sql.Option, error) {
	var chosen *sql.CreateView
	for _, own := range s.stages {
		if !own.cuts() || own.windows.call.Kind != "session" {
			continue
		}
		v := cmp.Or(s.views.owners[sessionInput{own}], s.view)
		if chosen != nil && millisOf(optionAt(v.Options, "max_session")) != millisOf(optionAt(chosen.Options, "max_session")) {
			return nil, sql.Errorf(s.view.Name, sql.Unsupported, "the same max_session in both",
				"%s and %s differ in max_session, which holds for a whole job", chosen.Name.Written, v.Name.Written)
		}
		chosen = v
	}
	if chosen == nil {
		return options, nil
	}
	theirs := optionAt(chosen.Options, "max_session")
	if set := optionAt(options, "max_session"); set != nil && millisOf(set) != millisOf(theirs) {
		return nil, errChangesRows(set, s.view, "max_session", chosen)
	}
	return withOption(options, s.view.Name, "max_session", theirs), nil
}

// placeLateness has the records that a view keeps judged as its own job does. job is the result's allowed_lateness, or nil.
func (s *script) placeLateness(all []events, job *sql.Literal) {
	global := globalStages(s.stages)
	all = lists.Filter(all, func(e events) bool { return !global[e.stage] }) // no record is late for the others
	last := s.stages[len(s.stages)-1]
	regroups := slices.ContainsFunc(s.stages, func(own *stage) bool { return own.cuts() || global[own] })
	for _, e := range all {
		if e.keeper == nil {
			continue
		}
		own := s.latenessOf(e.keeper, lists.Filter(all, func(other events) bool { return other.keeper == e.keeper }))
		follows := own == "" && !slices.ContainsFunc(all, events.lacksWatermark)
		own = cmp.Or(own, "0s")
		if job != nil {
			follows = millisOf(&sql.Literal{Text: own}) == millisOf(job)
		} else if own == neverLate { // the job's parser finds that too
			follows = slices.ContainsFunc(all, func(other events) bool { return other.keeper == e.keeper && other.lacksWatermark() })
		}
		if !follows {
			e.node.add(text(s.view.Name, "allowed_lateness", own))
		}
		// The windows that count the rows of a join say which of its records are late. Those of a reader must not.
		if regroups && e.stage != last && !e.stage.judgesLate && !s.hasWindows(e.keeper) {
			e.stage.judgesLate = true
			e.stage.node.add(text(s.view.Name, "late", "by-own-slices"))
		}
	}
}

// hasWindows reports whether a view keeps rows in windows. With nil it asks about the result.
func (s *script) hasWindows(v *sql.CreateView) bool {
	return slices.ContainsFunc(s.stagesKeptBy(v), (*stage).hasWindows)
}

// endsWithFrames reports whether the last state of a view is that of OVER with bounded frames.
func (s *script) endsWithFrames(v *sql.CreateView) bool {
	kept := s.stagesKeptBy(v)
	return kept != nil && kept[len(kept)-1].over != nil && kept[len(kept)-1].over.forgets() && !kept[len(kept)-1].forgetsKeys()
}

// latenessOf returns the allowed_lateness of a view's own job, which reads some events, or "" if that has none.
func (s *script) latenessOf(v *sql.CreateView, read []events) string {
	kept := cmp.Or(optionAt(v.Options, "retention"), optionAt(v.Options, "ttl"))
	switch ttl := recordsTTL(v.Options); {
	case optionAt(v.Options, "window.every") != nil && s.endsWithFrames(v): // that makes its window global
		return neverLate
	case optionAt(v.Options, "allowed_lateness") != nil:
		return textAt(v.Options, "allowed_lateness")
	case ttl > 0 && !s.hasWindows(v):
		return strict.FormatDuration(min(ttl, cmp.Or(millisOf(kept), ttl)))
	case slices.ContainsFunc(read, func(e events) bool { return s.retimed[e.create] && e.time != recordTime }): // as in viewOptions
		if millisOf(kept) > 0 {
			return kept.Text
		}
		return neverLate
	case slices.ContainsFunc(read, events.lacksWatermark):
		return neverLate
	}
	return ""
}

// lacksWatermark reports whether the events go by their timestamps, and declare no delay. No record of their job is then late.
func (e events) lacksWatermark() bool {
	return e.time == recordTime && e.arrival != byArrival && !e.delayed
}
