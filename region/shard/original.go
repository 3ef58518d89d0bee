package shard

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Original returns the generation whose cells of an origin g has yet to copy, or nil. Until then the origin's workers leave g alone. A
// copy equals what reading the log would give: both generations begin at the same points, and give each record the same outcome.
func (s *State) Original(g *Generation, origin crdt.RegionID) *Generation {
	if g == nil || g.hasRead(origin) {
		return nil
	}
	mine, _ := s.part(g)
	original := s.generations[mine.CopyOf]
	if original == nil || !original.hasRead(origin) || original.Regional() != g.Regional() {
		return nil
	}
	for _, st := range original.SourceStates(origin) {
		if at, _ := g.Point(st.Source); s.barred(g, st.Source, at.Offset, st.Point) {
			return nil // the shard would refuse the copy
		}
	}
	return original
}

// AwaitingCopy yields the generations and origins that have an Original, and that are this region's to copy: its own once it knows the
// first points, and those of regions that can't do it themselves.
func (s *State) AwaitingCopy(self crdt.RegionID) iter.Seq2[crdt.GenerationID, crdt.RegionID] {
	return func(yield func(crdt.GenerationID, crdt.RegionID) bool) {
		for _, l := range LastTell[*registry.TellLineages](s).Lineages {
			for _, x := range l.Generations {
				g, original := s.generations[x.ID], s.generations[x.CopyOf]
				if g == nil || original == nil {
					continue
				}
				for _, origin := range original.Origins() {
					due := (origin == self && g.Declared(self)) || (s.Format >= format.History && s.Missed(origin))
					if due && s.Original(g, origin) != nil && !yield(x.ID, origin) {
						return
					}
				}
			}
		}
	}
}

// HasCopies reports whether any live generation is a copy of another live one. If not, none is AwaitingCopy.
func (s *State) HasCopies() bool {
	for _, l := range LastTell[*registry.TellLineages](s).Lineages {
		for _, x := range l.Generations {
			if s.generations[x.ID] != nil && s.generations[x.CopyOf] != nil {
				return true
			}
		}
	}
	return false
}

// Missed reports whether a region was removed, or can't be reached.
func (s *State) Missed(region crdt.RegionID) bool {
	return s.regions.Removed(region) || slices.Contains(s.Unreachable, region)
}

// Inherits reports whether a generation is to get an origin's records although nobody may read them in the origin's own logs.
func (s *State) Inherits(g *Generation, origin crdt.RegionID) bool {
	l := s.Lineage(g)
	return s.Format >= format.History && l != nil && (s.Original(g, origin) != nil || (l.Borrows(g.ID, origin) && s.Missed(origin)))
}

// barred reports whether a seal keeps a generation's source from going from an offset to a point. A generation that began after the seal
// may inherit as much of the log as any other has.
func (s *State) barred(g *Generation, source crdt.Source, from int64, to crdt.Point) bool {
	if !s.seals.Bars(g.ID, source, from, to) {
		return false
	}
	mine, told := s.part(g)
	successor := told && (mine.CopyOf != crdt.GenerationID{} || s.Lineage(g).Borrows(g.ID, source.Region))
	return s.Format < format.History || !successor || !s.seals.Bequeaths(g.ID, source, to.Offset)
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
