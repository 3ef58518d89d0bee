package rows

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// hops assembles hopping windows from slices. The slots arrive in time order, so a window is whole when the first slot comes that lies
// beyond it. A slot is decoded once, and a row takes a few merges, however many slices it has.
type hops struct {
	*walk
	next   int64 // the end of the next window to make
	byKey  map[string]*hopKey
	sorted []*hopKey // those of byKey, but for
	fresh  []*hopKey // those that came since the last window was made
	bytes  int       // about what the keys take
	spare  []*crdt.Cell
	sum    *crdt.Cell // of the present row

	// The last slot's time and class, and the ends of the first and the last wanted window that it feeds.
	begun       bool
	time        int64
	class       uint16
	first, last int64
}

// hopKey is the queue of a key's slices. Not every aggregate can be subtracted, so the queue is two stacks. The slices of the front leave
// first, and hold the sum of the front from themselves on. Those behind it have one sum, which only grows.
type hopKey struct {
	key    []byte
	slices []hopSlice // by last
	front  int        // how many of them
	back   *crdt.Cell // the sum of the others that are in the window which ends at made; nil for none
	made   int64
	waits  int // the first slice that is neither in the front nor in back
}

// hopSlice is the sum of a key's neighbouring slots that feed the same wanted windows.
type hopSlice struct {
	first, last int64 // their ends
	cell        *crdt.Cell
	bytes       int
	summed      bool // cell has the rest of the front too
}

// keyBytes and sliceBytes are about what a key and a slice take beside their bytes and cells.
const keyBytes, sliceBytes = 160, 64

func newHops(k *walk) *hops {
	return &hops{walk: k, byKey: map[string]*hopKey{}, sum: crdt.NewCell(k.schema)}
}

func (b *hops) add(slot crdt.Slot, cell []byte) error {
	if !b.begun || slot.Time != b.time || slot.Class != b.class {
		if err := b.enter(slot.Time, slot.Class); err != nil {
			return err
		}
	}
	if b.first > b.last {
		return nil
	}
	k := b.byKey[string(slot.Key)]
	if k == nil {
		k = &hopKey{key: bytes.Clone(slot.Key), made: crdt.MinTime}
		b.byKey[string(k.key)], b.fresh, b.bytes = k, append(b.fresh, k), b.bytes+keyBytes+2*len(k.key)
	}
	if n := len(k.slices); n == 0 || k.slices[n-1].first != b.first || k.slices[n-1].last != b.last {
		k.slices = append(k.slices, hopSlice{first: b.first, last: b.last, cell: b.emptyCell()})
	}
	s := &k.slices[len(k.slices)-1]
	err := b.fold(s.cell, cell)
	size := sliceBytes + s.cell.Size()
	b.bytes, s.bytes = b.bytes+size-s.bytes, size
	return err
}

// enter makes the windows that slots of a time no longer feed, and finds those that they feed in a class.
func (b *hops) enter(time int64, class uint16) error {
	w := b.Window
	least := b.firstWanted(time, 0)
	if err := b.makeBefore(least); err != nil {
		return err
	}
	b.begun, b.time, b.class, b.next = true, time, class, least
	b.first, b.last = b.firstWanted(time, class), time
	if time > b.span.To {
		b.last = w.LastEnd(b.span.To)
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

// makeBefore makes the rows of the windows that end before a time, and drops the keys that are in no others.
func (b *hops) makeBefore(time int64) error {
	for ; len(b.byKey) > 0 && b.next < time; b.next = b.Window.NextEnd(b.next) {
		b.sort()
		start, left := b.Window.Start(b.next), b.sorted[:0]
		for _, k := range b.sorted {
			if cell := b.cellOf(k); cell != nil {
				if err := b.make(start, b.next, k.key, cell); err != nil {
					return err
				}
			}
			if b.leave(k); len(k.slices) > 0 {
				left = append(left, k)
			} else {
				delete(b.byKey, string(k.key))
				b.bytes -= keyBytes + 2*len(k.key)
			}
		}
		b.sorted = left
	}
	return nil
}

// cellOf returns the sum of a key's slices in the next window, or nil if it has none.
func (b *hops) cellOf(k *hopKey) *crdt.Cell {
	if k.front == 0 && k.slices[0].first <= b.next {
		b.turn(k)
	}
	for i := k.waits; i < len(k.slices); i++ {
		s := &k.slices[i]
		if s.first > b.next {
			continue
		}
		if s.first > k.made {
			if k.back == nil {
				k.back = b.emptyCell()
			}
			k.back.Merge(s.cell)
		}
		if i == k.waits {
			k.waits++
		}
	}
	k.made = b.next
	switch {
	case k.front == 0 && k.back == nil:
		return nil
	case k.back == nil && k.slices[0].summed:
		return k.slices[0].cell
	}
	b.sum.Reset()
	if k.back != nil {
		b.sum.Merge(k.back)
	}
	for _, s := range k.slices[:k.front] {
		if b.sum.Merge(s.cell); s.summed {
			break
		}
	}
	return b.sum
}

// turn makes a new front of the slices before the first one that is not in the next window.
//
// Sums of sets grow, and one in each slice would take a window's size times its slices. So a slice gets its sum only when the slices since
// the last sum take half as much as that. A row then merges no more than its own size.
func (b *hops) turn(k *hopKey) {
	for k.front < len(k.slices) && k.slices[k.front].first <= b.next {
		k.front++
	}
	b.emptyBack(k)
	last, since := k.front-1, 0
	k.slices[last].summed = true
	for i := last - 1; i >= 0; i-- {
		s := &k.slices[i]
		if since += s.bytes; 2*since < k.slices[last].cell.Size() {
			continue
		}
		for _, later := range k.slices[i+1 : last+1] {
			s.cell.Merge(later.cell)
		}
		s.summed, last, since = true, i, 0
	}
}

func (b *hops) emptyBack(k *hopKey) {
	if k.back != nil {
		b.release(k.back)
	}
	k.back, k.made, k.waits = nil, crdt.MinTime, k.front
}

// leave drops the slices of a key whose last window is the next.
func (b *hops) leave(k *hopKey) {
	n := 0
	for ; n < len(k.slices) && k.slices[n].last <= b.next; n++ {
		b.release(k.slices[n].cell)
		b.bytes, k.slices[n].cell = b.bytes-k.slices[n].bytes, nil
	}
	k.slices, k.front, k.waits = k.slices[n:], k.front-n, k.waits-n
	if k.front < 0 { // back has some of them
		k.front = 0
		b.emptyBack(k)
	}
}

func (b *hops) close() error { return b.makeBefore(crdt.MaxTime) }

func (b *hops) held() int { return b.bytes }

func (b *hops) middleKey() []byte {
	if b.sort(); len(b.sorted) < 2 {
		return nil
	}
	return b.sorted[len(b.sorted)/2].key
}
