package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// settleChain sets what a stage does for the sake of the others, as far as the job's versions have it. The chain must be whole.
func (j *Job) settleChain() {
	if j.versions.has("event_order") && j.ordersByEvent() {
		before := j.chain[j.number-1]
		before.tellsEvents = before.hasEvents()
		j.Inputs[0].ByEvent = true
	}
	if j.versions.has("late_by_result") {
		j.closedBy = j.countingWindow()
	}
	j.total = j.versions.has("empty_total") && j.totalsTable()
}

// picksRecords reports whether the stage's aggregates only choose among records, and all in one way, as those of a ranking do.
func (j *Job) picksRecords() bool {
	return len(j.Aggregates) > 0 && lists.All(j.Aggregates, func(a Aggregate) bool {
		spec := a.Op.Spec()
		return a.Op == j.Aggregates[0].Op && (spec.Picks != aggregate.NoRecord || spec.Takes.Ranks())
	})
}

// hasEvents reports whether the stage's rows stand for single events. Other rows have only the time of their window.
func (j *Job) hasEvents() bool {
	switch {
	case j.selects == nil && !j.picksRecords():
		return false
	case j.number > 0:
		return j.chain[j.number-1].hasEvents()
	}
	return slices.ContainsFunc(j.Inputs, func(in Input) bool { return in.Envelope != plan.JobRows })
}

// ordersByEvent reports whether the order of events shows in the rows of a later stage, or of one after it.
func (j *Job) ordersByEvent() bool {
	if j.number == 0 {
		return false
	}
	if slices.Contains(j.Inputs[0].Fields, Field{Name: plan.Order}) {
		return true
	}
	ordered := slices.ContainsFunc(j.Aggregates, func(a Aggregate) bool { return a.Op.Spec().Picks != aggregate.NoRecord || a.Op == crdt.OpCollect })
	passesOn := j.Last() != j && j.hasEvents() && j.chain[j.number+1].ordersByEvent()
	return j.chain[j.number-1].hasEvents() && (ordered || passesOn)
}

// countingWindow returns the windows in which a later stage counts the records of a first one whose own windows are only slices of time.
// For any other stage it returns nil.
func (j *Job) countingWindow() *keyspace.Window {
	if j.number > 0 || j.selects == nil || j.Window.Kind == keyspace.Global || (j.join() != nil && j.join().Kind == plan.InWindow) {
		return nil
	}
	counts, ok := lists.Find(j.Stages(), func(s *Job) bool { return s.selects == nil })
	neverLate := j.join() == nil && !plan.HasUnique(j.Inputs)
	if !ok || counts.inherits || (neverLate && counts.Window.Kind == keyspace.Global) {
		return nil
	}
	return &counts.Window
}

// totalsTable reports whether the stage makes one row of all current rows of a table, or of what is made of them.
func (j *Job) totalsTable() bool {
	first := j.First()
	return readsTable(first) && first.Window.Kind == keyspace.Global && len(j.KeyNames) == 0 && !j.picksRecords()
}
