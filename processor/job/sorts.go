package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// needsSorting reports whether a change would cost the stage all its rows without sorted slots, and only that change with them.
// A window bounds that cost by itself. A distinct has it even if rows only grow, since its set is read whole.
func (j *draft) needsSorting() bool {
	takesBack := func(a plan.Aggregate) bool { return a.Op.Spec().Subtracts || a.Op.Spec().Sorts }
	if !j.wiring.IsFed() || j.Window.Kind != keyspace.Global || !lists.All(j.Aggregates, takesBack) {
		return false
	}
	grows := j.readsGrowingRows()
	if j.hasSketch() {
		return !grows
	}
	return slices.ContainsFunc(j.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpDistinct || (a.Op.Spec().Sorts && !grows) })
}

func (j *draft) sortsTopK() bool {
	return slices.ContainsFunc(j.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpTopK }) && j.needsSorting()
}

func (j *draft) hasSketch() bool {
	return slices.ContainsFunc(j.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpApproxDistinct })
}

// readsGrowingRows reports whether the stage's input normally only gains rows. A rare withdrawal, as when two duplicates
// differ, makes the stage read its rows again: that is slow, but right.
func (j *draft) readsGrowingRows() bool {
	return j.ttl == 0 && lists.All(j.upstream()[1:], func(s *draft) bool {
		join := s.join()
		keepsPairs := join == nil || ((join.Type == plan.Inner || join.Type == plan.Semi) && !join.Range.IsNearest())
		return s.selects != nil && keepsPairs && !readsTable(s) && !s.hasOver()
	})
}
