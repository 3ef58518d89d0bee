package changecache

import (
	"bytes"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
)

// change is what a command has done to a slot. Until its group is known, the suffix is the slot's whole key.
type change struct {
	member
	index               uint64 // of the command
	was                 []byte // the cell before, if it exchanges
	replaces, exchanges bool
}

func countChanges(steps []step) (count int) {
	for i := range steps {
		count += len(steps[i].Deltas)
	}
	return count
}

// changesOf returns what some steps do, by slot and then in their order.
func changesOf(steps []step) []change {
	changes := make([]change, 0, countChanges(steps))
	for _, s := range steps {
		for _, d := range s.Deltas {
			c := change{member: member{d.Slot.Key, d.Slot.Class, s.copy, d.Cell}, index: s.index, replaces: s.Replaces, exchanges: s.Exchanges}
			if len(s.Was) > 0 && crdt.CompareSlots(s.Was[0].Slot, d.Slot) == 0 {
				c.was, s.Was = s.Was[0].Cell, s.Was[1:]
			}
			changes = append(changes, c)
		}
	}
	return sorted(changes)
}

// sorted is a stable sort for changes that come in a few ascending runs. It may reuse their memory.
func sorted(changes []change) []change {
	runEnd := func(i int) int {
		for i++; i < len(changes) && changes[i-1].compare(&changes[i].member) <= 0; {
			i++
		}
		return min(i, len(changes))
	}
	for spare := []change(nil); runEnd(0) < len(changes); changes, spare = spare, changes[:0] {
		spare = slices.Grow(spare, len(changes))
		for start := 0; start < len(changes); {
			middle := runEnd(start)
			end := runEnd(middle)
			spare = appendMerged(spare, changes[start:middle], changes[middle:end])
			start = end
		}
	}
	return changes
}

func appendMerged(to, older, newer []change) []change {
	for len(older) > 0 && len(newer) > 0 {
		if older[0].compare(&newer[0].member) <= 0 {
			to, older = append(to, older[0]), older[1:]
		} else {
			to, newer = append(to, newer[0]), newer[1:]
		}
	}
	return append(append(to, older...), newer...)
}

// exchange returns the slot of one record before or after the changes, if these alone tell it. suffix follows the group's key in the record's.
func (g *changedGroup) exchange(suffix []byte, earlier bool) (m member, ok bool) {
	own := g.changes[sort.Search(len(g.changes), func(i int) bool { return bytes.Compare(g.changes[i].suffix, suffix) >= 0 }):]
	for i := 0; i < len(own) && bytes.HasPrefix(own[i].suffix, suffix); i++ {
		if !own[i].exchanges || own[i].compare(&own[0].member) != 0 {
			return m, false
		}
		m, ok = own[i].member, true
	}
	if ok && earlier {
		m.cell = own[0].was
	}
	return m, ok
}

// merger applies changes to groups. It keeps its memory for the next one.
type merger struct {
	result group
	sum    crdt.Sum
}

// apply returns a group after some sorted changes, as the store would have it. That is valid until the next call.
func (x *merger) apply(before group, changes []change) (group, error) {
	if len(changes) == 0 {
		return before, nil
	}
	if before.isTooLarge() {
		return before.despite(changes), nil
	}
	x.result = x.result[:0]
	for len(changes) > 0 {
		next := changes[0].member
		next.cell = nil
		for len(before) > 0 {
			held, rest := before.cut()
			order := held.compare(&next)
			if order > 0 {
				break
			}
			if before = rest; order == 0 {
				next.cell = held.cell
				break
			}
			x.result = x.result.with(&held)
		}
		x.sum.Reset(next.cell)
		for exists := len(next.cell) > 0; len(changes) > 0 && changes[0].compare(&next) == 0; changes = changes[1:] {
			if c := &changes[0]; c.replaces || !exists {
				x.sum.Reset(c.cell)
				exists = len(c.cell) > 0
			} else if err := x.sum.Add(c.cell); err != nil {
				return tooLarge, err
			}
		}
		next.cell = x.sum.Encoded()
		if len(x.result)+len(next.cell) > maxGroup {
			return tooLarge, nil
		}
		x.result = x.result.with(&next)
	}
	x.result = append(x.result, before...)
	if len(x.result) > maxGroup {
		return tooLarge, nil
	}
	return x.result, nil
}
