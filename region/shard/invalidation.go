package shard

import (
	"iter"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// invalidation decides what one command makes stale of all that a replica derives from its slots: totals, trigger sets, filters,
// frames, calendars and taps. These followers act on it, and compare no states or copies themselves. It goes by the writes and the two
// states, so that no kind of command can replace slots unnoticed. It is valid until the writes are recycled.
type invalidation struct {
	before, after *State
	writes        *Writes
	touched       []touched
	// replaced has the generations of which nothing derived holds any more. It may list one twice.
	replaced []crdt.GenerationID
}

// touched is the slots that a command changes in one stage.
type touched struct {
	stage  stageID
	deltas []crdt.Delta
	all    bool // any row may have changed
}

// staleness is what a command does to a stage, beyond changing single slots.
type staleness struct {
	// replaced: the stage is gone, or has other copies or another plan. Nothing that was derived from it holds.
	replaced bool
	// hidden: slots have left its view without a write. The invalidation's changes list them, and its writes don't.
	hidden bool
	// rewound: any row may have changed, even where the slots are the same.
	rewound bool
}

func newInvalidation(before, after *State, w *Writes, change *Change) invalidation {
	v := invalidation{before: before, after: after, writes: w, touched: change.touched}
	for id, was := range before.generations {
		if now := after.generations[id]; now != was && !readsSameCopies(was, now) {
			v.replaced = append(v.replaced, id)
		}
	}
	for _, d := range w.Drops {
		if emptiesReadCopy(before.generations[d.Generation], d) {
			v.replaced = append(v.replaced, d.Generation)
		}
	}
	return v
}

// readsSameCopies reports whether a generation is still live, with the same plan and the same copy of each origin.
func readsSameCopies(was, now *Generation) bool {
	sameCopy := func(a, b *originState) bool { return a.copy == b.copy }
	return now != nil && now.Plan == was.Plan && maps.EqualFunc(was.origins, now.origins, sameCopy)
}

// emptiesReadCopy reports whether a drop takes all slots of a copy that a stage reads. No stage reads a staged copy. The copy of an
// edge keeps its name, so only the drop tells.
func emptiesReadCopy(g *Generation, d Drop) bool {
	if g == nil || d.All {
		return true
	}
	number, _, staged := g.Staged(d.Origin)
	return d.UpTo == crdt.MaxTime && (!staged || number != d.Copy)
}

// of returns what is stale of a stage. A reader of an old snapshot may derive something from a generation that is gone, so each command
// replaces such a one.
func (v *invalidation) of(id stageID) (s staleness) {
	was, now := v.before.generations[id.generation], v.after.generations[id.generation]
	s.replaced = was == nil || slices.Contains(v.replaced, id.generation)
	if was != nil && now != nil && was.hidden != now.hidden {
		g := now.Stage(id.number)
		s.hidden = g != nil && g.Spec.ReadsTopics()
	}
	s.rewound = slices.ContainsFunc(v.touched, func(t touched) bool { return t.stage == id && t.all })
	return s
}

// changes yields the slots that the command changes in a stage, as the stage sees them.
func (v *invalidation) changes(id stageID) iter.Seq[[]crdt.Delta] {
	return func(yield func([]crdt.Delta) bool) {
		for _, t := range v.touched {
			if t.stage == id && !t.all && !yield(t.deltas) {
				return
			}
		}
	}
}

// cut returns the slot time up to which a horizon drops slots in any of some copies, or crdt.MinTime. No remaining window reads them.
func (v *invalidation) cut(copies []keyspace.Copy) int64 {
	cut := int64(crdt.MinTime)
	for _, d := range v.writes.Drops {
		for _, c := range copies {
			if d.Generation == c.Generation && d.Origin == c.Origin && d.Copy == c.Number {
				cut = max(cut, d.UpTo)
			}
		}
	}
	return cut
}
