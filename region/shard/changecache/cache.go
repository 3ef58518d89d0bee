// Package changecache takes the changes of a global stage, or of one open window, from the commands that make them to the feeder or sink that passes them on, so that it
// need not look them up in the store. It is a cache of what two views of the store would say. DESIGN.md gives the reasons.
//
// A [Cache] serves one outlet. Its log (log.go) gathers what commands write to the stage, and its tables (table.go) have the slots of the
// keys that were read lately. A [Pass] (pass.go) brings the tables up to date from the log, and answers for two states meanwhile.
//
// The unit is a group (group.go): all slots that make the row of one key, or in a join those of one key and input. A lane has the groups
// of one input. Only a join has two.
package changecache

import (
	"math"
	"sync"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Suits reports whether a stage's rows can be made of groups alone, until one of its tables is truncated.
func Suits(stage *plan.Stage) bool {
	if stage.Window.Kind != keyspace.Global || stage.Over() != nil || stage.Helps != nil || rows.ReadsJobSweeps(stage.Inputs) {
		return false
	}
	if stage.Needs().Pairs {
		return stage.Join().Kind == plan.InWindow
	}
	return !stage.Keys().Grouped && !rows.NewMaker(stage).KeepsTotals()
}

// SuitsWindow is Suits for one window of a stage. Its rows must be made of the slots of one time, which only the horizon drops.
func SuitsWindow(stage *plan.Stage) bool {
	return stage.Window.Kind == keyspace.Tumbling && len(stage.Edges) == 0 && stage.Keys() == plan.Keys{} &&
		stage.Over() == nil && !stage.Needs().Pairs && !rows.NewMaker(stage).KeepsTotals()
}

// Stage is one that Suits, or a window of one that SuitsWindow, and where it is stored.
type Stage struct {
	Spec *plan.Stage
	// Time is that of the slots: the window's end, or crdt.MaxTime.
	Time int64
	// Copies has those of the origins, and then one for each of the stage's edges.
	Copies []keyspace.Copy
}

// holds reports whether a copy can have slots of a lane.
func (s *Stage) holds(copy, lane int) bool {
	if !s.Spec.Needs().Pairs {
		return true
	}
	if edge := copy - (len(s.Copies) - len(s.Spec.Edges)); edge >= 0 {
		return s.Spec.Edges[edge].Input == lane
	}
	return !s.Spec.Inputs[lane].Staged
}

// groupOf returns the key and the lane of a slot's group. All its slots' keys begin with that key.
func groupOf(keys plan.Keys, slotKey []byte) (key []byte, lane int) {
	if !keys.Grouped {
		return keys.UserKey(slotKey), 0
	}
	members, name := record.Cut(keys.WithoutPart(slotKey))
	lane, _ = record.Head(name)
	return slotKey[:min(len(members)+record.InputSize, len(slotKey))], min(lane, 1)
}

// Cache is what a replica keeps for one outlet of a stage. It is safe for concurrent use, and must be closed.
type Cache struct {
	log log

	inUse sync.Mutex // held by a Pass
	// cached has the tables between two passes, so that the node's pool can evict them.
	cached  *cache.Table[struct{}, tables]
	most    int64 // bytes that they may take
	granted int   // bytes that the pool has counted for them
}

// tables has a table for each lane.
type tables struct {
	index uint64 // of the state that they show
	lanes [2]table
}

func (t *tables) size() int { return t.lanes[0].size() + t.lanes[1].size() }

// New returns a Cache whose log takes from buffers, and whose tables take from caches. Either may be nil for no bound.
func New(buffers, caches budget.Memory) *Cache {
	c := &Cache{log: log{memory: budget.In(buffers)}, cached: cache.NewTable[struct{}, tables](caches), most: math.MaxInt64}
	if caches != nil {
		c.most = caches.Most() / 2
	}
	return c
}

// Close frees all memory. A Pass that is under way goes on, and leaves nothing behind.
func (c *Cache) Close() {
	c.log.close()
	c.cached.Clear()
}

// room reports whether the tables may grow by some bytes.
func (c *Cache) room(t *tables, more int) bool {
	size := t.size() + more
	if size <= c.granted {
		return true
	}
	if int64(size) > c.most {
		return false
	}
	if c.cached.Put(struct{}{}, t, size) {
		c.granted = size
		return true
	}
	if !c.cached.Put(struct{}{}, t, c.granted) { // a refusal has dropped the entry
		c.granted = 0
	}
	return false
}
