package coordinator

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// takeover decides which sources of unreachable regions and dead logs this region works in their place, from its copy of their logs. It has no
// clock of its own. A new coordinator has a new takeover, and starts to wait again.
//
// Of the remaining regions, the first by name takes over a source after `after`. If the source then makes no progress for as
// long, the next region takes it over too, and so on, since a region may have no copy, or a shorter one. If two regions work
// one source, that wastes time but does no harm.
type takeover struct {
	self     crdt.RegionID
	after    time.Duration
	lost     map[Task]time.Time // since when nobody has read a source
	progress map[Task]sourceProgress
	taken    map[Task]bool      // taken over, until the region can be reached again
	retryAt  map[Task]time.Time // sources that could not be worked, and when to retry them
}

// sourceProgress is a source's progress, and since when.
type sourceProgress struct {
	offset int64
	since  time.Time
}

func newTakeover(self crdt.RegionID, after time.Duration) *takeover {
	return &takeover{self: self, after: after, lost: map[Task]time.Time{}, progress: map[Task]sourceProgress{}, taken: map[Task]bool{},
		retryAt: map[Task]time.Time{}}
}

// postpone sets a source aside because this region's copy can't be used for it.
func (h *takeover) postpone(now time.Time, t Task) { h.retryAt[t] = now.Add(h.after) }

// tasks returns the sources to work. at says how far the sources have come that their own regions can't read. Logs in finish are about to
// be sealed: their copies are read at once.
func (h *takeover) tasks(now time.Time, members, unreachable []crdt.RegionID, at map[Task]int64, finish ...crdt.Source) (tasks []Task) {
	for t, offset := range at {
		if slices.Contains(finish, catalog.LogOf(t.Source)) {
			h.taken[t] = true
		}
		if _, known := h.lost[t]; !known {
			h.lost[t] = now
		}
		left := lists.Filter(members, func(r crdt.RegionID) bool { return r != t.Source.Region && !slices.Contains(unreachable, r) })
		turn := time.Duration(slices.Index(left, h.self))
		if last, ok := h.progress[t]; !ok || last.offset != offset {
			h.progress[t] = sourceProgress{offset, now}
		}
		if now.Sub(h.lost[t]) >= h.after && now.Sub(h.progress[t].since) >= turn*h.after {
			h.taken[t] = true
		}
		if h.taken[t] && !now.Before(h.retryAt[t]) {
			tasks = append(tasks, t)
		}
	}
	for t := range h.progress {
		if _, ok := at[t]; !ok {
			delete(h.progress, t)
			delete(h.lost, t)
			delete(h.taken, t)
			delete(h.retryAt, t)
		}
	}
	return tasks
}

// FinishNote is the note of shard 0 that lists logs of other regions whose copies here have to be read to their ends.
const FinishNote = "finish"

// Unfinished returns the logs that the note lists, without those sealed.
func Unfinished(state *shard.State) (logs []crdt.Source) {
	for rest := state.Note(FinishNote).Value; len(rest) > 0; {
		log, left, err := crdt.CutSource(rest)
		if err != nil {
			return logs
		}
		logs, rest = append(logs, log), left
	}
	return slices.DeleteFunc(logs, func(log crdt.Source) bool { return state.Catalog().Seal(log) != nil })
}

// takeoverCandidates returns how far shard 0 has come in the sources of unreachable regions and of unreadable or unfinished logs. It leaves out stopped
// sources, and sources of logs that the shards take no more records of: every Advance that included one would be refused, and
// hold up the others. It also leaves out a later incarnation of a log until its own region has taken a record of it. Without
// that record to compare, a copy that still holds the previous incarnation would be counted again.
func takeoverCandidates(state *shard.State, unfinished []crdt.Source, unreadable func(crdt.Source) bool) map[Task]int64 {
	at := map[Task]int64{}
	for _, g := range state.Generations() {
		if !g.Plan.Needs().Shards {
			continue // its cursor is in its own region: two regions would write two answers for one record
		}
		for _, region := range g.Origins() {
			away := slices.Contains(state.Unreachable, region)
			for st := range g.Sources(region) {
				log := catalog.LogOf(st.Source)
				if st.IsClock() { // no mirror copies it, and this region has a clock of its own
					continue
				}
				if !away && !slices.Contains(unfinished, log) && !unreadable(st.Source) {
					continue
				}
				unread := st.Source.Incarnation > 0 && st.Point.Last == crdt.Hash{}
				if !g.Superseded(st.Source) && !state.Seals().Frozen(log) && !unread {
					at[Task{g.ID, st.Source}] = st.Point.Offset
				}
			}
		}
		for _, s := range state.Catalog().Stopped(g.ID) {
			delete(at, Task{g.ID, s.Source})
		}
	}
	return at
}
