// Package totals evaluates a replica's costly rows incrementally: long sessions and sliced windows, large sets, the slices of a ttl, and
// the records of `unique`. It keeps their accumulators between reads, so reading such a row costs what has changed since the last read.
//
// It is a cache, and never state. A Scope is watched once a read has found it costly. From then on commands note what they add to it.
// The first read whose view is that new adds up its slots, and later ones only what was noted. Any entry may be evicted at any time.
package totals

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
)

// Stage names a stage of a generation.
type Stage struct {
	Generation crdt.GenerationID
	Number     int
}

// Scope names the slots of a stage that one entry adds up.
type Scope struct {
	Key string
	End int64 // of a tumbling or global window; 0 for sliced windows and sessions, which share their entry
	all bool
}

// AllKeys is the Scope of a whole stage with sliced windows. Only it can tell which keys a window has.
var AllKeys = Scope{all: true}

const (
	// idleCommands is for how many commands at least an entry stays without being read, and a key is left alone after it did not fit.
	idleCommands = 1 << 13
	// restingReads is how many reads do without AllKeys after that did not fit.
	restingReads = 32
	// entryBytes and gainBytes are about what an entry and a gain take besides their keys and cells.
	entryBytes, gainBytes = 512, 96
	// headroom must be free for an entry to begin. So a full cache does not add up slots only to reject their sum.
	headroom = 16 << 10
	// maxGainBytes is how much of an entry's gains waits for a reader. Beyond that the next command merges them.
	maxGainBytes = 256 << 10
)

// Cache has the totals of one replica. It is safe for concurrent use.
type Cache struct {
	memory budget.Memory // may be nil

	mu      sync.Mutex
	applied uint64         // the last command that has begun
	swept   uint64         // when idle entries were last dropped
	views   map[uint64]int // how many are open, by applied index
	stages  map[Stage]*stage
	crowded []*entry // the last command has left them with more than maxGainBytes
	closed  bool
}

type stage struct {
	entries   *cache.Table[Scope, entry]
	unfit     *cache.Table[Scope, unfitKey] // keys that are left alone
	resting   int                           // see restingReads
	cut       int64                         // windows up to this end have lost slots
	watermark int64
}

// unfitKey is a key whose total has found no room. The Cache's lock guards it.
type unfitKey struct {
	followed bool  // it has had a Read that is no Scan
	until    int64 // as in the last of these
}

// entry is a watched Scope. The Cache's lock guards it.
type entry struct {
	stage   *stage
	scope   Scope
	since   uint64 // the gains of all later commands are noted
	read    uint64 // when it was last asked for
	changed uint64 // the first command that has changed it since then, or 0
	ceiling int64  // as in the first Read; it never changes
	until   int64  // as in the last Read
	gains   []gain // that the sums lack, in order
	sums    *sums  // nil until the slots are added up
	loading bool   // a reader adds up slots for it

	gainBytes, sumBytes, loadedBytes int
}

// gain is what a command adds to a slot. Without a cell it says that the key's slots must be read again.
type gain struct {
	index uint64
	crdt.Delta
}

func (g *gain) size() int { return gainBytes + len(g.Slot.Key) + len(g.Cell) }

// New returns the empty cache of a replica at an applied index.
func New(memory budget.Memory, applied uint64) *Cache {
	return &Cache{memory: memory, applied: applied, swept: applied, views: map[uint64]int{}, stages: map[Stage]*stage{}}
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

// Begin announces a command, and returns the stages that are watched. Before any view has the command, it must call Add for each
// watched key that it changes and Follow, or else Forget.
func (c *Cache) Begin(index uint64) (watched []Stage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.crowded {
		c.relieve(e)
	}
	c.crowded = nil
	c.applied = index
	if index >= c.swept+idleCommands {
		c.dropIdle()
	}
	for s := range c.stages {
		watched = append(watched, s)
	}
	return watched
}

// dropIdle drops what nobody reads any more, as on a former leader. An entry that does not change costs commands nothing, and waits for
// its eviction. AllKeys is read only when a window closes, however many commands come before that.
func (c *Cache) dropIdle() {
	for name, s := range c.stages {
		s.unfit.Clear()
		s.entries.DeleteFunc(func(scope Scope, e *entry) bool {
			ignored := scope != AllKeys && e.changed != 0 && e.changed <= c.swept
			return ignored || (e.read < c.swept && e.until < s.watermark)
		})
		if s.entries.Len() == 0 && s.resting == 0 {
			delete(c.stages, name)
		}
	}
	c.swept = c.applied
}

// Watch begins to note what commands add to the Scope of a read that has found no totals.
func (c *Cache) Watch(r *Read) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || !r.Recurs {
		return
	}
	s := c.stages[r.Stage]
	if s == nil {
		s = &stage{cut: crdt.MinTime, watermark: crdt.MinTime}
		s.entries, s.unfit = cache.NewTable[Scope, entry](c.memory), cache.NewTable[Scope, unfitKey](c.memory)
		c.stages[r.Stage] = s
	}
	s.entries.Miss()
	old, unfit := s.entries.Peek(r.Scope), s.unfit.Peek(r.Scope)
	switch {
	case unfit != nil:
		if !r.Scan {
			*unfit = unfitKey{followed: true, until: r.Until}
		}
	case old != nil && !old.yieldsTo(r):
	case r.Scope == AllKeys && s.resting > 0:
		s.resting--
	default:
		e := &entry{stage: s, scope: r.Scope, since: c.applied, read: c.applied, ceiling: r.Ceiling, until: r.Until}
		s.entries.Put(r.Scope, e, headroom)
		e.fits()
	}
}

// yieldsTo reports whether a read may begin an entry anew: it is beyond the floor or the ceiling, or the watermark has run away
// before the entry was filled.
func (e *entry) yieldsTo(r *Read) bool {
	return r.Anew || r.Last > e.ceiling || (e.sums == nil && e.ceiling > r.Ceiling && e.until < e.stage.watermark)
}

// fits reserves an entry's memory, and reports whether it is still in the cache.
func (e *entry) fits() bool {
	return e.stage.entries.Resize(e.scope, e, entryBytes+len(e.scope.Key)+e.gainBytes+e.sumBytes+e.loadedBytes)
}

// Watches reports whether the command that has begun must call Add if it changes a key.
func (c *Cache) Watches(s Stage, key Scope) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.watcher(s, AllKeys) != nil || c.watcher(s, key) != nil
}

func (c *Cache) watcher(name Stage, scope Scope) *entry {
	if s := c.stages[name]; s != nil {
		if e := s.entries.Peek(scope); e != nil && e.since < c.applied {
			return e
		}
	}
	return nil
}

// Add notes the cells that the command adds to a watched key at one slot time, and keeps none of their bytes. nil says that the key's slots
// must be read again.
func (c *Cache) Add(s Stage, key Scope, deltas []crdt.Delta) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if deltas == nil {
		deltas = []crdt.Delta{{Slot: crdt.Slot{Time: crdt.MinTime}}}
	}
	for _, e := range [...]*entry{c.watcher(s, AllKeys), c.watcher(s, key)} {
		if e == nil || deltas[0].Slot.Time > e.ceiling {
			continue
		}
		for _, d := range deltas {
			d.Slot.Key, d.Cell = []byte(key.Key), bytes.Clone(d.Cell)
			e.gains = append(e.gains, gain{c.applied, d})
			e.gainBytes += e.gains[len(e.gains)-1].size()
		}
		e.changed = cmp.Or(e.changed, c.applied)
		if e.fits() && e.gainBytes > maxGainBytes && !slices.Contains(c.crowded, e) {
			c.crowded = append(c.crowded, e)
		}
	}
}

// Follow notes a stage's watermark, and the slot time up to which the command drops its slots.
func (c *Cache) Follow(name Stage, watermark, cut int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.stages[name]; s != nil {
		s.watermark, s.cut = watermark, max(s.cut, cut)
	}
}

// Forget drops the totals of a stage in which the command may change any slot.
func (c *Cache) Forget(name Stage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.stages[name]; s != nil {
		s.clear()
		delete(c.stages, name)
	}
}

func (s *stage) clear() {
	s.entries.Clear()
	s.unfit.Clear()
}

// Unfit returns how many keys of a generation are read whole for each change, since their totals did not fit.
func (c *Cache) Unfit(id crdt.GenerationID) (n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, s := range c.stages {
		if name.Generation == id {
			n += uint64(s.unfit.Count(func(k *unfitKey) bool { return k.followed && k.until >= s.watermark }))
		}
	}
	return n
}

// Close gives all memory back. Views that are still open find no totals.
func (c *Cache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, s := range c.stages {
		s.clear()
	}
	clear(c.stages)
}
