package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// Connect adds the edge by which an input of the stage reads an earlier stage. Both are in a plan that is being built, and the earlier
// one is complete.
func (s *Stage) Connect(from *Stage, input int) {
	from.hasEvents = from.givesEvents()
	s.Edges = append(s.Edges, Edge{Number: len(s.Plan.Edges()) + 1, From: from.Number, To: s.Number, Input: input, Lag: from.lag(),
		LikeTable: !from.hasEvents || !slices.ContainsFunc(from.Upstream(), (*Stage).ReadsEvents)})
}

// lag returns how far the time of one of the stage's rows may lie before the window that has it. Selects keep the slices of an interval
// join, and the times of its rows.
func (s *Stage) lag() int64 {
	if s.Over() != nil {
		return s.Over().Wait()
	}
	lag := s.Join().Reach()
	if s.Selection() != nil && s.Inherits {
		for _, e := range s.Edges {
			lag = max(lag, e.Lag)
		}
	}
	return lag
}

// feeders returns the stages that this one reads, one for each edge.
func (s *Stage) feeders() []*Stage {
	return lists.Map(s.Edges, func(e Edge) *Stage { return s.Plan.Stages[e.From] })
}

// readers returns the stages that read this one, one for each edge.
func (s *Stage) readers() []*Stage {
	return lists.Map(s.Plan.Readers(s.Number), func(e Edge) *Stage { return s.Plan.Stages[e.To] })
}

// Upstream returns the stage, and then all that its rows are made of.
func (s *Stage) Upstream() []*Stage {
	found := []*Stage{s}
	for i := 0; i < len(found); i++ {
		for _, from := range found[i].feeders() {
			if !slices.Contains(found, from) {
				found = append(found, from)
			}
		}
	}
	return found
}

// ReadsEvents reports whether the stage reads a topic that is no table.
func (s *Stage) ReadsEvents() bool {
	return slices.ContainsFunc(s.Inputs, func(in Input) bool { return !in.Staged && !in.Table })
}

// ReadsTable reports whether the stage reads a topic as a table.
func (s *Stage) ReadsTable() bool {
	return slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Table })
}

// finishWiring sets what only the whole graph tells of each stage's Wiring.
func (p *Plan) finishWiring() {
	if lists.All(p.Stages, (*Stage).Chained) {
		return
	}
	shared := len(p.TopicStages()) > 1
	for _, s := range slices.Backward(p.Stages) {
		s.Timed = slices.ContainsFunc(s.readers(), (*Stage).GoesByTime)
		if shared && s.ReadsTopics() {
			s.Prefix = PrefixOf(s.Number)
		}
	}
}

// GoesByTime reports whether the times of the rows that a stage reads decide any values, there or later.
func (s *Stage) GoesByTime() bool {
	return s.Window.Kind != keyspace.Global && (s.Selection() == nil || s.Join() != nil || s.Timed)
}
