package absence

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

// This file decides which regions the cuts of a consistent job go on without, although they are heard. A cut that lacks a region may have
// untrue rows, so it takes more than an absent source: one that is quiet or slow costs a cut only time.

// mayCutWithout reports whether a generation's cuts would go on without a region that is left out as a whole.
func (s *observation) mayCutWithout(g *shard.Generation, id crdt.RegionID) bool {
	return g.Plan.Consistent && id != s.self && (ChoiceOf(g.Plan, s.defaults).Partial || slices.Contains(s.away, id))
}

// noteStuck adds since when the sources of a region stand, and are not known to be at the ends of their logs.
func (s *observation) noteStuck(g *shard.Generation, r region, stuck map[sourceKey]time.Time) {
	if !s.mayCutWithout(g, r.Region) || (len(r.logs.Ends) == 0 && !r.logs.Unanswered) {
		return
	}
	for st := range g.Sources(r.Region) {
		end, known := r.logs.Ends[logwatch.PartitionOf(st.Source)]
		elsewhere := r.logs.Unanswered || hasUnread(r, st) || (known && end < st.Point.Offset)
		if key := (sourceKey{g.ID, st.Source}); elsewhere && !s.moved(g, st) {
			stuck[key] = cmp.Or(s.seen.stuck[key], s.now)
		}
	}
}

// hasUnread reports whether a source lacks records that are a few seconds old. One offset may be a transaction's marker.
func hasUnread(r region, st *shard.SourceState) bool {
	end, known := r.logs.Ends[logwatch.PartitionOf(st.Source)]
	return known && end > st.Point.Offset+1
}

// stopsCuts reports whether a region must be left out as a whole, for an absent source whose records don't come. It then stays out
// until it has read its backlog, and so does one that returns from an outage.
func (s *observation) stopsCuts(g *shard.Generation, r region, absent []crdt.Source) bool {
	if !s.mayCutWithout(g, r.Region) {
		return false
	}
	returns, lag := slices.Contains(s.earlier.Unreachable, r.Region), s.lagBound(g, r.Region)
	return slices.ContainsFunc(absent, func(source crdt.Source) bool {
		st, ok := g.SourceState(source)
		_, known := r.logs.Ends[logwatch.PartitionOf(source)]
		switch {
		case !ok || source.Region != r.Region:
			return false
		case lag.exceededBy(g, &st), r.logs.Silence(s.now, source) >= logwatch.Noticed, s.lasts(s.seen.stuck[sourceKey{g.ID, source}], stuckAfter):
			return true
		}
		return (g.Without(r.Region) || slices.Contains(s.away, r.Region)) && (hasUnread(r, &st) || (returns && !known))
	})
}
