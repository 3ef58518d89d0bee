package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// needsSorting reports whether a change would cost the stage all its rows without sorted slots, and only that change with them.
// A window bounds that cost by itself. A distinct has it even if rows only grow, since its set is read whole.
func (s *Stage) needsSorting() bool {
	takesBack := func(a Aggregate) bool { return a.Op.Spec().Subtracts || a.Op.Spec().Sorts }
	if !s.IsFed() || s.Window.Kind != keyspace.Global || !lists.All(s.aggregates(), takesBack) {
		return false
	}
	grows := s.readsGrowingRows()
	if s.hasAggregate(crdt.OpApproxDistinct) {
		return !grows
	}
	return slices.ContainsFunc(s.aggregates(), func(a Aggregate) bool { return a.Op == crdt.OpDistinct || (a.Op.Spec().Sorts && !grows) })
}

// readsGrowingRows reports whether the stage's input normally only gains rows. A rare withdrawal, as when two duplicates
// differ, makes the stage read its rows again: that is slow, but right.
func (s *Stage) readsGrowingRows() bool {
	return s.Plan.TTL == 0 && lists.All(s.Upstream()[1:], func(other *Stage) bool {
		join := other.Join()
		keepsPairs := join == nil || ((join.Type == Inner || join.Type == Semi) && !join.Range.IsNearest())
		return other.Selection() != nil && keepsPairs && !other.ReadsTable() && other.Over() == nil
	})
}
