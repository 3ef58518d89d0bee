package shard

import (
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
)

// GivesInput reports whether a command is likely to bring records, rows or watermarks to the stage that an outlet reads, also inline.
// Of a round's Feeds only the last one counts.
func (s *State) GivesInput(c Command, g *OutletView) bool {
	switch c := c.(type) {
	case *Advance:
		return c.Generation == g.ID && !g.Plan.Consistent && s.reaches(g, (*plan.Stage).ReadsTopics, len(c.Deltas))
	case *Step:
		return c.Generation == g.ID && slices.ContainsFunc(g.Spec.MadeOf(), (*plan.Stage).ReadsTopics)
	case *Feed:
		isFed := func(stage *plan.Stage) bool {
			return slices.ContainsFunc(stage.Edges, func(e plan.Edge) bool { return e.Number == c.Edge })
		}
		return c.Generation == g.ID && !c.More && s.reaches(g, isFed, max(len(c.Deltas), len(c.Subtract)))
	case *Feeds:
		return slices.ContainsFunc(c.List, func(f *Feed) bool { return s.GivesInput(f, g) })
	}
	return false
}

// reaches reports whether a change of so many slots in some stages is one of the stage that an outlet reads.
func (s *State) reaches(g *OutletView, changes func(*plan.Stage) bool, slots int) bool {
	sources, now := g.Spec.MadeOf(), s.Generation(g.ID)
	if direct := slices.ContainsFunc(sources, changes); direct || now == nil || slots == 0 || slots > MaxInlineSlots {
		return direct
	}
	fed := make([]bool, now.Plan.CountAllStages())
	for _, e := range now.edges {
		if now.FeedsInline(e.Number) && (fed[e.From] || changes(now.Plan.StageAt(e.From))) {
			box := now.outboxes.Find(FeederOutlet(e.Number))
			fed[e.To] = fed[e.To] || (box != nil && box.Open == nil)
		}
	}
	return slices.ContainsFunc(sources, func(source *plan.Stage) bool { return fed[source.Number] })
}

// HasNewInput reports whether an outlet may have work beyond the batch that was open in an earlier view of it.
func (s *State) HasNewInput(then *OutletView) bool {
	g := s.Generation(then.ID).For(then.Outbox.Outlet)
	if g == nil || g.Outbox.Open == nil {
		return true
	}
	return g.Outbox.MarkedSincePlan() || g.Watermark != then.Watermark || g.Partial != then.Partial
}
