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
	if s.Selection() != nil && s.keepsWatermark() {
		for _, e := range s.Edges {
			lag = max(lag, e.Lag)
		}
	}
	return lag
}

// keepsWatermark reports whether the stage has the watermark of those that it reads, whatever their lag. Any other goes by the times of
// their rows, and must wait for all that have one.
func (s *Stage) keepsWatermark() bool {
	if s.Window.Kind == keyspace.Global {
		return (s.Inherits && !s.PicksRecords()) || s.unitesMatches()
	}
	return s.Inherits
}

// settleDelays sets the Delay of each edge. A stage's watermark is the least that its edges give. So in a union of matches all give the
// same, or each row would wait for the WITHIN of the pattern.
func (p *Plan) settleDelays() {
	behind := make([]int64, len(p.Stages)) // the watermark of the topics, by stage
	for _, s := range p.Stages {
		for i, e := range s.Edges {
			if !s.keepsWatermark() {
				s.Edges[i].Delay = e.Lag
			}
			behind[s.Number] = max(behind[s.Number], behind[e.From]+s.Edges[i].Delay)
		}
		// A switch divides the rows of a global stage by their Dues, which must therefore mean the same in all generations.
		if s.unitesMatches() && s.Window.Kind != keyspace.Global {
			for i, e := range s.Edges {
				s.Edges[i].Delay = behind[s.Number] - behind[e.From]
			}
		}
	}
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
