package absence

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// This file finds the sources that hold time back although their region and their log answer.

const (
	// suspectLag is by how many milliseconds of event time a source must trail before the end of its log is asked for.
	suspectLag = 1000
	// stuckAfter is how long a source with unread records may stand. A worker may hold a range for 3 s before it flushes.
	stuckAfter = timing.PartitionStuck
	// unreadFor is how long those records must be known, beyond the age of logwatch.Report.Ends.
	unreadFor = time.Second
	// growingFor is how long a backlog must grow. It is more than movedWithin, for which one burst of records looks like growth.
	growingFor = movedWithin + 500*time.Millisecond
	// overdueAfter is how long a source may stand after it should have become idle, or a region may take to declare its sources.
	overdueAfter = 6 * time.Second
	// settlesWithin is how long after an interruption a source may still bring the records from before it.
	settlesWithin = 10 * time.Second
)

type originKey struct {
	generation crdt.GenerationID
	region     crdt.RegionID
}

type sourceKey struct {
	generation crdt.GenerationID
	source     crdt.Source
}

// symptoms records when the leader first saw each sign that a source is sick. A time is zero while that sign is absent.
type symptoms struct {
	standing time.Time // the shard has applied no record of the source
	unread   time.Time // the source's log has records, a few seconds old, that the shard has not applied
	growing  time.Time // the number of those records keeps rising
	shrunk   time.Time // the source's log ends before the shard's offset in it
	unknown  time.Time // the source's region reports the end of the log late, or not at all
}

// history is what a leader remembers from one look to the next.
type history struct {
	symptoms    map[sourceKey]symptoms
	stuck       map[sourceKey]time.Time // see noteStuck
	interrupted map[originKey]time.Time // when a region last had an outage, however short
	undeclared  map[originKey]time.Time // since when its sources are unknown
	leftOut     bool                    // another region goes on without this one
}

// NeedsEnds reports whether a shard's leader needs to know where the logs of a region end.
func NeedsEnds(st *shard.State, id crdt.RegionID) bool {
	return slices.ContainsFunc(st.Generations(), func(g *shard.Generation) bool {
		return g.AbsentSources(id) > 0 || (followsSources(g.Plan) && g.Trails(id, suspectLag))
	})
}

// observe returns the history with this look added.
func (s *observation) observe() history {
	next := history{
		symptoms: map[sourceKey]symptoms{}, interrupted: map[originKey]time.Time{}, undeclared: map[originKey]time.Time{},
		stuck:   map[sourceKey]time.Time{},
		leftOut: slices.ContainsFunc(s.regions, func(r region) bool { return slices.Contains(r.logs.Without, s.self) }),
	}
	for _, g := range s.state.Generations() {
		if !followsSources(g.Plan) || g.Dormant() || s.state.Paused(g) || s.state.Stopped(g) {
			continue
		}
		for _, r := range s.regions {
			key := originKey{g.ID, r.Region}
			if !g.Declared(r.Region) {
				next.undeclared[key] = cmp.Or(s.seen.undeclared[key], s.now)
				continue
			}
			next.interrupted[key] = s.seen.interrupted[key]
			missed := r.Region == s.self && next.leftOut && !s.seen.leftOut && !g.Regional()
			if missed || s.now.Sub(r.Heard) >= peer.LeastSilence || !r.logs.Down.IsZero() {
				next.interrupted[key] = s.now
			}
			s.noteStuck(g, r, next.stuck)
			if s.holdsUp(g, r.Region) {
				s.examine(g, r, next.symptoms)
			}
		}
	}
	return next
}

// holdsUp reports whether the sources of a region are worth examining. In a healthy job they are not, which keeps a look cheap.
func (s *observation) holdsUp(g *shard.Generation, id crdt.RegionID) bool {
	earlier := s.earlier.Generation(g.ID)
	return earlier != nil && (g.Trails(id, suspectLag) || (g.Partial == earlier.Partial && g.Trails(id, 0)))
}

// examine adds the symptoms of a region's sources that count.
func (s *observation) examine(g *shard.Generation, r region, found map[sourceKey]symptoms) {
	since := func(holds bool, last, first time.Time) time.Time {
		if !holds {
			return time.Time{}
		}
		return cmp.Or(last, first)
	}
	earlier := s.earlier.Generation(g.ID).Cursor()
	takeTurns := s.state.RateLimit(g) > 0 && anyMoved(s.earlier.Generation(g.ID), g, r.Region)
	for st := range g.Sources(r.Region) {
		was, known := earlier.Point(st.Source)
		if !known || !counts(g, st) {
			continue
		}
		key, partition := sourceKey{g.ID, st.Source}, logwatch.PartitionOf(st.Source)
		end, hasEnd := r.logs.Ends[partition]
		earlierEnd, hadEnd := r.earlierEnds[partition]
		backlog := end - st.Point.Offset

		x := s.seen.symptoms[key]
		waitsItsTurn := takeTurns && (!hasEnd || backlog > 1)
		x.standing = since(st.Point.Offset == was.Offset && !waitsItsTurn, x.standing, s.earlierAt)
		x.unknown = since(r.logs.Unanswered || r.logs.Late, x.unknown, s.now)
		if r.logs.Unanswered { // the link is too slow even for that question
			x.growing = since(shard.Behind(st.Point.Watermark, g.TimeIn(s.self), logwatch.Noticed.Milliseconds()), x.growing, s.now)
		} else {
			unread := hasEnd && backlog > 1 // a transaction's marker has an offset, and no point passes it
			grows := (hadEnd && backlog > earlierEnd-was.Offset) || (!hadEnd && !x.growing.IsZero())
			x.unread = since(unread, x.unread, s.now)
			x.growing = since(unread && grows, x.growing, s.now)
			x.shrunk = since(hasEnd && backlog < 0 && !x.standing.IsZero(), x.shrunk, s.now)
		}
		if x != (symptoms{}) {
			found[key] = x
		}
	}
}

// anyMoved reports whether a shard has applied records of a region since an earlier state.
func anyMoved(earlier, g *shard.Generation, id crdt.RegionID) bool {
	for st := range g.Sources(id) {
		if was, known := earlier.Point(st.Source); known && was.Offset != st.Point.Offset {
			return true
		}
	}
	return false
}

// longestTurn returns how long a rate limit may keep all of a region's sources standing: each may have a worker of its own.
func (s *observation) longestTurn(g *shard.Generation, id crdt.RegionID) (d time.Duration) {
	if limit := s.state.RateLimit(g); limit > 0 {
		for range g.Sources(id) {
			d += time.Second / time.Duration(limit)
		}
	}
	return d
}

// counts reports whether the partial watermark waits for a source.
func counts(g *shard.Generation, st *shard.SourceState) bool {
	return !st.Idle && !st.Timeless() && !g.Absence.Has(st.Source)
}

// lasts reports whether a symptom has held for a time.
func (s *observation) lasts(since time.Time, d time.Duration) bool {
	return !since.IsZero() && s.now.Sub(since) >= d
}

// sick reports whether a source makes too little progress to be waited for.
func (s *observation) sick(g *shard.Generation, st *shard.SourceState) bool {
	x, found := s.seen.symptoms[sourceKey{g.ID, st.Source}]
	if !found {
		return false
	}
	id := st.Source.Region
	patience := s.patience(g, id)
	if !x.standing.IsZero() {
		x.standing = x.standing.Add(s.longestTurn(g, id))
	}
	unread := s.lasts(x.unread, max(patience-logwatch.Noticed, unreadFor))
	stands, shrunk := s.lasts(x.standing, max(patience, stuckAfter)), s.lasts(x.shrunk, logwatch.Noticed)
	if Folds(g.Plan) { // a false alarm changes the order of its events for good, so only signs count that markers can't cause
		return stands && (shrunk || (unread && !x.growing.IsZero()))
	}
	if stands && (unread || shrunk) {
		return true
	}
	idleAfter := millis(g.Plan.Sources()[st.Source.Input].IdleAfter)
	if s.lasts(x.standing, idleAfter) && s.lasts(x.standing.Add(idleAfter), max(patience, overdueAfter)) {
		return true
	}
	if !ChoiceOf(g.Plan, s.defaults).Partial && !slices.Contains(s.away, id) {
		return false
	}
	if stands && s.lasts(x.unknown, unreadFor) { // a bad link must not hide a full disk
		return true
	}
	interrupted := s.seen.interrupted[originKey{g.ID, id}]
	abandoned := s.lasts(x.standing, max(patience, movedWithin)) && x.standing.Before(interrupted.Add(settlesWithin))
	limited := s.state.RateLimit(g) > 0 // then its backlog grows by choice
	return abandoned || (id != s.self && !limited && s.lasts(x.growing, max(patience-logwatch.Noticed, growingFor)))
}

// stalling returns the sick sources without which time would go on. If all are sick, or none is behind a healthy one, leaving them
// out would only cost partial rows later.
func (s *observation) stalling(g *shard.Generation) (list []crdt.Source) {
	if !slices.ContainsFunc(s.regions, func(r region) bool { return s.holdsUp(g, r.Region) }) {
		return nil
	}
	var sick []*shard.SourceState
	healthy, idle := int64(crdt.MaxTime), int64(crdt.MinTime)
	for _, r := range s.regions {
		for st := range g.Sources(r.Region) {
			switch {
			case st.Idle:
				idle = max(idle, st.Point.Watermark)
			case !counts(g, st):
			case s.sick(g, st):
				sick = append(sick, st)
			default:
				healthy = min(healthy, st.Point.Watermark)
			}
		}
	}
	if healthy == crdt.MaxTime {
		healthy = idle
	}
	for _, st := range sick {
		if st.Point.Watermark < healthy {
			list = append(list, st.Source)
		}
	}
	return list
}

// overdue reports whether a region has failed to declare its sources while another has read records.
func (s *observation) overdue(g *shard.Generation, id crdt.RegionID, patience time.Duration) bool {
	return !Folds(g.Plan) && s.lasts(s.seen.undeclared[originKey{g.ID, id}], max(patience, overdueAfter)) && g.Latest() > crdt.MinTime
}
