package absence

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// awayLag is by how many milliseconds of event time a region may trail that was declared away while it answered.
const awayLag = 3000

// lagBound says which sources of one region are too far behind in event time.
type lagBound struct {
	limit int64 // in milliseconds; 0 for none
	front int64 // how far the most advanced other region has come
}

func (s *observation) lagBound(g *shard.Generation, id crdt.RegionID) lagBound {
	limit := g.Plan.Emit.MaxLag
	if slices.Contains(s.away, lagging(id)) && !Folds(g.Plan) && (limit == 0 || limit > awayLag) {
		limit = awayLag
	}
	if limit == 0 {
		return lagBound{}
	}
	return lagBound{limit, frontOfOthers(g, id)}
}

// frontOfOthers compares whole regions, so one partition that runs ahead leaves nobody out.
func frontOfOthers(g *shard.Generation, id crdt.RegionID) int64 {
	front := int64(crdt.MinTime)
	for _, other := range g.Origins() {
		if other != id {
			front = max(front, g.TimeIn(other))
		}
	}
	return front
}

// exceededBy reports whether a source is beyond the bound. One that is left out must make up half of it, so that it does not flap.
func (b lagBound) exceededBy(g *shard.Generation, st *shard.SourceState) bool {
	limit := b.limit
	switch {
	case limit == 0 || st.Idle:
		return false
	case g.Absence.Has(st.Source):
		limit /= 2
	case st.Point.Watermark == crdt.MinTime: // without a record it has no event time
		return false
	}
	return shard.Behind(st.Point.Watermark, b.front, limit)
}

// lags reports whether any source of a region is beyond the bound of a region that is declared away.
func lags(st *shard.State, id crdt.RegionID) bool {
	return slices.ContainsFunc(st.Generations(), func(g *shard.Generation) bool {
		if !followsSources(g.Plan) || Folds(g.Plan) || st.Paused(g) {
			return false
		}
		bound := lagBound{awayLag, frontOfOthers(g, id)}
		return slices.ContainsFunc(g.SourceStates(id), func(x shard.SourceState) bool { return !x.Timeless() && bound.exceededBy(g, &x) })
	})
}
