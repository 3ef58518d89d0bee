package totals

import (
	"errors"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// Read asks for totals in an open view.
type Read struct {
	Stage Stage
	Scope Scope
	View  uint64
	Keys  [][]byte // sorted; nil for all of AllKeys

	After int64 // it wants the windows that end after this
	Floor int64 // windows up to this end need not be kept; at most After
	Until int64 // once the watermark has passed this, the entry is unlikely to be read again
	// Last is the latest slot time that it needs, and Ceiling the latest that a new entry should keep.
	Last, Ceiling int64
	// Recurs says that these or the next windows are likely to be read again. No other read makes the cache watch or fill an entry.
	Recurs bool
	// Scan says that it only passes the key, as a query of an open window does. If the total does not fit, changes cost no more for that.
	Scan bool
	// Anew says that the entry's floor is too high, so Watch replaces it.
	Anew bool

	Source Source
}

// Source is a stage's slots in the view of a Read.
type Source interface {
	// Accumulators is as that of rows.Maker.
	Accumulators() func() rows.Accumulator
	// AddUp calls add with the cells of some sorted keys, or of all for nil, whose slot times are in (floor, ceiling].
	AddUp(keys [][]byte, floor, ceiling int64, add func(crdt.Slot, []byte) error) error
}

// errUncached says that a read has to do without totals.
var errUncached = errors.New("internal signal: the rows are computed without running totals")

// Of returns the totals of those keys of a read that have slots, in order. known is false if the slots have to be read instead.
func (c *Cache) Of(r *Read) (list []rows.KeyTotal, known bool, err error) {
	e, s := c.find(r)
	if e == nil {
		return nil, false, nil
	}
	if s == nil {
		s, err = c.fill(e, r)
	}
	var stale [][]byte
	if err == nil {
		list, stale, err = c.totalsOf(e, s, r)
	}
	if err == nil && stale != nil {
		if err = c.reload(e, s, r, stale); err == nil {
			list, stale, err = c.totalsOf(e, s, r)
		}
	}
	if errors.Is(err, errUncached) || (err == nil && stale != nil) {
		return nil, false, nil
	}
	if err == nil {
		e.stage.entries.Get(e.scope) // counts the hit, and defers the eviction
	}
	return list, err == nil, err
}

// find returns the entry that may serve a read, and its sums if it has them.
func (c *Cache) find(r *Read) (*entry, *sums) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stages[r.Stage]
	if s == nil || r.After < s.cut {
		return nil, nil
	}
	e := s.entries.Peek(r.Scope)
	switch {
	case e == nil || r.View < e.since || r.Last > e.ceiling:
		return nil, nil
	case r.Scope == AllKeys && r.Keys != nil: // a few keys are no reason to load all, or to keep them
		if e.sums == nil {
			return nil, nil
		}
	case e.sums == nil && (!r.Recurs || e.ceiling > r.Ceiling):
		return nil, nil
	default:
		e.read, e.changed, e.until = c.applied, 0, r.Until
	}
	return e, e.sums
}

// fill gives an entry its sums.
func (c *Cache) fill(e *entry, r *Read) (*sums, error) {
	if !c.beginLoad(e, nil, r) {
		return nil, errUncached
	}
	defer c.endLoad(e)
	s := &sums{empty: r.Source.Accumulators(), floor: r.Floor}
	if err := c.load(e, s, r, r.Keys); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.skipGains(r.View)
	e.sums, e.sumBytes, e.loadedBytes = s, s.bytes, 0
	return s, nil
}

// reload reads the slots of some keys again.
func (c *Cache) reload(e *entry, s *sums, r *Read, keys [][]byte) error {
	if !c.beginLoad(e, s, r) {
		return errUncached
	}
	defer c.endLoad(e)
	s.mu.Lock()
	loaded := &sums{empty: s.empty, floor: s.floor} // new buffers would stay with each key, uncounted
	s.mu.Unlock()
	if err := c.load(e, loaded, r, keys); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.adopt(loaded, keys, r.View)
	return nil
}

// beginLoad makes the caller the one reader that adds up slots for an entry, if that is as the caller has found it.
func (c *Cache) beginLoad(e *entry, found *sums, r *Read) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.loading || e.sums != found || r.View < e.since {
		return false
	}
	e.loading = true
	return true
}

func (c *Cache) endLoad(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.loading, e.loadedBytes = false, 0
	e.fits()
}

// load adds up slots in new sums. It holds no lock while it reads, since a reader may be made to wait for its share of the cores.
func (c *Cache) load(e *entry, s *sums, r *Read, keys [][]byte) error {
	reserved := 0
	return r.Source.AddUp(keys, s.floor, e.ceiling, func(slot crdt.Slot, cell []byte) error {
		if err := s.load(slot, cell); err != nil || s.bytes < reserved+headroom/2 {
			return err
		}
		reserved = s.bytes
		return c.reserve(e, r, reserved)
	})
}

// reserve finds room for what is loaded. A scope that gets none is left alone for a while, so that not every read tries again.
func (c *Cache) reserve(e *entry, r *Read, bytes int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.loadedBytes = bytes
	switch {
	case e.fits():
		return nil
	case c.stages[r.Stage] != e.stage || e.stage.entries.Peek(e.scope) != nil: // it was forgotten or replaced, whatever its size
	case e.scope == AllKeys:
		e.stage.resting = restingReads
	default:
		e.stage.unfit.Put(e.scope, &unfitKey{followed: !r.Scan, until: r.Until}, len(e.scope.Key))
	}
	return errUncached
}

// totalsOf is sums.totals, after the gains up to the read's view.
func (c *Cache) totalsOf(e *entry, s *sums, r *Read) (list []rows.KeyTotal, stale [][]byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.mu.Lock()
	gains, open := e.takeGains(r.View), c.openViews()
	c.mu.Unlock()

	s.add(gains, open)
	list, stale, err = s.totals(r, open)

	c.mu.Lock()
	defer c.mu.Unlock()
	e.account()
	if r.After < e.stage.cut { // since find, a later view may have reloaded a key without the slots that were cut
		return nil, nil, errUncached
	}
	return list, stale, err
}

// relieve rids an entry of its gains, between two commands. It never waits for a reader.
func (c *Cache) relieve(e *entry) {
	open := c.openViews()
	switch {
	case e.sums != nil && e.sums.mu.TryLock():
		defer e.sums.mu.Unlock()
		e.sums.add(e.takeGains(c.applied), open)
		e.account()
	case e.sums == nil && !e.loading: // only the open views can still need them
		open = append(open, c.applied)
		oldest, _ := slices.BinarySearch(open, e.since)
		e.skipGains(open[oldest])
		e.fits()
	}
}

func (c *Cache) openViews() views { return slices.Sorted(maps.Keys(c.views)) }

// account follows a change of an entry's sums. Their lock is held, and the Cache's.
func (e *entry) account() {
	e.sumBytes = e.sums.bytes
	if e.fits() && e.sums.corrupt {
		e.stage.entries.Delete(e.scope)
	}
}

// takeGains removes and returns the gains that a view has.
func (e *entry) takeGains(view uint64) []gain {
	n := 0
	for ; n < len(e.gains) && e.gains[n].index <= view; n++ {
		e.gainBytes -= e.gains[n].size()
	}
	taken := e.gains[:n]
	if n > 0 {
		e.gains = append([]gain(nil), e.gains[n:]...)
	}
	return taken
}

// skipGains drops the gains that a view has. Views that lack one of them can no longer use the entry.
func (e *entry) skipGains(view uint64) {
	if had := e.takeGains(view); len(had) > 0 {
		e.since = had[len(had)-1].index
	}
}
