package shard

import (
	"maps"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// joinFilters has the rows.Filters of the joins that a replica was asked for.
type joinFilters struct {
	mu      sync.Mutex
	applied uint64
	of      map[stageID]*rows.Filters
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
	maps.DeleteFunc(f.of, func(id stageID, _ *rows.Filters) bool {
		return after.Generation(id.generation) == nil || change.Out == PeerInstall
	})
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
	if f.of[id] == nil {
		f.of[id] = rows.NewFilters(g.Spec, f.applied)
	}
	return f.of[id]
}
