package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Original returns the generation whose cells g has yet to copy, of this region's own origin, or nil. Until then the region's workers
// leave g alone. A copy only saves work: both generations begin at the same points, and give each record the same outcome.
func (s *State) Original(g *Generation, self crdt.RegionID) *Generation {
	if g == nil || g.hasRead(self) {
		return nil
	}
	l := s.Lineage(g)
	if l == nil {
		return nil
	}
	mine, _ := l.Generation(g.ID)
	original := s.generations[mine.CopyOf]
	if original == nil || !original.hasRead(self) {
		return nil
	}
	for _, st := range original.SourceStates(self) {
		if at, _ := g.Point(st.Source); s.seals.Bars(g.ID, st.Source, at.Offset, st.Point) {
			return nil // the shard would refuse the copy
		}
	}
	return original
}

// AwaitingCopy lists the generations that have an Original, and know their first points.
func (s *State) AwaitingCopy(self crdt.RegionID) (list []crdt.GenerationID) {
	for _, l := range LastTell[*registry.TellLineages](s).Lineages {
		for _, x := range l.Generations {
			if g := s.generations[x.ID]; s.Original(g, self) != nil && g.Declared(self) {
				list = append(list, x.ID)
			}
		}
	}
	return list
}

// hasRead reports whether any source of an origin is beyond its first point.
func (g *Generation) hasRead(origin crdt.RegionID) bool {
	for st := range g.Sources(origin) {
		if !st.Unread() {
			return true
		}
	}
	return false
}
