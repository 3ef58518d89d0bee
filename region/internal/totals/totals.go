// Package totals remembers what the slots of a replica's costly keys add up to: large sets, and the records of `unique`.
// So reading such a row costs what has changed since the last read.
//
// It is a cache, and never state. A key is watched once a read has found it costly. From then on commands note what they add to it.
// The first read whose view is that new adds up its slots, and later ones only what was noted.
package totals

import (
	"maps"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
)

// Stage names a stage of a generation.
type Stage struct {
	Generation crdt.GenerationID
	Number     int
}

const (
	// idleCommands is for how many commands at least a key stays watched without being read, or is left alone after it did not fit.
	idleCommands = 1 << 13
	// keyBytes and gainBytes are what a watched key and a gain take besides their bytes.
	keyBytes, gainBytes = 256, 48
)

// Cache has the totals of one replica. It is safe for concurrent use.
type Cache struct {
	memory budget.Memory // may be nil

	mu      sync.Mutex
	applied uint64         // the last command that has begun
	swept   uint64         // when idle keys were last dropped
	views   map[uint64]int // how many are open, by applied index
	stages  map[Stage]map[string]*total
	closed  bool
}

// New returns the empty cache of a replica at an applied index.
func New(memory budget.Memory, applied uint64) *Cache {
	return &Cache{memory: memory, applied: applied, swept: applied, views: map[uint64]int{}, stages: map[Stage]map[string]*total{}}
}

// Open notes a view of the replica's newest state. Totals stay available as of that view until it calls closed.
func (c *Cache) Open(index uint64) (closed func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.views[index]++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.views[index]--
		if c.views[index] == 0 {
			delete(c.views, index)
		}
	}
}

// Begin announces a command, and returns the stages that have watched keys. Before any view has the command, it must call Add for each
// watched key that it changes, or Forget.
func (c *Cache) Begin(index uint64) (watched []Stage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.applied = index
	if index >= c.swept+idleCommands {
		c.dropIf(func(_ Stage, t *total) bool { return t.read < c.swept })
		c.swept = index
	}
	for s := range c.stages {
		watched = append(watched, s)
	}
	return watched
}

// Watch begins to note what commands add to a key.
func (c *Cache) Watch(s Stage, key []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	none := budget.In(c.memory)
	t := &total{since: c.applied, read: c.applied, ownBytes: none, gainBytes: none, sumBytes: none}
	if c.closed || c.stages[s][string(key)] != nil || !t.ownBytes.Grow(keyBytes+len(key)) {
		return
	}
	if c.stages[s] == nil {
		c.stages[s] = map[string]*total{}
	}
	c.stages[s][string(key)] = t
}

// Watches reports whether the command that has begun must call Add if it changes a key.
func (c *Cache) Watches(s Stage, key []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.stages[s][string(key)]
	return t != nil && !t.void && t.since < c.applied
}

// Add notes the cell that the command adds to a watched key, and keeps it. nil says that the key's slots must be read again.
func (c *Cache) Add(s Stage, key, cell []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch t := c.stages[s][string(key)]; {
	case t == nil || t.void:
	case cell != nil && t.gainBytes.Grow(gainBytes+len(cell)):
		t.gains = append(t.gains, gain{c.applied, cell})
	default:
		t.drop()
		delete(c.stages[s], string(key))
	}
}

// Forget drops the totals of a stage whose slots the command changes other than by adding to them.
func (c *Cache) Forget(stage Stage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropIf(func(s Stage, _ *total) bool { return s == stage })
}

// Unfit returns how many keys of a generation are left alone, since their totals did not fit.
func (c *Cache) Unfit(id crdt.GenerationID) (n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s, keys := range c.stages {
		if s.Generation != id {
			continue
		}
		for _, t := range keys {
			if t.void {
				n++
			}
		}
	}
	return n
}

// Close gives all memory back. Views that are still open find no totals.
func (c *Cache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.dropIf(func(Stage, *total) bool { return true })
}

func (c *Cache) dropIf(goes func(Stage, *total) bool) {
	maps.DeleteFunc(c.stages, func(s Stage, keys map[string]*total) bool {
		for key, t := range keys {
			if goes(s, t) {
				t.drop()
				delete(keys, key)
			}
		}
		return len(keys) == 0
	})
}

// drop frees a total that leaves the cache.
func (t *total) drop() {
	t.empty()
	t.ownBytes.Release()
}

// empty makes a total void.
func (t *total) empty() {
	t.void = true
	t.gains = nil
	t.sum = nil
	t.gainBytes.Release()
	t.sumBytes.Release()
}
