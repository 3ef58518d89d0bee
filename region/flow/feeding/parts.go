package feeding

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// partCache keeps what each row gives to the parts that keep getting stale, so that their slots are replaced without reading the rows.
// It is the relay.Mirror of a feeder's relays.
type partCache struct {
	table   *cache.Table[int64, part] // by slot time
	at      shard.FeedCursor          // whose rows the parts have; zero while they change
	demands map[int64]demand          // by slot time
	held    map[int64]*part           // the table's parts, during a round; nil if the round does without them
}

// demand is how much a part has been needed.
type demand struct {
	misses uint // rounds that lacked it
	needed bool // by the present round
}

// part has the slots that this shard feeds at one time, by the key of their row.
type part struct {
	slots          map[string]*cachedRow
	byKey          bool // it has only those that were admitted
	size, reserved int
}

// cachedRow has the slots of one key, in the order of their classes. Only the slices of some windows make several.
type cachedRow struct{ classes []*cachedSlot }

type cachedSlot struct {
	slot  crdt.Slot
	cells cellTree
}

const (
	// rowBytes and slotBytes are about the memory of a cachedRow and a cachedSlot besides their keys and cells.
	rowBytes, slotBytes = 72, 120
	// reserveStep is by how many bytes a part may grow within a round before it asks for them.
	reserveStep = 64 << 10
)

func newPartCache(memory budget.Memory) *partCache {
	return &partCache{table: cache.NewTable[int64, part](memory), demands: map[int64]demand{}}
}

// begin lets the parts follow a round that starts at a cursor.
func (c *partCache) begin(from shard.FeedCursor) {
	if from != c.at || from == (shard.FeedCursor{}) {
		c.clear()
	}
	c.at, c.held = shard.FeedCursor{}, map[int64]*part{}
	for time := range c.demands {
		if p := c.table.Peek(time); p != nil {
			c.held[time] = p
		}
	}
}

// end notes that the parts have reached a cursor. Those up to the time closed stay only while every round needs them.
func (c *partCache) end(at shard.FeedCursor, closed int64) {
	for time, d := range c.demands {
		if time <= closed && !d.needed {
			c.drop(time)
			delete(c.demands, time)
		} else {
			c.demands[time] = demand{misses: d.misses}
			c.reserve(time, 0)
		}
	}
	c.at, c.held = at, nil
}

// clear drops all parts. The rest of the round does without them.
func (c *partCache) clear() {
	c.table.Clear()
	c.held = nil
}

func (c *partCache) drop(time int64) {
	c.table.Delete(time)
	delete(c.held, time)
}

// reserve counts a part against the node's memory if its size is off by more than some slack, and drops it if there is no room.
func (c *partCache) reserve(time int64, slack int) {
	if p := c.held[time]; p != nil && max(p.size-p.reserved, p.reserved-p.size) > slack {
		p.reserved = p.size
		if !c.table.Resize(time, p, p.size) {
			c.drop(time)
		}
	}
}

// need notes that a part has a stale slot. It reports whether it has added the part, which the caller must then fill. That happens at the
// 2nd, 4th, 8th... miss: one late record is not worth it, and a part that finds no room is tried ever more seldom. A part that is filled
// by key reads less than replacing does, so it is added at the first miss too.
func (c *partCache) need(time int64, byKey bool) (added bool) {
	d := c.demands[time]
	if d.needed {
		return false
	}
	d.needed = true
	if c.table.Get(time) == nil {
		c.drop(time)
		d.misses++
		p := &part{slots: map[string]*cachedRow{}, byKey: byKey}
		if added = (byKey || d.misses > 1) && bits.OnesCount(d.misses) == 1 && c.table.Put(time, p, 0); added {
			c.held[time] = p
		}
	}
	c.demands[time] = d
	return added
}

// admit reports whether it has added the slot at a place to a part that is filled by key. The caller must then fill that.
func (c *partCache) admit(place crdt.Slot) bool {
	p := c.held[place.Time]
	if p == nil || !p.byKey || p.slots[string(place.Key)] != nil {
		return false
	}
	p.newRow(place.Key)
	return true
}

func (p *part) newRow(key []byte) *cachedRow {
	row := &cachedRow{}
	p.slots[string(key)] = row
	p.size += rowBytes + len(key)
	return row
}

// slotOf finds or adds a slot of a row.
func (p *part) slotOf(row *cachedRow, slot crdt.Slot) *cachedSlot {
	i, found := slices.BinarySearchFunc(row.classes, slot.Class, func(s *cachedSlot, class uint16) int { return cmp.Compare(s.slot.Class, class) })
	if !found {
		slot.Key = bytes.Clone(slot.Key)
		row.classes = slices.Insert(row.classes, i, &cachedSlot{slot: slot})
		p.size += slotBytes + len(slot.Key)
	}
	return row.classes[i]
}

// Follows implements relay.Mirror.
func (c *partCache) Follows(time int64) bool { return c.held[time] != nil }

// Note implements relay.Mirror.
func (c *partCache) Note(slot crdt.Slot, cell []byte, sign int) {
	p := c.held[slot.Time]
	key, _, _ := keyspace.CutPart(slot.Key)
	row := p.slots[string(key)]
	if row == nil && p.byKey {
		return
	}
	if row == nil {
		row = p.newRow(key)
	}
	if !p.slotOf(row, slot).cells.add(cell, sign, &p.size) {
		c.drop(slot.Time)
	}
	c.reserve(slot.Time, reserveStep)
}

// slotsAt returns the slots that are fed to the row at a place whose time it Follows.
func (c *partCache) slotsAt(place crdt.Slot) (deltas []crdt.Delta, _ error) {
	p := c.held[place.Time]
	row := p.slots[string(place.Key)]
	if row == nil {
		return nil, nil
	}
	for _, s := range row.classes {
		cell, err := s.cells.merge(&p.size)
		if err != nil {
			return nil, err
		}
		if cell != nil {
			deltas = append(deltas, crdt.Delta{Slot: s.slot, Cell: cell})
		}
	}
	c.reserve(place.Time, reserveStep)
	return deltas, nil
}
