package upkeep

import (
	"cmp"
	"time"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// SessionLife is how long the shard takes operations of a client's session on tables that all regions write: longer
// than clients use one, so that they can try again what is pending.
const SessionLife = 2 * time.Hour

const (
	// beginLife is the age of the oldest sessions that a shard takes operations of after it has begun: younger than any that it may have ended
	// before, unless its clock has gone back by half an hour, and older than clients use one.
	beginLife = 3 * SessionLife / 4

	closeEvery = time.Minute // the interval at which old sessions are ended
	floorEvery = time.Second // the interval at which the floor rises
	mergeBytes = 256 << 10   // about how much of a copy that was taken is merged at once
)

// tables makes the shard begin to write under the region's number once it knows of a table that all regions write, ends old
// sessions, raises the floor, drops tips that nobody needs any more, and merges the copy fetched from another region.
func (d *Decider) tables(s *Observation) (list []shard.Command) {
	t := s.State.Tables()
	begun := t.Begun && t.Actor == s.Actor
	others := make([]tables.Summary, 0, len(s.Peers))
	for i := range s.Peers {
		others = append(others, s.Peers[i].TableSummary)
	}
	if !begun && takesWrites(s.State) {
		if s.Actor == 0 || !s.Begins {
			d.dueAt(s.Now) // a new leader waits for a few seconds at most
		} else if c := t.BeginAs(s.Actor, s.Wall.Add(-beginLife).UnixMilli(), others); c != nil {
			list = append(list, c)
		}
	}
	if begun && d.reached(s.Now, d.floored.Add(floorEvery)) {
		if c := t.NextFloor(others); c != nil {
			d.floored = s.Now
			list = append(list, c)
		} else if c := t.NextSweep(others); c != nil {
			list = append(list, c)
		}
	}
	old := s.Wall.Add(-SessionLife).UnixMilli()
	if begun && (t.Open > 0 || hasRetiredTips(t)) && d.reached(s.Now, d.closed.Add(closeEvery)) {
		if old > t.Closed {
			d.closed = s.Now
			list = append(list, &tables.Close{Actor: t.Actor, Born: old})
		} else {
			d.dueAt(s.Now.Add(time.Duration(min(t.Closed-old+1, closeEvery.Milliseconds())) * time.Millisecond))
		}
	}
	if s.Merge != nil {
		list = append(list, s.Merge)
	}
	return append(list, d.abandonedTables(s)...)
}

// hasRetiredTips reports whether there are tips of actors that write no more: they go when the floor has passed them, which rises by what is closed.
func hasRetiredTips(t *tables.State) bool {
	members := map[uint16]bool{}
	for a := range t.Tips {
		if a.Drawn() && members[a.Member()] {
			return true
		}
		members[a.Member()] = members[a.Member()] || a.Drawn()
	}
	return false
}

// takesWrites reports whether the shard was told of a table that all regions write.
func takesWrites(st *shard.State) bool {
	for _, t := range st.Told().Live() {
		if _, ok := t.Def.Type.CRDT(); ok {
			return true
		}
	}
	return false
}

// abandonedTables drops a copy of tables that nobody fills any more.
func (d *Decider) abandonedTables(s *Observation) []shard.Command {
	x := s.State.Tables().Staged
	if x == nil || x.Adopted || s.Joining {
		d.beside = 0
		return nil
	}
	if d.beside != x.Copy {
		d.beside, d.besideSince = x.Copy, s.Now
	}
	if !d.reached(s.Now, d.besideSince.Add(stageAfter)) {
		return nil
	}
	return []shard.Command{&tables.Abandon{Copy: x.Copy}}
}

// nextMerge returns the next step of merging a copy that was taken, nil for none.
func nextMerge(r interface {
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
}) (*tables.Merge, error) {
	if x := r.State().Tables().Staged; x == nil || !x.Adopted {
		return nil, nil
	}
	snap, err := r.Snapshot()
	if err != nil {
		return nil, err
	}
	c, err := snap.Tables().NextMerge(mergeBytes)
	return c, cmp.Or(err, snap.Close())
}
