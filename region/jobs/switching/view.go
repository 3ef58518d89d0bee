// Package switching decides where a job switches from one generation to another, and when a replaced generation pauses and ends.
// All of it is pure: region/jobs/workflow asks the regions, and enters the decisions. DESIGN.md has the reasons.
package switching

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// View is a job as the regions have reported it under one Lineage.
type View struct {
	Lineage     catalog.Lineage
	Generations []Generation // those of the Lineage
	// Standing are the regions that are left out, and whose logs the new generation does not follow. Under load no two generations are
	// at the same offsets, so that takes two Views to tell. Only the forecast has them.
	Standing []crdt.RegionID
	// PreviousFormat says that the catalog can't store what only the newest format has.
	PreviousFormat bool
}

// Generation is all that decisions know of a generation.
type Generation struct {
	catalog.Generation
	Extent
	Job    *plan.Plan
	Shards keyspace.ShardRange
}

// generation returns nil for one that was deleted.
func (v View) generation(id crdt.GenerationID) *Generation {
	for i := range v.Generations {
		if v.Generations[i].ID == id {
			return &v.Generations[i]
		}
	}
	return nil
}

// serving returns the generation that serves future windows.
func (v View) serving() *Generation { return v.generation(v.Lineage.Timeline.Last().Generation) }

// siblings lists the other generations that serve windows which end after a time, in the order of the timeline.
func (v View) siblings(of *Generation, after int64) (list []*Generation) {
	for s, upTo := range v.Lineage.Assignment().Segments() {
		if g := v.generation(s.Generation); g != nil && g != of && upTo > after {
			list = append(list, g)
		}
	}
	return list
}

// folds reports whether each row is made once, by the owner, and so can be neither made again nor retracted.
func (g *Generation) folds() bool { return g.Job.Needs().Owner }

func (g *Generation) global() bool { return !g.folds() && g.Job.Last().Window.Kind == keyspace.Global }

// placesLateRecordsUnlike reports whether two generations select records of topics, and may put a late one into different slices.
func (g *Generation) placesLateRecordsUnlike(o *Generation) bool {
	selects := func(j *plan.Plan) bool {
		return slices.ContainsFunc(j.TopicStages(), func(s *plan.Stage) bool { return s.Keys().Named && !s.Keys().Grouped })
	}
	return selects(g.Job) && selects(o.Job) &&
		!slices.EqualFunc(g.Job.Sources(), o.Job.Sources(), func(a, b plan.Input) bool { return a.Bound == b.Bound })
}

// gridless reports whether any time is a boundary: a session can end at any time, and a fold's rows have any.
func (g *Generation) gridless() bool { return g.folds() || g.Job.Last().Window.Period() == 0 }

// floor returns the last boundary at or before a time.
func (g *Generation) floor(t int64) int64 {
	if g.gridless() {
		return t
	}
	return g.Job.Last().Window.LastEnd(t)
}

// ceiling returns the first boundary at or after a time.
func (g *Generation) ceiling(t int64) int64 {
	if g.floor(t) == t {
		return t
	}
	return g.Job.Last().Window.NextEnd(t)
}

// maxRounds bounds the search for a common boundary. Windows with different offsets may have none.
const maxRounds = 10_000

// common moves a time by round, which is floor or ceiling, until it is a boundary of both generations.
func common(a, b *Generation, t int64, round func(*Generation, int64) int64) (int64, bool) {
	for range maxRounds {
		next := round(b, round(a, t))
		if next == t {
			return t, true
		}
		t = next
	}
	return 0, false
}

// timeText returns a time as commands take it.
func timeText(ms int64) string {
	switch ms {
	case crdt.MinTime:
		return "the beginning"
	case crdt.MaxTime:
		return "the end of time"
	}
	return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano)
}
