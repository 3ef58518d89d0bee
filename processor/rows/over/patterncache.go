package over

import (
	"slices"

	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/rows"
)

// savedRows is how many records may lie between two saved walks at least, however recent they are.
const savedRows = 32

// savedWalk is a patternWalk as it was at some time. It never changes.
type savedWalk struct {
	*pattern.Snapshot[source]
	basis, until int64
	passed, size int
}

// savedBefore returns those of some saved walks that have no record from a time on.
func savedBefore(saved []savedWalk, time int64) []savedWalk {
	for len(saved) > 0 && saved[len(saved)-1].until > time {
		saved = saved[:len(saved)-1]
	}
	return saved
}

// resume starts from the last saved walk at or before a time, and reports whether there is one. What a walk has learnt from before the
// floor does not count, or a window's rows would depend on the cache. Independent attempts learn nothing from there.
func (w *patternWalk) resume(time int64) bool {
	w.saved = savedBefore(w.cache.walksOf(w.view, w.in.Key), time)
	if len(w.saved) == 0 {
		return false
	}
	last := w.saved[len(w.saved)-1]
	if last.until < w.in.LaneStart(0) || (last.basis < w.floor() && !w.Pattern.Independent()) {
		return false
	}
	w.search.Resume(last.Snapshot)
	w.basis, w.until, w.passed = last.basis, last.until, last.passed
	w.open(last.until)
	return true
}

// save adds the walk to the key's saved ones. It thins those out: no gap is longer than the records after it, which a change there reads anyway.
func (w *patternWalk) save() {
	if w.cache == nil || w.passed < cachedRows || w.in.Err != nil {
		return
	}
	w.detach()
	snapshot := w.search.Snapshot()
	all := append(slices.Clone(savedBefore(w.saved, w.until-1)), savedWalk{snapshot, w.basis, w.until, w.passed, snapshot.Size()})
	for i := len(all) - 2; i > 0; i-- {
		if all[i+1].passed-all[i-1].passed <= max(w.passed-all[i+1].passed, savedRows) {
			all = slices.Delete(all, i, i+1)
		}
	}
	w.saved = all
	w.cache.putWalks(w.view, w.in.Key, all)
}

// walksOf returns the saved walks of a key for a reader of a view, which must not change them. c may be nil.
func (c *FrameCache) walksOf(view uint64, key []byte) []savedWalk {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries.Get(rows.HashOfKey(key)); e != nil && view == c.view && e.key == string(key) {
		return e.walks
	}
	return nil
}

// putWalks replaces the saved walks of a key by some that were made from a view.
func (c *FrameCache) putWalks(view uint64, key []byte, walks []savedWalk) {
	size := len(key)
	for _, saved := range walks {
		size += saved.size
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed && view == c.view {
		c.entries.Put(rows.HashOfKey(key), &cachedFrames{key: string(key), walks: walks}, size)
	}
}
