package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// Properties say what the rows of a stage depend on, in that stage and in all before it. They hold for each edge from the stage, and
// those of the last stage hold for the job's sinks.
type Properties struct {
	// Stateless says that each row is made of one event, by filters, projections, explodes and unions. No other record can change it.
	Stateless bool
	// Immutable says that no record changes a row once it exists, as in a stateless stage or an inner join of events.
	Immutable bool
	// UsesEventTime says that event times decide which records meet: in a window, an interval, a lookup, a frame or a fold.
	UsesEventTime bool
	// UsesOrder says that values depend on which of two records is the earlier one.
	UsesOrder bool

	// Updating says that rows change or vanish as a rule, and are never final. Otherwise they are append-only: a final row changes
	// only if a record arrives behind the watermark.
	Updating bool
	// HasEventTime says that each row has an event time that the watermark bounds, so a later stage can put it into windows.
	HasEventTime bool
	// WaitsForWindow says that a row is final when the watermark has passed the end of its window.
	WaitsForWindow bool
	// WaitsForRowTime says that a row is final when the watermark has passed a time of its own; see rows.Row.Due.
	// An append-only row that waits for neither is final as soon as it exists.
	WaitsForRowTime bool
	// CopiesWindows says that some rows of a global stage are made of closed windows, and have no Due that waits for the end of those.
	CopiesWindows bool
	// DatesWindows says that the stage is a union in which each row of a window has the window's end as its Due. Its matches then wait
	// for no window.
	DatesWindows bool
}

// PropertiesOf derives the Properties of each of a job's stages.
func PropertiesOf(stages []*Stage) []Properties {
	byArrival := goesByArrival(stages)
	all := make([]Properties, len(stages))
	for i, s := range stages {
		p := s.ownProperties(byArrival, stages[len(stages)-1].gathersGlobalRows())
		dates := p.WaitsForRowTime // each row, by the time of its own record
		p.DatesWindows = s.datesWindows(stages[i+1:])
		for _, e := range s.Edges {
			from := all[e.From]
			if p.DatesWindows && stages[e.From].endsWindows(from) {
				from.WaitsForWindow, from.WaitsForRowTime = false, true
			}
			p.inherit(from, s)
		}
		p.CopiesWindows = p.CopiesWindows && !dates
		if p.Updating {
			p.HasEventTime = p.HasEventTime && s.Window.Kind != keyspace.Global
			p.WaitsForWindow = false
		}
		if p.Updating || p.WaitsForWindow {
			p.WaitsForRowTime = false
		}
		all[i] = p
	}
	return all
}

// inherit adds to the Properties of a stage those of one that it reads.
func (p *Properties) inherit(from Properties, s *Stage) {
	p.Stateless = p.Stateless && from.Stateless
	p.Immutable = p.Immutable && from.Immutable
	p.UsesEventTime = p.UsesEventTime || from.UsesEventTime
	p.UsesOrder = p.UsesOrder || from.UsesOrder
	p.Updating = p.Updating || from.Updating
	p.WaitsForRowTime = p.WaitsForRowTime || from.WaitsForRowTime
	if s.Window.Kind == keyspace.Global { // it is fed only the windows that have closed
		p.HasEventTime = p.HasEventTime && from.HasEventTime
		p.CopiesWindows = p.CopiesWindows || from.CopiesWindows || from.WaitsForWindow
	} else {
		p.WaitsForWindow = p.WaitsForWindow || from.WaitsForWindow
	}
}

// ownProperties returns the Properties that the stage would have if the stages before it were topics of events. gathered is the
// last stage's gathersGlobalRows.
func (s *Stage) ownProperties(byArrival, gathered bool) (p Properties) {
	join := s.Join()
	global := s.Window.Kind == keyspace.Global
	projects := s.projects()
	p.Stateless = projects && !HasUnique(s.Inputs)
	p.UsesEventTime = (!projects && !global) || (join != nil && join.Over != nil && !join.Over.Sorted())
	p.HasEventTime = true
	for i := range s.Inputs {
		in := &s.Inputs[i]
		p.Stateless = p.Stateless && !in.Table
		p.Updating = p.Updating || (in.Table && !s.LooksUp(i))
		p.UsesOrder = p.UsesOrder || (in.Staged && slices.Contains(in.Fields, Field{Name: Order}))
	}
	pairs := join != nil && join.Type == Inner && join.Kind != Lookup && join.Over == nil && !join.Range.IsNearest()
	p.Immutable = (projects || pairs) && !p.Updating && !HasUnique(s.Inputs)
	body, aggregates := s.Body.(*Windows)
	if aggregates && slices.ContainsFunc(body.Aggregates, Aggregate.usesOrder) {
		p.UsesOrder = true
	}
	switch {
	case projects:
		p.WaitsForWindow = !global && HasUnique(s.Inputs) // each copy of a record raises its row's revision
	case join != nil:
		p.addJoin(join, global)
		p.WaitsForWindow = p.WaitsForWindow || slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Distinct != nil }) // as its GROUP BY would
	case aggregates && !global:
		p.WaitsForWindow = true
	case aggregates:
		keeps, byEventTime := s.keepsFirst(body)
		p.Updating = p.Updating || !(keeps || body.onlyKeys())
		p.HasEventTime = keeps
		p.WaitsForRowTime = byEventTime
		if byArrival { // no later record can come first, so only their order may make the rows wait
			p.WaitsForRowTime = keeps && gathered
		}
	}
	return p
}

// addJoin adds what a join, a lookup or an over does to its rows.
func (p *Properties) addJoin(join *Join, global bool) {
	switch {
	case join.Over.Sorted():
		p.HasEventTime = false
		p.Updating = true
	case join.Kind == Lookup, join.Over != nil:
		p.WaitsForRowTime = true
	case join.Kind == Interval:
		p.WaitsForRowTime = join.Type != Inner
	case global:
		p.HasEventTime = false
		p.Updating = p.Updating || (join.Type != Inner && join.Type != Semi) || join.Range.IsNearest()
	default:
		p.WaitsForWindow = join.Type != Inner && join.Type != Semi
	}
}

// onlyKeys reports whether a row says no more than that its key has a record.
func (w *Windows) onlyKeys() bool { return w.Show != nil && len(w.Show) == 0 && w.Having == nil }

// keepsFirst reports whether the aggregates of a global stage keep the first record of each key, and whether event time decides
// which one that is.
func (s *Stage) keepsFirst(body *Windows) (keeps, byEventTime bool) {
	if len(s.Inputs) != 1 || len(body.Aggregates) == 0 {
		return false, false
	}
	in, first := &s.Inputs[0], body.Aggregates[0]
	sameRecord := lists.All(body.Aggregates, func(a Aggregate) bool {
		return a.Op == first.Op && canon(a.By) == canon(first.By) && canon(a.Where) == canon(first.Where)
	})
	switch {
	case !sameRecord:
		return false, false
	case first.Op == crdt.OpFirst:
		return true, true
	case first.Op != crdt.OpArgMin || in.Staged:
		return false, false
	}
	fields := in.fieldsOf(first.By)
	for _, f := range fields {
		switch own := f.Own; {
		case own == OwnTimestamp, own == OwnPartition, own == OwnOffset:
		case in.isTime(f):
			byEventTime = true
		default:
			return false, false
		}
	}
	return len(fields) > 0, byEventTime
}

// goesByArrival reports whether all events of a job are timed by their arrival.
func goesByArrival(stages []*Stage) bool {
	found := false
	for _, s := range stages {
		for i := range s.Inputs {
			switch in := &s.Inputs[i]; {
			case in.Staged || in.Table:
			case in.ProcessingTime:
				found = true
			default:
				return false
			}
		}
	}
	return found
}

func (a Aggregate) usesOrder() bool {
	return a.Op == crdt.OpFirst || a.Op == crdt.OpLast || a.Op == crdt.OpCollect
}
