package shard

import "slices"

// GetsInputFrom reports whether a command brings records, rows or watermarks to the stage that the outlet reads. Of a round's Feeds
// only the last one counts.
func (g *OutletView) GetsInputFrom(c Command) bool {
	source := g.Spec.Source()
	switch c := c.(type) {
	case *Advance:
		return c.Generation == g.ID && source.ReadsTopics()
	case *Feed:
		if c.Generation != g.ID || c.More {
			return false
		}
		for _, e := range source.Edges {
			if e.Number == c.Edge {
				return true
			}
		}
	case *Feeds:
		return slices.ContainsFunc(c.List, func(f *Feed) bool { return g.GetsInputFrom(f) })
	}
	return false
}

// HasNewInput reports whether an outlet may have work beyond the batch that was open in an earlier view of it.
func (s *State) HasNewInput(then *OutletView) bool {
	g := s.Generation(then.ID).For(then.Outbox.Outlet)
	if g == nil || g.Outbox.Open == nil {
		return true
	}
	return g.Outbox.MarkedSincePlan() || g.Watermark != then.Watermark || g.Partial != then.Partial
}
