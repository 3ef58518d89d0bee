package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
)

// triggerSets caches the large sets of global windows, by which commands decide whether a row fires. It is no part of the state: an entry
// is always what its slot's cells add up to in the store. Only the applying goroutine uses it.
type triggerSets struct {
	of *cache.Table[globalSlot, slotSum]
}

// globalSlot names a stored slot whose time is crdt.MaxTime, in all copies of a generation.
type globalSlot struct {
	generation crdt.GenerationID
	key        string // with its stage's prefix
	class      uint16
}

// slotSum is the sum of a slot's cells in some copies.
type slotSum struct {
	copies []keyspace.Copy
	sets   crdt.Sets
	rest   []byte // a cell without the sets
}

const (
	// minCachedCells is the size from which a slot's cells are worth an entry.
	minCachedCells = 256
	// slotSumBytes is about what a slotSum takes besides its key, sets and cell.
	slotSumBytes = 384
)

func (s *slotSum) add(cell []byte) error {
	sets, rest, err := s.sets.With(cell)
	if err == nil && s.rest != nil {
		rest, err = crdt.MergeCells(nil, s.rest, rest)
	}
	s.sets, s.rest = sets, rest
	return err
}

func newTriggerSets(memory budget.Memory) *triggerSets {
	return &triggerSets{of: cache.NewTable[globalSlot, slotSum](memory)}
}

// close frees the memory.
func (c *triggerSets) close() {
	if c != nil {
		c.of.Clear()
	}
}

// note takes a command. It goes by the writes, so that no kind of command can change a slot unnoticed.
func (c *triggerSets) note(v *invalidation) {
	w := v.writes
	if c == nil || len(v.replaced)+len(w.Replaces)+len(w.Adds) == 0 || c.of.Len() == 0 {
		return
	}
	if len(v.replaced) > 0 {
		c.of.DeleteFunc(func(name globalSlot, _ *slotSum) bool { return slices.Contains(v.replaced, name.generation) })
	}
	for _, r := range w.Replaces {
		for _, d := range r.Deltas {
			if d.Slot.Time == crdt.MaxTime {
				c.of.Delete(globalSlot{r.Generation, string(d.Slot.Key), d.Slot.Class})
			}
		}
	}
	for _, a := range w.Adds {
		c.noteAdded(keyspace.Copy{Generation: a.Generation, Origin: a.Origin, Number: a.Copy}, a.Deltas)
	}
}

func (c *triggerSets) noteAdded(written keyspace.Copy, deltas []crdt.Delta) {
	isWritten := func(summed keyspace.Copy) bool { return summed.Stored() == written }
	for _, d := range deltas {
		if d.Slot.Time != crdt.MaxTime {
			continue
		}
		name := globalSlot{written.Generation, string(d.Slot.Key), d.Slot.Class}
		if s := c.of.Peek(name); s != nil && slices.ContainsFunc(s.copies, isWritten) {
			c.add(name, s, d.Cell)
		}
	}
}

// add merges cells into an entry. If that fails it drops the entry, so the next command meets the error as a replica without one does.
func (c *triggerSets) add(name globalSlot, s *slotSum, cells ...[]byte) {
	for _, cell := range cells {
		if s.add(cell) != nil {
			c.of.Delete(name)
			return
		}
	}
	c.of.Resize(name, s, slotSumBytes+len(name.key)+cap(s.rest)+s.sets.Size())
}

// in returns the cache of a stage, or nil if the stage does not see all that is written.
func (c *triggerSets) in(g *StageView) rows.SetCache {
	if c == nil || g.Spec.IsFed() || g.filter() != nil {
		return nil
	}
	return stageSets{c, g}
}

type stageSets struct {
	*triggerSets
	g *StageView
}

// Lookup implements rows.SetCache.
func (c stageSets) Lookup(slot crdt.Slot, stored keyspace.Lookup) (crdt.Sets, [][]byte, error) {
	if slot.Time != crdt.MaxTime {
		cells, err := stored(slot)
		return crdt.Sets{}, cells, err
	}
	name := globalSlot{c.g.ID, string(c.g.Spec.Prefix) + string(slot.Key), slot.Class}
	if s := c.of.Peek(name); s != nil && slices.Equal(s.copies, c.g.copies()) {
		c.of.Get(name) // counts the hit, and defers the eviction
		return s.sets, [][]byte{s.rest}, nil
	}
	cells, err := stored(slot)
	if err == nil {
		c.fill(name, cells)
	}
	return crdt.Sets{}, cells, err
}

// fill makes an entry of a slot's stored cells. It reserves memory first, so a full cache does not add up sets only to reject them.
func (c stageSets) fill(name globalSlot, cells [][]byte) {
	size := 0
	for _, cell := range cells {
		size += len(cell)
	}
	if size < minCachedCells {
		return
	}
	c.of.Miss()
	if s := (&slotSum{copies: c.g.copies()}); c.of.Put(name, s, slotSumBytes+len(name.key)+2*size) {
		c.add(name, s, cells...)
	}
}
