package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Lineage returns what the shard was told of a generation's job. It is nil if the job was only ever applied: then the generation
// serves all windows. A shard is told of a Lineage before the generations that it begins.
func (s *State) Lineage(g *Generation) *catalog.Lineage {
	return LastTell[*catalog.TellLineages](s).Of(g.Plan.Name, g.ID)
}

// NameOf returns what metrics and messages call a generation: its job's name if it serves the next windows.
func (s *State) NameOf(g *Generation) string {
	if l := s.Lineage(g); l != nil {
		return l.NameOf(g.ID)
	}
	return g.Name
}

// Siblings lists the other generations of a generation's job.
func (s *State) Siblings(g *Generation) (list []*Generation) {
	if l := s.Lineage(g); l != nil {
		for _, part := range l.Generations {
			if other := s.Generation(part.ID); other != nil && other.ID != g.ID {
				list = append(list, other)
			}
		}
	}
	return list
}

// Serves reports whether a generation serves its job's next windows.
func (s *State) Serves(g *Generation) bool {
	l := s.Lineage(g)
	return l == nil || l.Timeline.Last().Generation == g.ID
}

// AfterEvents returns a time after every event that the generation has read of a source, crdt.MinTime if it has read none.
func (g *Generation) AfterEvents(at *SourceState) int64 {
	newest := at.Point.Newest(g.Plan.Sources()[at.Source.Input].Bound)
	if newest == crdt.MinTime || newest == crdt.MaxTime {
		return newest
	}
	return newest + 1
}

// Keeps reports whether records of a source may still count in the generation's rows. A table's never age, nor do a fold's.
func (g *Generation) Keeps(at *SourceState) bool {
	switch until, needs := g.AfterEvents(at), g.Plan.Needs(); {
	case until == crdt.MinTime || !needs.Shards:
		return false
	case g.Plan.Sources()[at.Source.Input].Table || needs.Owner || g.Horizon == crdt.MinTime:
		return true
	case g.Plan.TTL > 0:
		return until == crdt.MaxTime || g.Plan.ExpiryOfEvent(&g.Plan.Sources()[at.Source.Input], until) > g.Horizon
	default:
		stage, _ := g.Plan.ReaderOf(int(at.Source.Input))
		return until > stage.Window.Start(g.Horizon)
	}
}
