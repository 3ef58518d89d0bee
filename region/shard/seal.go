package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// Seals returns what the shard was told of seals.
func (s *State) Seals() *seals.State { return s.seals }

// takeSeals installs next as the state of seals, and reports whether that changed it.
func (a *applier) takeSeals(next *seals.State) bool {
	if next == a.st.seals {
		a.end(Duplicate, "")
		return false
	}
	a.st.seals = next
	a.end(Applied, "")
	return true
}

func (a *applier) holdLog(c *seals.Freeze) { a.takeSeals(a.st.seals.Freeze(a, c)) }

func (a *applier) tellSeals(c *seals.Tell) {
	if !a.takeSeals(a.st.seals.Tell(a, c)) {
		return
	}
	for _, g := range a.st.Generations() {
		a.discardBeyondSeals(g)
	}
}

func (a *applier) discardBeyondSeals(g *Generation) {
	beyond := func(st SourceState) bool {
		return a.st.seals.Sealed(catalog.LogOf(st.Source)) && a.st.barred(g, st.Source, st.Point.Offset, st.Point)
	}
	for _, region := range g.Origins() {
		if slices.ContainsFunc(g.SourceStates(region), beyond) {
			a.discardOrigin(a.edit(g.ID), region)
		}
	}
}

// discardOrigin throws away the state of an origin that has taken more of a log than the regions agreed on. It drops all points too, so that
// another region's state can be installed.
func (a *applier) discardOrigin(g *Generation, region crdt.RegionID) {
	origin := a.origin(g, region)
	a.unstage(g, region, origin)
	a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: region, Copy: origin.copy, UpTo: crdt.MaxTime})
	origin.copy, origin.declared = origin.next, false
	origin.next++
	a.forgetPoints(g, region)
	a.rewindTopics(g)
	a.change.Whole = true
}

// forgetPoints drops all points of an origin.
func (a *applier) forgetPoints(g *Generation, region crdt.RegionID) {
	origin := a.origin(g, region)
	for st := range origin.sources.all() {
		a.Set(sourceKey(g.ID, st.Source), nil)
		a.Clear(keyspace.PrefixRange(sourceName(nameMark, g.ID, &st.Source)))
	}
	if origin.eras.Kept > 0 {
		a.Clear(keyspace.PrefixRange(erasPrefix(g.ID, region)))
		origin.eras, origin.inEra = Ring{}, 0
	}
	origin.sources = sourceList{}
	a.forgetSteps(g, region)
}

// Discarded reports whether an origin's state was thrown away, and another region's has yet to take its place.
func (g *Generation) Discarded(region crdt.RegionID) bool {
	origin := g.origins[region]
	return origin != nil && !origin.declared && origin.copy > 0
}

// Superseded reports whether the shard knows a later incarnation of a source's log. That one then gives the log's watermark, and this
// source holds nothing back.
func (g *Generation) Superseded(source crdt.Source) bool {
	source.Incarnation++
	_, ok := g.SourceState(source)
	return ok
}

// MetSeal reports whether a seal concerns a generation. Only then can a new copy of an origin lack records that the last one had.
func (s *State) MetSeal(g *Generation) bool {
	return slices.ContainsFunc(g.Origins(), func(region crdt.RegionID) bool {
		return g.Discarded(region) || slices.ContainsFunc(g.SourceStates(region), func(st SourceState) bool {
			return st.Source.Incarnation > 0 || s.seals.EndKnown(st.Source)
		})
	})
}
