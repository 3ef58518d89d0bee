package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// Derive decides how the stages of a plan that is being built keep their state, and what each does for the sake of the others.
// It changes the plan, and precedes New. Stored state depends on these decisions, so a plan that is changed afterwards keeps them.
func (p *Plan) Derive() {
	for _, s := range p.Stages {
		s.TTL = s.shortestTTL()
		s.makeRoom()
		s.noteChangeValues()
		s.settleJobRows()
		s.settleTables()
	}
	p.finishWiring()
	p.settleDelays()
	for _, s := range slices.Backward(p.Stages) {
		s.settleEventOrder()
		s.ClosedBy = s.countingWindow()
		s.Computed = s.computable()
		s.Total = s.totalsTable() || s.totalsEvents()
		s.Sorts = s.needsSorting()
		s.Frequencies = s.Sorts && s.hasAggregate(crdt.OpTopK)
	}
}

// aggregates is Aggregation().Aggregates for a stage that New has not completed.
func (s *Stage) aggregates() []Aggregate {
	if body, ok := s.Body.(*Windows); ok {
		return body.Aggregates
	}
	return nil
}

func (s *Stage) hasAggregate(op crdt.Op) bool {
	return slices.ContainsFunc(s.aggregates(), func(a Aggregate) bool { return a.Op == op })
}

// shortestTTL works out TTL.
func (s *Stage) shortestTTL() (least int64) {
	if s.IsFed() || !s.ReadsEvents() {
		return s.Plan.TTL
	}
	for _, in := range s.Inputs {
		if in.TTL > 0 && (least == 0 || in.TTL < least) {
			least = in.TTL
		}
	}
	return least
}

// settleTables sets which of the stage's inputs have changes of a table, and which keep the values that an update leaves out.
// Without a primary key, a job follows a table by taking back its old rows, which may be another input's task.
func (s *Stage) settleTables() {
	p := s.Plan
	takesBack := func(topic string) bool {
		return slices.ContainsFunc(p.Stages, func(other *Stage) bool {
			return slices.ContainsFunc(other.Inputs, func(in Input) bool { return in.OldRows && in.Topic == topic })
		})
	}
	for i := range s.Inputs {
		in := &s.Inputs[i]
		in.Halts = (in.Table && !in.Clock) || in.Undoes || (HasImages(in.Envelope) && takesBack(in.Topic))
		in.Patches = !p.Stored.WholeRows && MayPatch(*in)
		in.KeepsDeletes = in.Patches && !p.DropsDeletes()
	}
}

// countingWindow returns the windows in which later stages count the records of one whose own windows are only slices of time. It returns
// nil for any other stage, and if the ways from it lead into different windows.
func (s *Stage) countingWindow() (counting *keyspace.Window) {
	passesOn := func(s *Stage) bool { return s.Selection() != nil && s.OnlySlices && s.Window.Kind != keyspace.Global }
	if !s.ReadsEvents() || !passesOn(s) || s.ClosesItself {
		return nil
	}
	timeMatters := HasUnique(s.Inputs)
	reached := []*Stage{s}
	for _, next := range s.Plan.Stages {
		switch {
		case !slices.Contains(reached, next):
		case passesOn(next) && !next.IsLast():
			timeMatters = timeMatters || next.Join() != nil
			reached = append(reached, next.readers()...)
		case passesOn(next), next.Inherits, counting != nil && !SameWindow(*counting, next.Window):
			return nil
		default:
			timeMatters = timeMatters || (next.Over() != nil && !next.Over().Sorted())
			counting = new(next.Window)
		}
	}
	if !timeMatters && counting.Kind == keyspace.Global { // no record is late anyway
		return nil
	}
	return counting
}

// totalsTable reports whether the stage makes one row of all current rows of a table, or of what is made of them.
func (s *Stage) totalsTable() bool {
	current := func(s *Stage) bool { return s.ReadsTable() && s.Window.Kind == keyspace.Global }
	return slices.ContainsFunc(s.Upstream(), current) && len(s.Key) == 0 && !s.PicksRecords()
}

// totalsEvents reports whether the stage is one of SQL's aggregates without GROUP BY.
func (s *Stage) totalsEvents() bool {
	_, aggregates := s.Body.(*Windows)
	return s.Plan.SQLNulls && aggregates && s.Window.Kind == keyspace.Global && len(s.Key) == 0 && !s.PicksRecords()
}

// PicksRecords reports whether the stage's aggregates only choose among records, and all in one way, as those of a ranking do.
func (s *Stage) PicksRecords() bool {
	all := s.aggregates()
	return len(all) > 0 && lists.All(all, func(a Aggregate) bool {
		spec := a.Op.Spec()
		return a.Op == all[0].Op && (spec.Picks != aggregate.NoRecord || spec.Takes.Ranks())
	})
}

// givesEvents works out hasEvents.
func (s *Stage) givesEvents() bool {
	if s.Selection() == nil && !s.PicksRecords() {
		return false
	}
	return s.IsFedEvents() || slices.ContainsFunc(s.Inputs, func(in Input) bool { return !in.Staged && in.Envelope != JobRows && in.Distinct == nil })
}

// IsFedEvents reports whether the stage reads one whose rows stand for single events.
func (s *Stage) IsFedEvents() bool {
	return slices.ContainsFunc(s.feeders(), func(from *Stage) bool { return from.hasEvents })
}

// settleEventOrder has the stages that this one reads pass on their events, if their order shows. The later stages are settled.
func (s *Stage) settleEventOrder() {
	s.TellsEvents = s.TellsEvents || s.sortsByEvent()
	if !s.showsEventOrder() {
		return
	}
	for _, e := range s.Edges {
		from := s.Plan.Stages[e.From]
		from.TellsEvents = from.hasEvents
		s.Inputs[e.Input].ByEvent = true
	}
}

// showsEventOrder reports whether the order of events shows in the rows of this fed stage, or of one after it.
func (s *Stage) showsEventOrder() bool {
	if slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Staged && slices.Contains(in.Fields, Field{Name: Order}) }) {
		return true
	}
	ordered := slices.ContainsFunc(s.aggregates(), func(a Aggregate) bool { return a.Op.Spec().Picks != aggregate.NoRecord || a.Op == crdt.OpCollect })
	passesOn := s.hasEvents && slices.ContainsFunc(s.Plan.Readers(s.Number), func(e Edge) bool { return s.Plan.Stages[e.To].Inputs[e.Input].ByEvent })
	return s.IsFedEvents() && (ordered || passesOn || s.Over() != nil || s.sortsByEvent())
}

// sortsByEvent reports whether the stage's rows go to topics in the order of their records. Sessions and a last stage's windows go by
// their ends instead, and the rows of a ranking by their places.
func (s *Stage) sortsByEvent() bool {
	hasOwnOrder := func(s *Stage) bool {
		ranks := func(a Aggregate) bool { return a.Op.Spec().Gives == aggregate.List }
		return s.Window.Kind == keyspace.Session || slices.ContainsFunc(s.aggregates(), ranks)
	}
	byRecord := s.Selection() != nil || s.Window.Kind == keyspace.Global
	return s.Order != nil && byRecord && s.givesEvents() && !slices.ContainsFunc(s.Upstream(), hasOwnOrder)
}
