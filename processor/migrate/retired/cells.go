package retired

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// ofCells are the rules of what is made of cells. Feeding later stages again corrects all their rows.
var ofCells = []row{
	refeeding("delivery", 1, func(s *plan.Stage) bool { return s.Needs().Queries }),
	refeeding("open_windows", 1, func(s *plan.Stage) bool { return plan.HidesOpenWindows(s.Plan.Stages) }),
	refeeding("event_order", 1, func(s *plan.Stage) bool { return s.TellsEvents && readByEvent(s) }),
	refeeding("busy_key", 2, limitedPairs),
	refeeding("sorted_slots", 1, func(s *plan.Stage) bool { return s.Sorts }),
	refeeding("sorted_sketches", 1, func(s *plan.Stage) bool { return s.Sorts && aggregates(s, crdt.OpApproxDistinct) }),
	refeeding("sorted_frequencies", 1, func(s *plan.Stage) bool { return s.Frequencies }),
	refeeding("computed_select", 1, func(s *plan.Stage) bool { return s.Computed != nil }),
	refeeding("peak_rows", 1, filtersByPeak(true)),
	refeeding("empty_total", 1, func(s *plan.Stage) bool { return s.Total && readsCurrentRows(s) }),
	refeeding("event_total", 1, func(s *plan.Stage) bool { return s.Total && !readsCurrentRows(s) }),
	refeeding("aggregate.quantile", 2, func(s *plan.Stage) bool { return s.Aggregation().Clamps != nil }),
	refeeding("totals", 1, computesWithSums),
}

func refeeding(pin string, version uint16, concerns func(*plan.Stage) bool) row {
	return row{Rule{Pin: pin, Refeeds: true}, version, concerns}
}

func aggregates(s *plan.Stage, op crdt.Op) bool {
	return slices.ContainsFunc(s.Aggregation().Aggregates, func(a plan.Aggregate) bool { return a.Op == op })
}

func readByEvent(s *plan.Stage) bool {
	return slices.ContainsFunc(s.Plan.Edges(), func(e plan.Edge) bool { return e.From == s.Number && s.Plan.Stages[e.To].Inputs[e.Input].ByEvent })
}

// limitedPairs reports whether the stage is a join in which a key had at most a million pairs. With a table, that is a rule of tables.
func limitedPairs(s *plan.Stage) bool {
	join := s.Join()
	return join != nil && join.Kind != plan.Lookup && join.Over == nil && !slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return in.Table })
}

// filtersByPeak returns the test for a stage with a plan.PeakFilter on the rows of a stage, or else on a topic.
func filtersByPeak(staged bool) func(*plan.Stage) bool {
	return func(s *plan.Stage) bool {
		return slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return in.Staged == staged && s.PeakFilterOf(in.Index) != nil })
	}
}

// readsCurrentRows reports whether the stage's rows are made of the current rows of a table.
func readsCurrentRows(s *plan.Stage) bool {
	if s.Window.Kind == keyspace.Global && slices.ContainsFunc(s.Inputs, func(in plan.Input) bool { return in.Table }) {
		return true
	}
	return slices.ContainsFunc(s.Edges, func(e plan.Edge) bool { return readsCurrentRows(s.Plan.Stages[e.From]) })
}

// computesWithSums reports whether a stage of a job without SQL's numbers computes with one of the job's sums.
func computesWithSums(s *plan.Stage) bool {
	namesSum := func(n *expr.Node) bool {
		isSum := func(a plan.Aggregate) bool { return a.Op == crdt.OpSum && a.Name == n.Name }
		return n.Op == expr.Field && slices.ContainsFunc(s.Plan.Stages, func(o *plan.Stage) bool { return slices.ContainsFunc(o.Aggregation().Aggregates, isSum) })
	}
	return !s.Plan.SQLNulls && (s.Aggregation().DerivesBy(namesSum) || (s.Number > 0 && s.HasPart(namesSum)))
}
