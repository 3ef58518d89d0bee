package shard

import (
	"sync"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/rows"
)

// joinFilters has the rows.Filters of the joins that a replica was asked for.
type joinFilters struct {
	memory budget.Memory // may be nil

	mu      sync.Mutex
	applied uint64
	of      map[stageID]*rows.Filters // nil once closed
}

// note takes a command, before any snapshot has it. A filter may pass more keys than there are, so hidden slots do it no harm.
func (f *joinFilters) note(v *invalidation) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied = v.after.Index
	for id, filters := range f.of {
		if v.of(id).replaced {
			filters.Close()
			delete(f.of, id)
			continue
		}
		for deltas := range v.changes(id) {
			filters.Note(f.applied, deltas)
		}
	}
}

// get returns those of a stage, or nil if it needs none.
func (f *joinFilters) get(g *StageView) *rows.Filters {
	if !rows.NeedsFilters(g.Spec) {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	id := stageID{g.ID, g.Spec.Number}
	if f.of != nil && f.of[id] == nil {
		f.of[id] = rows.NewFilters(g.Spec, f.applied, f.memory)
	}
	return f.of[id]
}

// close gives all memory back. Snapshots that are still open then share no filters.
func (f *joinFilters) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, filters := range f.of {
		filters.Close()
	}
	f.of = nil
}
