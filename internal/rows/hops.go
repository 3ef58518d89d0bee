package rows

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// hops assembles hopping windows from slices. The slots arrive in time order, so the windows that a slice can still feed
// are those that end no more than a window's length before it. A slot is looked up and decoded once, however many windows
// it feeds.
type hops struct {
	*walk
	open   []int64 // ends of the windows that may get more slices, ascending
	byKey  map[string]*hopKey
	sorted []*hopKey // those of byKey, but for
	fresh  []*hopKey // those that came since the last window was shut
	spare  []*crdt.Cell

	// The last slot's time and class, and the ends of the wanted windows that it feeds.
	begun bool
	time  int64
	class uint16
	feeds []int64
}

// hopKey is what a key has in the open windows.
type hopKey struct {
	key   []byte
	cells []hopCell // by end
}

type hopCell struct {
	end  int64
	cell *crdt.Cell
}

func (b *hops) add(slot crdt.Slot, cell []byte) error {
	if !b.begun || slot.Time != b.time || slot.Class != b.class {
		if err := b.enter(slot.Time, slot.Class); err != nil {
			return err
		}
	}
	if len(b.feeds) == 0 {
		return nil
	}
	k := b.byKey[string(slot.Key)]
	if k == nil {
		k = &hopKey{key: bytes.Clone(slot.Key), cells: make([]hopCell, 0, len(b.feeds))}
		b.byKey[string(k.key)], b.fresh = k, append(b.fresh, k)
	}
	slice := b.emptyCell()
	if err := b.fold(slice, cell); err != nil {
		return err
	}
	i := 0
	for n, end := range b.feeds {
		for i < len(k.cells) && k.cells[i].end < end {
			i++
		}
		if i == len(k.cells) || k.cells[i].end != end {
			if n == len(b.feeds)-1 {
				k.cells = slices.Insert(k.cells, i, hopCell{end, slice})
				return nil
			}
			k.cells = slices.Insert(k.cells, i, hopCell{end, b.emptyCell()})
		}
		k.cells[i].cell.Merge(slice)
	}
	b.release(slice)
	return nil
}

// enter shuts the windows that slots of a time no longer feed, and opens those that they feed in a class.
func (b *hops) enter(time int64, class uint16) error {
	w := b.Window
	for least, _ := w.Windows(time, 0); len(b.open) > 0 && b.open[0] < least; {
		if err := b.shut(); err != nil {
			return err
		}
	}
	b.begun, b.time, b.class, b.feeds = true, time, class, b.feeds[:0]
	first, last := w.Windows(time, class)
	for end := first; end <= min(last, b.span.To); end = w.NextEnd(end) {
		if !b.wanted(end) {
			continue
		}
		b.feeds = append(b.feeds, end)
		if i, ok := slices.BinarySearch(b.open, end); !ok {
			b.open = slices.Insert(b.open, i, end)
		}
	}
	return nil
}

func (b *hops) emptyCell() *crdt.Cell {
	last := len(b.spare) - 1
	if last < 0 {
		return crdt.NewCell(b.schema)
	}
	c := b.spare[last]
	b.spare = b.spare[:last]
	return c
}

func (b *hops) release(c *crdt.Cell) {
	c.Reset()
	b.spare = append(b.spare, c)
}

// sort merges the fresh keys into the sorted ones, from the back.
func (b *hops) sort() {
	slices.SortFunc(b.fresh, func(x, y *hopKey) int { return bytes.Compare(x.key, y.key) })
	old := len(b.sorted)
	b.sorted = append(b.sorted, b.fresh...)
	for fresh := len(b.fresh); fresh > 0; {
		if to := old + fresh - 1; old > 0 && bytes.Compare(b.sorted[old-1].key, b.fresh[fresh-1].key) > 0 {
			old--
			b.sorted[to] = b.sorted[old]
		} else {
			fresh--
			b.sorted[to] = b.fresh[fresh]
		}
	}
	b.fresh = b.fresh[:0]
}

// shut makes the rows of the oldest open window, and drops the keys that are in no other.
func (b *hops) shut() error {
	end := b.open[0]
	b.open = b.open[1:]
	b.sort()
	start, left := b.Window.Start(end), b.sorted[:0]
	for _, k := range b.sorted {
		if first := k.cells[0]; first.end == end {
			if err := b.make(start, end, k.key, first.cell); err != nil {
				return err
			}
			b.release(first.cell)
			k.cells = slices.Delete(k.cells, 0, 1)
		}
		if len(k.cells) > 0 {
			left = append(left, k)
		} else {
			delete(b.byKey, string(k.key))
		}
	}
	b.sorted = left
	return nil
}

func (b *hops) close() error {
	for len(b.open) > 0 {
		if err := b.shut(); err != nil {
			return err
		}
	}
	return nil
}
