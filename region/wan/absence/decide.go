// Package absence decides which sources a shard goes on without, and when an owner whose log is dead hands its shard over.
// DESIGN.md gives the reasons.
package absence

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/liveness"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// observation is what a shard's leader sees at one moment. Its methods are pure.
type observation struct {
	now      time.Time
	self     crdt.RegionID
	state    *shard.State
	regions  []region // all members, by name
	defaults catalog.Defaults
	away     []crdt.RegionID // see Declarations
	seen     history
	// verdicts are those on the regions that this shard does not hear. Time alone changes none before recheck, unless that is zero.
	verdicts map[crdt.RegionID]liveness.Verdict
	recheck  time.Time
	// earlier is the state at earlierAt, about movedWithin ago.
	earlier   *shard.State
	earlierAt time.Time
	// returned says that this region was left out by the others until a moment ago.
	returned bool
	// unreachableAfter is the node's setting.
	unreachableAfter time.Duration
}

// region is what the leader knows of a member. Its own region is always heard.
type region struct {
	peer.Contact
	logs        logwatch.Report
	earlierEnds logwatch.Ends // at observation.earlierAt
}

// changes returns the commands that bring all generations up to date.
func (s *observation) changes() (list []*shard.Absent) {
	for _, g := range s.state.Generations() {
		if next := s.absence(g); !next.Equal(g.Absence) {
			list = append(list, &shard.Absent{Generation: g.ID, Absence: next})
		}
	}
	return list
}

// absence returns what a generation should go on without.
func (s *observation) absence(g *shard.Generation) (next shard.Absence) {
	choice := ChoiceOf(g.Plan, s.defaults)
	if !followsSources(g.Plan) || (Folds(g.Plan) && !choice.Partial) {
		return next
	}
	for _, r := range s.regions {
		switch patience := s.patience(g, r.Region); {
		case g.Dormant() || (g.Regional() && r.Region != s.self):
		case s.state.Paused(g): // nobody reads, so no source could come back
		case !choice.Partial && s.relayed(g, r):
			next.Sources = append(next.Sources, s.standing(g, r.Region)...)
		case s.lost(g, r, patience):
			next.Regions = append(next.Regions, r.Region)
		default:
			next.Sources = append(next.Sources, s.absent(g, r, patience)...)
		}
	}
	for _, source := range s.stalling(g) {
		if !slices.Contains(next.Regions, source.Region) {
			next.Sources = append(next.Sources, source)
		}
	}
	for _, r := range s.regions {
		if s.stopsCuts(g, r, next.Sources) {
			next.Regions = append(next.Regions, r.Region)
			next.Sources = slices.DeleteFunc(next.Sources, func(source crdt.Source) bool { return source.Region == r.Region })
		}
	}
	slices.Sort(next.Regions)
	slices.SortFunc(next.Sources, crdt.CompareSources)
	next.Sources = slices.Compact(next.Sources)
	excused := len(s.away) > 0 && lists.All(next.Origins(), func(id crdt.RegionID) bool { return slices.Contains(s.away, id) })
	next.Sinks = !g.Plan.Emit.Partial && (choice.Partial || excused)
	next.Excused = excused && HasWaitingSinks(g.Plan)
	return next
}

// patience returns how long a generation waits for a region that is silent.
func (s *observation) patience(g *shard.Generation, id crdt.RegionID) time.Duration {
	choice := ChoiceOf(g.Plan, s.defaults)
	after := max(millis(choice.PartialAfter), peer.LeastSilence)
	switch {
	case Folds(g.Plan): // a false alarm changes the order of its events for good
		return max(after, s.unreachableAfter)
	case !choice.Partial: // only its feeders go on
		return logwatch.Noticed
	case slices.Contains(s.away, id):
		return min(after, logwatch.Noticed)
	}
	return after
}

// lost reports whether a region is left out as a whole: its sources are unknown, or their idle flags may be stale.
func (s *observation) lost(g *shard.Generation, r region, patience time.Duration) bool {
	switch declared := g.Declared(r.Region); {
	case s.now.Sub(r.Heard) >= patience:
		return true
	case s.verdicts[r.Region].Down && FollowsVerdicts(g.Plan, s.defaults):
		return true
	case g.Without(r.Region):
		return !declared || !s.reaches(r)
	default:
		return !declared && (r.logs.Downtime(s.now) >= max(patience, logwatch.Noticed) || s.overdue(g, r.Region, patience))
	}
}

// reasons explains which regions a generation with `partial: auto` leaves out.
func (s *observation) reasons(g *shard.Generation, regions []crdt.RegionID) (list []string) {
	for _, id := range regions {
		if v := s.verdicts[id]; v.Reason != "" && FollowsVerdicts(g.Plan, s.defaults) {
			list = append(list, Explain(id, v))
		}
	}
	return list
}

// relayed reports whether the records of a silent region still come, from a mirror's copy or through a third region. A job that
// waits then counts the sources that move. Otherwise a global stage would hold partial windows all the time, and send nothing.
func (s *observation) relayed(g *shard.Generation, r region) bool {
	return s.now.Sub(r.Heard) >= logwatch.Noticed && !slices.Contains(s.away, r.Region) && s.anyMoved(g, r.Region)
}

// standing returns the sources of a region that do not move.
func (s *observation) standing(g *shard.Generation, id crdt.RegionID) (list []crdt.Source) {
	for st := range g.Sources(id) {
		if !st.Timeless() && !s.moved(g, st) {
			list = append(list, st.Source)
		}
	}
	return list
}

func (s *observation) reaches(r region) bool {
	return r.Connected && !slices.Contains(s.state.Unreachable, r.Region)
}

// absent returns the sources that are left out of a region that is not lost.
func (s *observation) absent(g *shard.Generation, r region, patience time.Duration) (list []crdt.Source) {
	returned := s.returned && r.Region == s.self && !Folds(g.Plan) && !g.Regional()
	lag := s.lagBound(g, r.Region)
	if len(r.logs.Silent) == 0 && g.Absence.Empty() && !returned && lag.limit == 0 {
		return nil
	}
	for st := range g.Sources(r.Region) {
		var out bool
		switch {
		case st.Timeless():
		case lag.exceededBy(g, st):
			out = true
		case returned || g.Absence.Has(st.Source):
			out = !s.back(g, r, st)
		default: // a source that moves is being read, whatever the node that asks its log may find
			out = r.logs.Silence(s.now, st.Source) >= max(patience, logwatch.Noticed) && !s.moved(g, st)
		}
		if out {
			list = append(list, st.Source)
		}
	}
	return list
}

// back reports whether a source that is left out counts again: once it is idle, or has been read to its end and has got a new
// record. Any sooner, rows would stop until it has caught up.
func (s *observation) back(g *shard.Generation, r region, st *shard.SourceState) bool {
	if !s.reaches(r) || r.logs.Silence(s.now, st.Source) > 0 {
		return false
	}
	if st.Idle {
		return true
	}
	end, known := r.logs.Ends[logwatch.PartitionOf(st.Source)]
	if Folds(g.Plan) { // waiting for a backlog that moves is better than folding all of it out of order
		return r.logs.Up && (s.moved(g, st) || (known && end >= st.Point.Offset && end <= st.Point.Offset+1))
	}
	return known && st.Point.Offset > end && s.moved(g, st)
}

// moved reports whether the shard has lately taken records of a source.
func (s *observation) moved(g *shard.Generation, st *shard.SourceState) bool {
	earlier := s.earlier.Generation(g.ID)
	if earlier == nil {
		return false
	}
	was, ok := earlier.Point(st.Source)
	return ok && st.Point.Offset > was.Offset
}

func (s *observation) anyMoved(g *shard.Generation, id crdt.RegionID) bool {
	for st := range g.Sources(id) {
		if s.moved(g, st) {
			return true
		}
	}
	return false
}

// due returns how long it takes until silence alone may leave a region out or count as an interruption, but no more than limit.
func (s *observation) due(limit time.Duration) time.Duration {
	if !s.recheck.IsZero() {
		limit = min(limit, s.recheck.Sub(s.now))
	}
	for _, g := range s.state.Generations() {
		for _, r := range s.regions {
			for _, silence := range []time.Duration{peer.LeastSilence, s.patience(g, r.Region)} {
				if left := silence - max(s.now.Sub(r.Heard), 0); left > 0 {
					limit = min(limit, left)
				}
			}
		}
	}
	return limit
}

// rests reports whether time alone changes nothing, for as long as all regions are heard and all logs answer.
func (s *observation) rests() bool {
	return s.state == s.earlier && s.now.Sub(s.earlierAt) >= movedWithin &&
		len(s.away) == 0 && !s.returned && len(s.seen.symptoms) == 0 && len(s.seen.undeclared) == 0 &&
		lists.All(s.regions, func(r region) bool { return !r.logs.Troubled() }) &&
		lists.All(s.state.Generations(), func(g *shard.Generation) bool { return g.Absence.Empty() })
}
