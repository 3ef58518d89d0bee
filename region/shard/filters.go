package shard

import (
	"sync"

	"github.com/watershed-db/watershed/crdt"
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

// touched is the slots that a command changes in one stage.
type touched struct {
	stage  stageID
	deltas []crdt.Delta
	all    bool // any row may have changed
}

// note takes a command's change, before any snapshot has it.
func (f *joinFilters) note(after *State, change *Change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied = after.Index
	for id, filters := range f.of {
		if after.Generation(id.generation) == nil || change.Out == PeerInstall {
			filters.Close()
			delete(f.of, id)
		}
	}
	for _, t := range change.touched {
		if filters := f.of[t.stage]; filters != nil {
			filters.Note(after.Index, t.deltas)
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
