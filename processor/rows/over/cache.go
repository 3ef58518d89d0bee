package over

import (
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// A FrameCache holds at most maxFrameChanges changes that its reader has not seen, and each takes frameChangeBytes.
const maxFrameChanges, frameChangeBytes = 1 << 18, 32

// FrameCache keeps the frames of a plan.Over between the reads of one feeder, so that a new record is added to them and
// they are not read again. It is no part of the state, and safe for concurrent use.
//
// All entries hold for one view. Commands note the keys and times that they change. When the reader moves to a later view, each of
// these keys is to be rewound to its earliest change. A sorted plan.Over has blocks in place of frames, and loses only those that change.
// A plan.Pattern has saved walks, and loses those that have passed a change.
type FrameCache struct {
	keys    plan.Keys
	bundles bool
	sorted  bool

	mu      sync.Mutex
	entries *cache.Table[uint64, cachedFrames] // by the hash of the key
	view    uint64                             // an applied index
	since   uint64                             // changes has all that came after both this index and the view
	changes []frameChange                      // in order
	memory  budget.Reservation                 // for them
	closed  bool
}

type cachedFrames struct {
	key    string
	frames *keyFrames // nil while a walk has them
	blocks blocks
	walks  []savedWalk // of a pattern
}

type frameChange struct {
	index, hash uint64
	time        int64
}

// NewFrameCache returns an empty cache for a stage. Note must get all that changes after an applied index. The memory may be nil.
// The cache must be closed.
func NewFrameCache(s *plan.Stage, index uint64, memory budget.Memory) *FrameCache {
	return &FrameCache{
		keys: s.Keys(), bundles: s.Bundles(0), sorted: s.Over().Sorted(),
		entries: cache.NewTable[uint64, cachedFrames](memory), since: index, memory: budget.In(memory),
	}
}

// Close gives all memory back. Readers then find no frames.
func (c *FrameCache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.changes = nil
	c.entries.Clear()
	c.memory.Release()
}

// Note takes the slots that the command at an index changes, before any view has them. It reports false if the reader is too far
// behind, or gone. The cache must then be closed.
func (c *FrameCache) Note(index uint64, deltas []crdt.Delta) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	var bundle record.Bundle
	for i := range deltas {
		key, name := record.Cut(c.keys.WithoutPart(deltas[i].Slot.Key))
		change := frameChange{index: index, hash: rows.HashOfKey(key)}
		_, change.time = record.Head(name)
		if c.bundles {
			change.time = bundle.Earliest(change.time, deltas[i].Cell)
		}
		if n := len(c.changes) - 1; !c.sorted && n >= 0 && c.changes[n].index == index && c.changes[n].hash == change.hash {
			c.changes[n].time = min(c.changes[n].time, change.time)
		} else {
			c.changes = append(c.changes, change)
		}
	}
	return len(c.changes) <= maxFrameChanges && c.memory.Resize(frameChangeBytes*int64(len(c.changes)))
}

// moveTo makes the entries hold for a view, and reports whether they do. They never go back to an earlier one.
func (c *FrameCache) moveTo(view uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if view <= c.view {
		return view == c.view
	}
	if c.view < c.since {
		c.entries.Clear()
	}
	c.view = view
	for ; len(c.changes) > 0 && c.changes[0].index <= view; c.changes = c.changes[1:] {
		if e := c.entries.Peek(c.changes[0].hash); e != nil && e.frames != nil {
			e.frames.until = min(e.frames.until, c.changes[0].time)
		} else if e != nil {
			e.blocks.invalidate(c.changes[0].time)
			e.walks = savedBefore(e.walks, c.changes[0].time)
		}
	}
	c.changes = append([]frameChange(nil), c.changes...) // frees those that are done
	c.memory.Resize(frameChangeBytes * int64(len(c.changes)))
	return true
}

// countSince returns about how many records from a time on a key's frames have. It may be wrong, and serves only to estimate costs.
func (c *FrameCache) countSince(key []byte, time int64) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries.Peek(rows.HashOfKey(key))
	if e == nil || e.frames == nil {
		return 0
	}
	earlier, _ := slices.BinarySearch(e.frames.times, time)
	return len(e.frames.times) - earlier
}

// take hands a key's frames over to a reader of a view. It returns nil if there are none.
func (c *FrameCache) take(view uint64, key []byte) (frames *keyFrames) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries.Get(rows.HashOfKey(key)); e != nil && view == c.view && e.key == string(key) {
		frames, e.frames = e.frames, nil
	}
	return frames
}

// put offers the frames that were made from a view, and reports whether the cache has taken them. nil drops the key's entry.
func (c *FrameCache) put(view uint64, key []byte, frames *keyFrames) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || view != c.view {
		return false
	}
	if frames == nil {
		c.entries.Delete(rows.HashOfKey(key))
		return false
	}
	return c.entries.Put(rows.HashOfKey(key), &cachedFrames{key: string(key), frames: frames}, len(key)+frames.size())
}

// takeBlocks is take for a sorted plan.Over. c may be nil.
func (c *FrameCache) takeBlocks(view uint64, key []byte) (b blocks) {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries.Get(rows.HashOfKey(key)); e != nil && view == c.view && e.key == string(key) {
		b = e.blocks
		c.entries.Delete(rows.HashOfKey(key))
	}
	return b
}

// putBlocks is put for a sorted plan.Over. c may be nil.
func (c *FrameCache) putBlocks(view uint64, key []byte, b blocks) {
	if c == nil || len(b) == 1 { // any change invalidates a single block
		return
	}
	size := len(key) + b.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed && view == c.view {
		c.entries.Put(rows.HashOfKey(key), &cachedFrames{key: string(key), blocks: b}, size)
	}
}
