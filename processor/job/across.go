package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// settleChain sets what a stage does for the sake of the others. The later stages are settled.
func (j *draft) settleChain() {
	j.settleProcessingTime()
	j.settleDelivery()
	j.byEvent = j.showsEventOrder()
	j.tellsEvents = j.tellsEvents || j.sortsByEvent()
	if j.byEvent {
		for _, e := range j.wiring.Edges {
			j.chain[e.From].tellsEvents = j.chain[e.From].hasEvents
			j.Inputs[e.Input].ByEvent = true
		}
	}
	j.closedBy = j.countingWindow()
	j.computed = j.computable()
	j.total = j.totalsTable() || j.totalsEvents()
}

// picksRecords reports whether the stage's aggregates only choose among records, and all in one way, as those of a ranking do.
func (j *draft) picksRecords() bool {
	return len(j.Aggregates) > 0 && lists.All(j.Aggregates, func(a plan.Aggregate) bool {
		spec := a.Op.Spec()
		return a.Op == j.Aggregates[0].Op && (spec.Picks != aggregate.NoRecord || spec.Takes.Ranks())
	})
}

// givesEvents works out hasEvents.
func (j *draft) givesEvents() bool {
	if j.selects == nil && !j.picksRecords() {
		return false
	}
	return j.isFedEvents() || slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return !in.Staged && in.Envelope != plan.JobRows && in.Distinct == nil })
}

func (j *draft) isFedEvents() bool {
	return slices.ContainsFunc(j.feeders(), func(s *draft) bool { return s.hasEvents })
}

func (j *draft) ordersByEvent() bool { return j.byEvent }

// showsEventOrder works out byEvent.
func (j *draft) showsEventOrder() bool {
	if slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.Staged && slices.Contains(in.Fields, plan.Field{Name: plan.Order}) }) {
		return true
	}
	ordered := slices.ContainsFunc(j.Aggregates, func(a plan.Aggregate) bool { return a.Op.Spec().Picks != aggregate.NoRecord || a.Op == crdt.OpCollect })
	passesOn := j.hasEvents && slices.ContainsFunc(j.readers(), (*draft).ordersByEvent)
	return j.isFedEvents() && (ordered || passesOn || j.hasOver() || j.sortsByEvent())
}

// countingWindow returns the windows in which later stages count the records of one whose own windows are only slices of time. It returns
// nil for any other stage, and if the ways from it lead into different windows.
func (j *draft) countingWindow() (counting *keyspace.Window) {
	passesOn := func(s *draft) bool { return s.selects != nil && s.onlySlices && s.Window.Kind != keyspace.Global }
	if !j.readsEvents() || !passesOn(j) || j.closesItself {
		return nil
	}
	timeMatters := plan.HasUnique(j.Inputs)
	reached := []*draft{j}
	for _, s := range j.Stages() {
		switch {
		case !slices.Contains(reached, s):
		case passesOn(s) && s.Last() != s:
			timeMatters = timeMatters || s.join() != nil
			reached = append(reached, s.readers()...)
		case passesOn(s), s.inherits, counting != nil && !sameWindows(*counting, s.Window):
			return nil
		default:
			timeMatters = timeMatters || s.hasOverByTime()
			counting = &s.Window
		}
	}
	if !timeMatters && counting.Kind == keyspace.Global { // no record is late anyway
		return nil
	}
	return counting
}

// totalsTable reports whether the stage makes one row of all current rows of a table, or of what is made of them.
func (j *draft) totalsTable() bool {
	current := func(s *draft) bool { return readsTable(s) && s.Window.Kind == keyspace.Global }
	return slices.ContainsFunc(j.upstream(), current) && len(j.KeyNames) == 0 && !j.picksRecords()
}

// totalsEvents reports whether the stage is any other of SQL's aggregates without GROUP BY.
func (j *draft) totalsEvents() bool {
	isTotal := j.otherBody() == nil && j.Window.Kind == keyspace.Global && len(j.KeyNames) == 0 && !j.picksRecords()
	return j.sqlNulls && isTotal && !j.totalsTable()
}
