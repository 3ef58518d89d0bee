package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// stagedOrigin returns the generation and origin of a staging command, for editing. It returns nil if it has ended the
// command.
func (a *applier) stagedOrigin(id crdt.GenerationID, region crdt.RegionID) (*Generation, *originState) {
	if a.st.generations[id] == nil {
		a.unknown()
		return nil, nil
	}
	if !a.takes(a.st.generations[id], region) {
		a.end(Malformed, "its origin is no region of the deployment")
		return nil, nil
	}
	g := a.edit(id)
	return g, a.origin(g, region)
}

func (a *applier) stagingBegin(c *StagingBegin) {
	g, origin := a.stagedOrigin(c.Generation, c.Origin)
	if g == nil {
		return
	}
	a.unstage(g, c.Origin, origin)
	origin.staged = &staged{copy: origin.next}
	origin.next++
	a.res.Copy = origin.staged.copy
	a.end(Applied, "")
}

// unstage drops the copy that is being filled, if there is one.
func (a *applier) unstage(g *Generation, region crdt.RegionID, origin *originState) {
	if origin.staged != nil {
		a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: region, Copy: origin.staged.copy, UpTo: crdt.MaxTime})
		origin.staged = nil
	}
}

func (a *applier) stagingChunk(c *StagingChunk) {
	g, origin := a.stagedOrigin(c.Generation, c.Origin)
	switch {
	case g == nil:
	case origin.staged == nil || origin.staged.copy != c.Copy:
		a.end(Refused, "copy %d is not open", c.Copy)
	case c.Number < origin.staged.chunks:
		a.end(Duplicate, "")
	case c.Number > origin.staged.chunks:
		a.end(Refused, "chunk %d is missing", origin.staged.chunks)
	default:
		origin.staged.chunks++
		keep := slices.DeleteFunc(slices.Clone(c.Deltas), g.passed)
		if len(keep) > 0 {
			a.Adds = append(a.Adds, Add{g.ID, c.Origin, c.Copy, keep, rows.CountsInParts(g.Plan)})
			if holder := holderOf(g.Plan); g.Plan.OnlyDelivers && holder.ReadsTopics() {
				a.noteOldest(g, holder.Number, holder.Own(keep))
			}
		}
		a.end(Applied, "")
	}
}

func (a *applier) stagingAbandon(c *StagingAbandon) {
	g, origin := a.stagedOrigin(c.Generation, c.Origin)
	switch {
	case g == nil:
	case origin.staged == nil || origin.staged.copy != c.Copy:
		a.end(Duplicate, "")
	default:
		a.unstage(g, c.Origin, origin)
		a.end(Applied, "")
	}
}

// dominates reports whether an Install's points are at or above every current point of its origin: equal, or higher where
// the lower mark was found on the same history. Otherwise it returns the Install's result code.
func dominates(present []SourceState, c *Install) (Code, []crdt.Source) {
	var mismatched []crdt.Source
	above := true
	for _, st := range present {
		to, ok := c.To[st.Source]
		switch {
		case st.Unread() && (!ok || to.Offset > st.Point.Offset): // every history of it begins there
		case !ok:
			above = false
		case to.Offset == st.Point.Offset:
			if !sameHistory(st.Point, to) {
				mismatched = append(mismatched, st.Source)
			}
			above = above && atOrBelow(st.Point, to)
		default:
			above = above && to.Offset > st.Point.Offset &&
				slices.Contains(c.Confirmed, SourceMark{st.Source, st.Point.Mark()})
		}
	}
	switch {
	case len(mismatched) > 0:
		return Mismatch, mismatched
	case !above:
		return Refused, nil
	}
	return Applied, nil
}

func (a *applier) install(c *Install) {
	g := a.st.generations[c.Generation]
	if g == nil {
		a.unknown()
		return
	}
	for s := range c.To {
		if s.Region != c.Origin {
			a.end(Malformed, "a source is of another origin")
			return
		}
	}
	if !a.takes(g, c.Origin) || c.Horizon == crdt.MaxTime {
		a.end(Malformed, "no region of the deployment, or an infinite horizon")
		return
	}
	present := g.SourceStates(c.Origin)
	outcome, mismatched := dominates(present, c)
	outranks := outcome != Applied && a.st.seals.Outranks(c.To, g.OriginPoints(c.Origin))
	if outcome != Applied && !outranks {
		a.end(outcome, "")
		a.res.Sources = mismatched
		for _, st := range present {
			a.res.Points = append(a.res.Points, crdt.SourcePoint{Source: st.Source, Point: st.Point})
		}
		return
	}
	for s, to := range c.To {
		if st, _ := g.SourceState(s); a.st.barred(g, s, st.Point.Offset, to) {
			a.end(Refused, "%v goes beyond a seal", s)
			return
		}
	}
	if copy, chunks, ok := g.Staged(c.Origin); !ok || copy != c.Copy || chunks != c.Chunks {
		a.end(Refused, "copy %d with %d chunks is not what is staged", c.Copy, c.Chunks)
		return
	}
	g = a.edit(g.ID)
	origin := a.origin(g, c.Origin)
	if a.endsCopy(g, c.Origin) {
		origin.beganEmpty = true
	}
	if origin.declared && !a.advancesOrigin(origin, c) && c.Horizon <= g.Horizon && !g.HasNewRules() {
		a.unstage(g, c.Origin, origin)
		a.end(Duplicate, "")
		return
	}
	for _, stage := range g.Plan.TopicStages() {
		a.countUnsent(g, stage.Number, c.Horizon)
	}
	a.raiseHorizon(g, c.Horizon) // before the switch, and for all origins
	if outranks {
		a.forgetPoints(g, c.Origin)
	}
	a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: c.Origin, Copy: origin.copy, UpTo: crdt.MaxTime})
	origin.copy, origin.staged, origin.declared = c.Copy, nil, true
	if !a.st.Inheritance(g).CopierOf(c.Origin).Done {
		origin.copiedAt, origin.failures = catalog.OffsetsOf(c.To), uint64(c.Failures)
	}
	for _, sp := range sortedPoints(c.To) {
		a.move(g, sp.Source, sp.Point)
	}
	a.needCopy(g, c.Origin)
	a.rewindTopics(g) // any row may have changed
	a.tick(g)
	a.change.Whole = true
	a.end(Applied, "")
	a.forPeers(PeerInstall)
}

// advancesOrigin reports whether an Install moves any point of the origin or brings a source.
func (a *applier) advancesOrigin(origin *originState, c *Install) bool {
	for s, to := range c.To {
		if st, _ := origin.sources.find(&s, place{}); st == nil || st.Point != to {
			return true
		}
	}
	return false
}
