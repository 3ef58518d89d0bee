package shard

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Original returns the generation whose cells of an origin g has yet to copy, or nil. Until then the origin's workers leave g alone. A
// copy equals what reading the log would give: both generations begin at the same points, and give each record the same outcome, at least
// up to the cutover.
func (s *State) Original(g *Generation, origin crdt.RegionID) *Generation {
	if g == nil || g.HasConverted(origin) {
		return nil
	}
	original := s.originalOf(g)
	if original == nil || !s.hasStateFor(g, original, origin) || original.Regional() != g.Regional() {
		return nil
	}
	for source, to := range s.CopiedPoints(g, original, origin) {
		if at, _ := g.Point(source); s.barred(g, source, at.Offset, to) {
			return nil // the shard would refuse the copy
		}
	}
	if s.passedCutover(g, original, origin) && s.leftToItsLog(g, origin) {
		return nil
	}
	return original
}

// originalOf returns the generation that g is a copy of, if that has the same keys on this shard. For a rescale see AwaitedOrigins.
func (s *State) originalOf(g *Generation) *Generation {
	l := s.Lineage(g)
	if l == nil {
		return nil
	}
	if original := s.generations[l.OriginalOf(g.ID)]; original != nil && original.Shards == g.Shards {
		return original
	}
	return nil
}

// leftToItsLog reports whether an origin that converts its own state will not do so again for a shard that lacks it, as after a restore.
func (s *State) leftToItsLog(g *Generation, origin crdt.RegionID) bool {
	h := s.Inheritance(g)
	c := h.CopierOf(origin)
	return c.By == origin && (c.Lost || !h.HasConverted(origin) || s.Missed(origin))
}

// AwaitsState reports whether a generation has an Original, or will have one when that has got its own state of the origin.
func (s *State) AwaitsState(g *Generation, origin crdt.RegionID) bool {
	original := s.originalOf(g)
	switch {
	case original == nil || g.HasConverted(origin):
		return false
	case original.HasConverted(origin):
		return s.Original(g, origin) != nil
	}
	return (s.Inheritance(original).HasConverted(origin) && !original.Regional()) || s.AwaitsState(original, origin)
}

// Stranded reports whether the shard can never read on from its state of an origin; see catalog.Lineage.Stranded. Then that state is
// good for nothing, in all of its sources, until another region's replaces it.
func (s *State) Stranded(g *Generation, origin crdt.RegionID) bool {
	l := s.Lineage(g)
	if l == nil {
		return false
	}
	for st := range g.Sources(origin) {
		if l.Stranded(g.ID, st.Source, st.Point.Offset) {
			return true
		}
	}
	return false
}

// Readable reports whether this region's workers may read on from a generation's points. They wait for a copy. They also wait while
// the region's own state is Stranded: if one source overtook the other regions, none of their states could replace it any more.
func (s *State) Readable(c *Config, g *Generation) bool {
	if s.Original(g, c.Self) != nil || len(s.AwaitedOrigins(g, c.Self)) > 0 {
		return false
	}
	return !s.Stranded(g, c.Self) || g.Regional() || len(s.Members(c)) == 1
}

// Inheritance returns that of a generation, or the zero one.
func (s *State) Inheritance(g *Generation) catalog.Inheritance {
	if l := s.Lineage(g); l != nil {
		return l.InheritanceOf(g.ID)
	}
	return catalog.Inheritance{}
}

// CopiedPoints returns the points that a generation gets with a copy of an origin.
func (s *State) CopiedPoints(g, original *Generation, origin crdt.RegionID) crdt.Frontier {
	return inherit.Points(original.Plan, g.Plan, s.Inheritance(g).From(g.Plan), original.OriginPoints(origin))
}

// hasStateFor reports whether an original has read any record of an origin in the inputs that g takes.
func (s *State) hasStateFor(g, original *Generation, origin crdt.RegionID) bool {
	taken := s.Inheritance(g).From(g.Plan)
	for st := range original.Sources(origin) {
		if !st.Unread() && slices.Contains(taken, int(st.Source.Input)) {
			return true
		}
	}
	return false
}

// passedCutover reports whether an original has records of an origin that g must evaluate itself.
func (s *State) passedCutover(g, original *Generation, origin crdt.RegionID) bool {
	h := s.Inheritance(g)
	if !h.CopierOf(origin).Done {
		return false
	}
	for source, at := range s.CopiedPoints(g, original, origin) {
		if h.Converts(int(source.Input)) && at.Offset > h.CutoverOf(source) {
			return true
		}
	}
	return false
}

// beginsEmpty reports whether a generation that converts state has none to convert of an origin whose sources are being declared. It
// must then never copy what the original reads later, since its cutover is recorded without waiting for that. A restored region may get
// the declaration back from another one before it gets any state.
func (s *State) beginsEmpty(g *Generation, origin crdt.RegionID) bool {
	original := s.originalOf(g)
	h := s.Inheritance(g)
	if (h.HasConverted(origin) && !g.Regional()) || s.AwaitsState(g, origin) {
		return false
	}
	return len(h.Copiers) > 0 && (original == nil || !s.hasStateFor(g, original, origin))
}

// CopiedAt returns the offsets at which the shard has got an origin's converted state. They stay as they are while workers read on, so a
// cutover that a takeover drops from the catalog is recorded again at the same place.
func (g *Generation) CopiedAt(origin crdt.RegionID) catalog.Offsets {
	if o := g.origins[origin]; o != nil && (o.beganEmpty || len(o.copiedAt) > 0) {
		return o.copiedAt
	}
	return catalog.OffsetsOf(g.OriginPoints(origin))
}

// HasConverted reports whether the shard has got an origin's converted state, or had none to get.
func (g *Generation) HasConverted(origin crdt.RegionID) bool {
	return g.hasRead(origin) || (g.origins[origin] != nil && g.origins[origin].beganEmpty)
}

// ConversionFailures returns Install.Failures of the copy that the shard has made of an origin.
func (g *Generation) ConversionFailures(origin crdt.RegionID) uint64 {
	if o := g.origins[origin]; o != nil {
		return o.failures
	}
	return 0
}

// AwaitingCopy yields the generations and origins that have an Original, and that are this region's to copy.
func (s *State) AwaitingCopy(self crdt.RegionID) iter.Seq2[crdt.GenerationID, crdt.RegionID] {
	return func(yield func(crdt.GenerationID, crdt.RegionID) bool) {
		for _, l := range LastTell[*catalog.TellLineages](s).Lineages {
			for _, x := range l.Generations {
				g, original := s.generations[x.ID], s.generations[l.OriginalOf(x.ID)]
				if g == nil || original == nil {
					continue
				}
				for _, origin := range original.Origins() {
					if s.Copies(self, g, origin) && !yield(x.ID, origin) {
						return
					}
				}
			}
		}
	}
}

// Copies reports whether a region is to copy an origin now: its own once it knows the first points, and those of regions that can't do it
// themselves.
func (s *State) Copies(self crdt.RegionID, g *Generation, origin crdt.RegionID) bool {
	original := s.Original(g, origin)
	if original == nil || (origin == self && !g.Declared(self)) {
		return false
	}
	if h := s.Inheritance(g); len(h.Copiers) > 0 {
		c := h.CopierOf(origin)
		return c.By == self && (c.Done || !c.Lost) && !s.passedCutover(g, original, origin)
	}
	return origin == self || s.Missed(origin)
}

// HasCopies reports whether any live generation is a copy of another live one. If not, none is AwaitingCopy.
func (s *State) HasCopies() bool {
	for _, l := range LastTell[*catalog.TellLineages](s).Lineages {
		for _, x := range l.Generations {
			if s.generations[x.ID] != nil && (s.generations[l.OriginalOf(x.ID)] != nil || l.Rescaling()) {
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
	return l != nil && (s.Original(g, origin) != nil || (l.Borrows(g.ID, origin) && s.Missed(origin)))
}

// barred reports whether a seal keeps a generation's source from going from an offset to a point. A generation that began after the seal
// may inherit as much of the log as any other has.
func (s *State) barred(g *Generation, source crdt.Source, from int64, to crdt.Point) bool {
	if !s.seals.Bars(g.ID, source, from, to) {
		return false
	}
	mine, told := s.part(g)
	successor := told && (mine.CopyOf != crdt.GenerationID{} || s.Lineage(g).Borrows(g.ID, source.Region))
	return !successor || !s.seals.Bequeaths(g.ID, source, to.Offset)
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
