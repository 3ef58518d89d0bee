package feeding

import (
	"bytes"
	"slices"
	"sort"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// change is what a Feed does to the slots of one shard; see shard.Feed.
type change struct {
	replace          []span
	deltas, subtract []crdt.Delta
	torn             bool // it may leave a row half changed
}

func (c change) empty() bool { return len(c.replace)+len(c.deltas)+len(c.subtract) == 0 }

func (c change) ranges() []shard.SlotRange { return lists.Map(c.replace, span.slotRange) }

// reaches reports whether the change replaces anything from a place on.
func (c change) reaches(place crdt.Slot) bool { return endingAfter(c.replace, place) < len(c.replace) }

// size returns about how many bytes the change takes in memory. Its encoding takes fewer.
func (c change) size() int {
	n := sizeOf(c.deltas) + sizeOf(c.subtract)
	for _, x := range c.replace {
		n += int(unsafe.Sizeof(x)) + len(x.from.Key) + len(x.to.Key)
	}
	return n
}

func sizeOf(deltas []crdt.Delta) (n int) {
	for i := range deltas {
		n += int(unsafe.Sizeof(deltas[i])) + len(deltas[i].Slot.Key) + len(deltas[i].Cell)
	}
	return n
}

// without removes the slots in some spans.
func (c change) without(spans []span) change {
	if len(spans) > 0 {
		covered := func(d crdt.Delta) bool { return covers(spans, d.Slot) }
		c.deltas, c.subtract = slices.DeleteFunc(c.deltas, covered), slices.DeleteFunc(c.subtract, covered)
	}
	return c
}

// cut returns what the change does before a place, and the rest.
func (c change) cut(place crdt.Slot) (low, high change) {
	low.replace, high.replace = cutSpans(c.replace, place)
	low.deltas, high.deltas = cutDeltas(c.deltas, place)
	low.subtract, high.subtract = cutDeltas(c.subtract, place)
	_, withinRow := keyspace.CutSorted(place.Key)
	low.torn = c.torn || withinRow
	high.torn = c.torn
	return low, high
}

func cutDeltas(deltas []crdt.Delta, place crdt.Slot) (low, high []crdt.Delta) {
	i := sort.Search(len(deltas), func(i int) bool { return !before(deltas[i].Slot, place) })
	return deltas[:i:i], deltas[i:]
}

// middleOf returns a place that has some deltas on each side. There is none if all are of one row.
func middleOf(deltas []crdt.Delta) (place crdt.Slot, ok bool) {
	for _, i := range [...]int{len(deltas) / 2, len(deltas) - 1} {
		if i > 0 && before(deltas[0].Slot, placeOf(deltas[i].Slot)) {
			place = placeOf(deltas[i].Slot)
			return crdt.Slot{Time: place.Time, Key: bytes.Clone(place.Key)}, true
		}
	}
	return place, false
}

// middleOfRow returns a place among the sorted slots of a single row that has some deltas on each side, if there is one.
func middleOfRow(deltas []crdt.Delta) (place crdt.Slot, ok bool) {
	for i := max(len(deltas)/2, 1); i < len(deltas); i++ {
		if _, sorted := keyspace.CutSorted(deltas[i].Slot.Key); sorted {
			return crdt.Slot{Time: deltas[i].Slot.Time, Key: bytes.Clone(deltas[i].Slot.Key)}, true
		}
	}
	return place, false
}

// middle returns a place that has some of the change on each side, if it finds one.
func (c change) middle() (place crdt.Slot, ok bool) {
	for _, deltas := range [...][]crdt.Delta{c.deltas, c.subtract} {
		if place, ok = middleOf(deltas); ok {
			return place, true
		}
	}
	if len(c.replace) > 1 {
		return c.replace[len(c.replace)/2].from, true
	}
	return place, false
}

// oneRowShare is by how much a chunk that has a single row may exceed the size of chunks.
const oneRowShare = 4

// chunks cuts the change into at least one piece of about that size. A row's slots stay together, unless a command could not hold them.
// records says that each slot keeps one record.
func (c change) chunks(size int, records bool) (pieces []change, err error) {
	if c.size() <= size {
		return []change{c}, nil
	}
	place, ok := c.middle()
	for _, deltas := range [...][]crdt.Delta{c.deltas, c.subtract} {
		if !ok && c.size() > oneRowShare*size {
			place, ok = middleOfRow(deltas)
		}
	}
	if !ok {
		if records && c.size() > oneRowShare*size && c.setsOneSlot() {
			return []change{c.asReplacement()}, nil
		}
		return c.splitCells(oneRowShare * size)
	}
	low, high := c.cut(place)
	if pieces, err = low.chunks(size, records); err != nil {
		return nil, err
	}
	rest, err := high.chunks(size, records)
	return append(pieces, rest...), err
}

// setsOneSlot reports whether the change adds to one slot, and subtracts from no other.
func (c change) setsOneSlot() bool {
	return len(c.deltas) == 1 && lists.All(c.subtract, func(d crdt.Delta) bool { return crdt.CompareSlots(d.Slot, c.deltas[0].Slot) == 0 })
}

// asReplacement returns the change of one record without its old version. A command may not hold both, and between two commands the row
// would be gone.
func (c change) asReplacement() change {
	if len(c.subtract) > 0 {
		c.replace, c.subtract = union(append(slices.Clone(c.replace), spanOfKey(placeOf(c.deltas[0].Slot)))), nil
	}
	return c
}

// splitCells is chunks for a single row. If that is too large, it is first emptied or subtracted from, and then added to piece by piece.
func (c change) splitCells(size int) ([]change, error) {
	if sizeOf(c.deltas) <= size && c.size() <= size+size/2 {
		return []change{c}, nil
	}
	pieces := []change{{replace: c.replace, subtract: c.subtract, torn: true}}
	for _, d := range c.deltas {
		err := crdt.SplitCell(d.Cell, size, func(piece []byte) bool {
			pieces = append(pieces, change{deltas: []crdt.Delta{{Slot: d.Slot, Cell: bytes.Clone(piece)}}, torn: true})
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	pieces[len(pieces)-1].torn = c.torn
	return pieces, nil
}

// merge returns the sum of two lists in slot order. If neither is empty it copies them, so that the memory of what was cut off them is freed.
func merge(a, b []crdt.Delta) (sum []crdt.Delta, err error) {
	if len(a) == 0 {
		return b, nil
	}
	if len(b) == 0 {
		return a, nil
	}
	sum = make([]crdt.Delta, 0, len(a)+len(b))
	data := make([]byte, 0, sizeOf(a)+sizeOf(b)-cap(sum)*int(unsafe.Sizeof(a[0])))
	for len(a) > 0 || len(b) > 0 {
		if len(a) == 0 || len(b) > 0 && before(b[0].Slot, a[0].Slot) {
			a, b = b, a
		}
		d, start := a[0], len(data)
		data = append(data, d.Slot.Key...)
		if a = a[1:]; len(b) == 0 || before(d.Slot, b[0].Slot) {
			data = append(data, d.Cell...)
		} else if data, err = crdt.MergeCells(data, d.Cell, b[0].Cell); err != nil {
			return nil, err
		} else {
			b = b[1:]
		}
		d.Slot.Key, d.Cell = data[start:start+len(d.Slot.Key)], data[start+len(d.Slot.Key):]
		sum = append(sum, d)
	}
	return sum, nil
}
