package totals

import (
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
)

// total is a watched key. The Cache's lock guards it.
type total struct {
	since  uint64 // the gains of all later commands are noted
	read   uint64 // when it was last asked for
	gains  []gain // that the sum lacks, in order
	sum    *sum   // nil until the slots are added up
	adding bool   // a reader does that
	void   bool   // it was dropped, or does not fit

	ownBytes, gainBytes, sumBytes budget.Reservation
}

// gain is what one command adds to a key.
type gain struct {
	index uint64
	cell  []byte
}

// sum is what a key's slots add up to. Its lock is taken before the Cache's, and never by a command.
type sum struct {
	mu   sync.Mutex
	cell *crdt.Running
	from uint64                 // the cell is that of the views from this index up to the next gain
	past map[uint64]*crdt.Total // of the earlier views that are open
}

// AddUp reads a key's slots. It returns nil if their sum does not fit.
type AddUp func(fits func(bytes int) bool) (*crdt.Running, error)

// Of returns a key's total in an open view, or nil if that is not known. addUp reads that view.
func (c *Cache) Of(s Stage, key []byte, view uint64, addUp AddUp) (*crdt.Total, error) {
	t, known := c.find(s, key, view)
	switch {
	case t == nil:
		return nil, nil
	case known == nil:
		return c.fill(t, view, addUp)
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	if view < known.from {
		return known.past[view], nil
	}
	return c.catchUp(t, known, view)
}

// find returns a key's total, if a view can use it. If that has no sum, the caller must fill it.
func (c *Cache) find(s Stage, key []byte, view uint64) (*total, *sum) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.stages[s][string(key)]
	if t == nil || t.void || t.adding || view < t.since {
		return nil, nil
	}
	t.read = c.applied
	t.adding = t.sum == nil
	return t, t.sum
}

// fill gives a total its sum. It holds no lock while it reads, since a reader may be made to wait for its share of the cores.
func (c *Cache) fill(t *total, view uint64, addUp AddUp) (*crdt.Total, error) {
	cell, err := addUp(func(bytes int) bool { return c.fits(t, bytes) })
	c.mu.Lock()
	defer c.mu.Unlock()
	t.adding = false
	if err != nil || t.void {
		t.sumBytes.Release()
		return nil, err
	}
	t.sum = &sum{cell: cell, from: t.since, past: map[uint64]*crdt.Total{}}
	if had := t.takeGains(view); len(had) > 0 {
		t.sum.from = had[len(had)-1].index
	}
	return cell.Total(), nil
}

// catchUp adds the gains up to a view to a sum, whose lock is held.
func (c *Cache) catchUp(t *total, s *sum, view uint64) (*crdt.Total, error) {
	c.mu.Lock()
	void, gains, open := t.void, t.takeGains(view), slices.Collect(maps.Keys(c.views))
	c.mu.Unlock()
	if void {
		return nil, nil
	}
	maps.DeleteFunc(s.past, func(index uint64, _ *crdt.Total) bool { return !slices.Contains(open, index) })
	for _, g := range gains {
		for _, index := range open {
			if index >= s.from && index < g.index {
				s.past[index] = s.cell.Total()
			}
		}
		s.from = g.index
		if err := s.cell.MergeEncoded(g.cell); err != nil {
			c.mu.Lock()
			t.empty()
			c.mu.Unlock()
			return nil, err
		}
	}
	c.fits(t, s.size())
	return s.cell.Total(), nil
}

func (s *sum) size() int {
	n := s.cell.Size()
	for _, t := range s.past {
		n += len(t.Cell) + 8*len(t.Counts)
	}
	return n
}

// takeGains removes and returns the gains that a view has. The Cache's lock is held.
func (t *total) takeGains(view uint64) []gain {
	n, bytes := 0, 0
	for ; n < len(t.gains) && t.gains[n].index <= view; n++ {
		bytes += gainBytes + len(t.gains[n].cell)
	}
	taken := t.gains[:n]
	t.gains = append([]gain(nil), t.gains[n:]...)
	t.gainBytes.Shrink(bytes)
	return taken
}

// fits reserves the memory of a sum. A total that gets none stays in the cache, void, so that not every read tries again.
func (c *Cache) fits(t *total, bytes int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !t.void && !t.sumBytes.Resize(int64(bytes)) {
		t.empty()
	}
	return !t.void
}
