package shard

import (
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Lineage returns what the shard was told of a generation's job. It is nil if the job was only ever applied: then the generation
// serves all windows. A shard is told of a Lineage before the generations that it begins.
func (s *State) Lineage(g *Generation) *registry.Lineage {
	return LastTell[*registry.TellLineages](s).Of(g.Job.Name, g.ID)
}

// NameOf returns what metrics and messages call a generation: its job's name if it serves the next windows.
func (s *State) NameOf(g *Generation) string {
	if l := s.Lineage(g); l != nil {
		return l.NameOf(g.ID)
	}
	return g.Name
}
