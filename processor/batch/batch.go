package batch

import (
	"fmt"
	"math/bits"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/prefetch"
	"github.com/watershed-db/watershed/processor/record"
)

// Batch gathers what records contribute to one shard: a cell for each slot they touched. It is not safe for concurrent
// use.
//
// A slot is a few words in one array without pointers: its time, its head, its tally and its key. So a record needs two places in memory,
// one in the table and one there, and the garbage collector looks at neither.
type Batch struct {
	schema  *crdt.Schema
	Prefix  string   // begins the keys that Drain returns; it may be set while the batch is empty
	table   []uint64 // open addressing, a power of two: a slot's hash, and where its head is in words; 0 where free
	shift   uint8    // a hash's bits above these are its place in the table
	words   []uint64
	slots   int
	tallies *crdt.Tallies // nil if an aggregate has no tally
	keyAt   int           // words from a slot's head to its key
	cells   []wideCell
	bundles bundles
	bytes   int
	kept    int    // bytes of the cells that keep a record
	Spare   *Spare // its own at first; batches of one schema may be given the same
}

// A head has the slot's class in its lowest 16 bits, then the length of the key, and in its high half the number of its cell from 1: that is
// 0 while the tally holds it all.
const lengthShift, cellShift = 16, 32

// keepsRecord marks the head of a slot that keeps one record. Its encoded cell follows the key, and the rest of the head's high half is
// that cell's length. The table need not have such a slot: a repeat gets another one, and Drain merges them.
const keepsRecord = 1 << 63

// keepsBundle marks the head of a bundle. The rest of its high half is the number of the last member.
const keepsBundle = 1 << 62

// wideCell is the cell of a slot that no tally holds.
type wideCell struct {
	*crdt.Cell
	size int // when it was last measured
}

// Spare are empty cells of one schema, for the next content of any batch that shares them.
type Spare []*crdt.Cell

const (
	tableShare = 24 // a slot's part of the table, in bytes
	tableStart = 64
	keepSlots  = 1024 // memory for about so many slots is kept for the next content, however few this one had
	MaxSpare   = 1024 // so many cells are kept for the batches that share them
	// measureEach is how many records a cell takes between two measurements, but for its first ones.
	measureEach = 16
)

// New returns an empty batch of cells of that schema.
func New(s *crdt.Schema) *Batch {
	b := &Batch{schema: s, tallies: crdt.NewTallies(s), keyAt: 1, Spare: new(Spare)}
	if b.tallies != nil {
		b.keyAt += b.tallies.Width()
	}
	b.newTable(tableStart)
	return b
}

func (b *Batch) newTable(size int) {
	b.table, b.shift = make([]uint64, size), uint8(32-bits.TrailingZeros(uint(size)))
}

// Len returns the number of slots touched.
func (b *Batch) Len() int { return b.slots }

// Size returns about how many bytes of memory the batch takes.
func (b *Batch) Size() int { return b.bytes }

// AnyKey reports whether the key of any slot matches.
func (b *Batch) AnyKey(matches func(key []byte) bool) bool {
	for head := 1; head <= len(b.words); head = b.next(head) {
		if matches(b.key(head)) {
			return true
		}
	}
	return false
}

// Add counts a record in a slot. The contribution must have its hash: see SetHash.
func (b *Batch) Add(c *Contribution) {
	head := int(c.guess)
	if head == 0 || !b.holds(head, &c.Slot) {
		head = b.find(c.hash, &c.Slot)
		if b.tallies == nil && b.words[head]>>cellShift == 0 {
			b.newCell(head)
		}
	}
	taken := 0
	if b.words[head]>>cellShift == 0 {
		if taken = b.tallies.AddRecord(b.tally(head), c.At.Time, c.Column, c.Values); taken == len(c.Values) {
			return
		}
		b.widen(head)
	} else {
		b.wide(head).Touch(c.At.Time)
	}
	cell := b.wide(head)
	for k := taken; k < len(c.Values); k++ {
		cell.Add(c.Column+k, c.Values[k], c.At)
	}
	// Measuring costs as much as folding: a cell that holds much is measured now and then.
	if n := cell.Records; n < measureEach || n%measureEach == 0 {
		b.measure(cell)
	}
}

func (b *Batch) measure(c *wideCell) {
	size := c.Size()
	b.bytes += size - c.size
	c.size = size
}

// hashOf returns the hash of a slot, given that of its key. All keys of a shard have much the same high bits, so it mixes them anew.
func hashOf(key uint64, time int64, class uint16) uint32 {
	hi, lo := bits.Mul64(key^(uint64(time)+uint64(class)<<48), 0x9e3779b97f4a7c15)
	return uint32((hi ^ lo) >> 32)
}

func headOf(s *crdt.Slot) uint32 { return uint32(s.Class) | uint32(len(s.Key))<<lengthShift }

func wordsOf(bytes int) int { return (bytes + 7) >> 3 }

func (b *Batch) time(head int) int64     { return int64(b.words[head-1]) }
func (b *Batch) tally(head int) []uint64 { return b.words[head+1 : head+b.keyAt] }
func (b *Batch) wide(head int) *wideCell { return &b.cells[b.words[head]>>cellShift-1] }

// key returns a slot's key, which is valid until the batch changes.
func (b *Batch) key(head int) []byte {
	n := int(uint16(b.words[head] >> lengthShift))
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(b.words[head+b.keyAt:]))), n)
}

// slot returns a slot, whose key is valid until the batch changes.
func (b *Batch) slot(head int) crdt.Slot {
	return crdt.Slot{Time: b.time(head), Class: uint16(b.words[head]), Key: b.key(head)}
}

// next returns the head of the slot that was made after another one. The first is 1, and the one after the last is above len(b.words).
func (b *Batch) next(head int) int {
	return head + b.keyAt + wordsOf(int(uint16(b.words[head]>>lengthShift))+b.recordSize(head)) + 1
}

// recordSize returns the length of a slot's cell if it keeps a record, and else 0.
func (b *Batch) recordSize(head int) int {
	if b.words[head]&keepsRecord == 0 {
		return 0
	}
	return int(b.words[head] &^ keepsRecord >> cellShift)
}

// record returns the cell of a slot that keeps a record. It is valid until the batch changes.
func (b *Batch) record(head int) []byte {
	key := b.key(head)
	return unsafe.Slice(unsafe.SliceData(key), len(key)+b.recordSize(head))[len(key):]
}

// Keep adds a slot that keeps one record. It copies the key and the cell.
func (b *Batch) Keep(s crdt.Slot, cell []byte) { b.newKept(s, cell) }

// newKept is Keep, and returns the slot's head.
func (b *Batch) newKept(s crdt.Slot, cell []byte) int {
	head := b.newSlot(&s, len(cell))
	b.words[head] |= keepsRecord | uint64(len(cell))<<cellShift
	b.kept += copy(b.record(head), cell)
	return head
}

// keepDistinct is Keep for a record whose duplicates have the same cell. Those are the rule, so the table has the slot, and it counts them.
func (b *Batch) keepDistinct(s *crdt.Slot, cell []byte) {
	hash := hashOf(xxh3.Hash(s.Key), s.Time, s.Class)
	place := b.placeOf(hash, s)
	if head := int(uint32(b.table[place])); head != 0 && record.AddCopy(b.record(head), cell) {
		return
	}
	b.enter(place, hash, b.newKept(*s, cell))
}

// bundle adds a record of some time to the slot of a bundle.
func (b *Batch) bundle(s *crdt.Slot, time int64, member crdt.Value) {
	head := b.find(hashOf(xxh3.Hash(s.Key), s.Time, s.Class), s)
	last, size := b.bundles.add(b.lastMember(head), time, member)
	b.words[head] = keepsBundle | uint64(last)<<cellShift | uint64(headOf(s))
	b.bytes += size
}

func (b *Batch) lastMember(head int) uint32 { return uint32(b.words[head] &^ keepsBundle >> cellShift) }

// newSlot adds a slot with room for so many bytes after its key, which is copied. It returns the head.
func (b *Batch) newSlot(s *crdt.Slot, room int) int {
	head, size := len(b.words)+1, 1+b.keyAt+wordsOf(len(s.Key)+room)
	if len(b.words)+size > cap(b.words) {
		b.words = slices.Grow(b.words, max(len(b.words), min(16*size, 1024), size)) // twice as many: append takes smaller steps, and copies more
	}
	b.words = b.words[:len(b.words)+size] // Reset has left zeros there
	b.words[head-1], b.words[head] = uint64(s.Time), uint64(headOf(s))
	copy(b.key(head), s.Key)
	b.bytes += tableShare + 8*size
	b.slots++
	return head
}

// holds reports whether s is the slot with that head.
func (b *Batch) holds(head int, s *crdt.Slot) bool {
	return b.time(head) == s.Time && uint32(b.words[head]) == headOf(s) && string(b.key(head)) == string(s.Key)
}

// find returns the head of a slot of that hash, a new one if the batch has none. The slot's key is copied.
func (b *Batch) find(hash uint32, s *crdt.Slot) int {
	place := b.placeOf(hash, s)
	if t := b.table[place]; t != 0 {
		return int(uint32(t))
	}
	head := b.newSlot(s, 0)
	b.enter(place, hash, head)
	return head
}

// placeOf returns where the table has a slot of that hash, or else where it is free for it.
func (b *Batch) placeOf(hash uint32, s *crdt.Slot) int {
	mask, i := len(b.table)-1, int(hash>>b.shift)
	for ; b.table[i] != 0; i = (i + 1) & mask {
		if t := b.table[i]; uint32(t>>32) == hash && b.holds(int(uint32(t)), s) {
			break
		}
	}
	return i
}

func (b *Batch) enter(place int, hash uint32, head int) {
	b.table[place] = uint64(hash)<<32 | uint64(head)
	if 2*b.slots > len(b.table) {
		b.grow()
	}
}

// widen gives a slot a cell with what its tally holds.
func (b *Batch) widen(head int) {
	c := b.newCell(head)
	if err := c.MergeEncoded(b.tallies.AppendTo(nil, b.tally(head))); err != nil {
		panic(fmt.Sprintf("batch: a tally's encoding is no cell's: %v", err))
	}
	b.measure(c)
}

// newCell gives a slot an empty cell, one of an earlier content where there is one.
func (b *Batch) newCell(head int) *wideCell {
	var c *crdt.Cell
	if last := len(*b.Spare) - 1; last < 0 {
		c = crdt.NewCell(b.schema)
	} else {
		c, *b.Spare = (*b.Spare)[last], (*b.Spare)[:last]
	}
	b.cells = append(b.cells, wideCell{Cell: c})
	b.words[head] |= uint64(len(b.cells)) << cellShift
	b.bytes += int(unsafe.Sizeof(wideCell{}))
	return b.wide(head)
}

func (b *Batch) grow() {
	old := b.table
	b.newTable(2 * len(old))
	mask := len(b.table) - 1
	for _, t := range old {
		if t == 0 {
			continue
		}
		i := int(t >> 32 >> b.shift)
		for b.table[i] != 0 {
			i = (i + 1) & mask
		}
		b.table[i] = t
	}
}

// Drain returns the batch's content in slot order and empties the batch.
func (b *Batch) Drain() []crdt.Delta {
	order, keyBytes := b.inOrder()
	deltas := make([]crdt.Delta, len(order))
	keys := make([]byte, 0, keyBytes+len(order)*len(b.Prefix))
	free := make([]byte, 0, max(20*len(order)+8*b.keyAt, b.kept)) // the rest of a block of cells
	for i, at := range order {
		if i+ahead < len(order) {
			prefetch.Bytes(unsafe.Pointer(&b.words[order[i+ahead].head-1]), 8*(b.keyAt+3))
		}
		d, start := &deltas[i], len(keys)
		keys = append(append(keys, b.Prefix...), b.key(at.head)...)
		d.Slot.Time, d.Slot.Class, d.Slot.Key = b.time(at.head), uint16(b.words[at.head]), keys[start:len(keys):len(keys)]
		if size := b.cellSize(at.head); size > cap(free) {
			free = make([]byte, 0, max(size, min(b.bytes, cellBlock)))
		}
		cell := b.appendCell(free, at.head)
		d.Cell = slices.Clip(cell)
		free = cell[len(cell):]
	}
	if b.kept > 0 {
		deltas = mergeRepeats(deltas)
	}
	b.Reset()
	return deltas
}

// cellBlock is the size of the further blocks that Drain writes cells to. One buffer would be copied each time that it grows.
const cellBlock = 64 << 10

// cellSize returns the bytes that a slot's encoded cell is unlikely to exceed.
func (b *Batch) cellSize(head int) int {
	switch {
	case b.words[head]>>cellShift == 0:
		return 8 * b.keyAt
	case b.words[head]&keepsRecord != 0:
		return b.recordSize(head)
	case b.words[head]&keepsBundle != 0:
		return b.bundles.cellSize(b.lastMember(head))
	}
	return b.wide(head).size
}

// appendCell appends a slot's encoded cell.
func (b *Batch) appendCell(dst []byte, head int) []byte {
	switch {
	case b.words[head]>>cellShift == 0:
		return b.tallies.AppendTo(dst, b.tally(head))
	case b.words[head]&keepsRecord != 0:
		return append(dst, b.record(head)...)
	case b.words[head]&keepsBundle != 0:
		return b.bundles.appendCell(dst, b.schema, b.lastMember(head))
	}
	return b.wide(head).AppendTo(dst)
}

// mergeRepeats makes one delta of those that have the same slot. They are in slot order.
func mergeRepeats(deltas []crdt.Delta) []crdt.Delta {
	last := 0
	for _, d := range deltas[1:] {
		if crdt.CompareSlots(d.Slot, deltas[last].Slot) != 0 {
			last++
			deltas[last] = d
			continue
		}
		merged, err := crdt.MergeCells(nil, deltas[last].Cell, d.Cell)
		if err != nil {
			panic(fmt.Sprintf("batch: a record's encoding is no cell's: %v", err))
		}
		deltas[last].Cell = merged
	}
	return deltas[:last+1]
}

// Reset empties the batch. What Drain returned before stays valid.
func (b *Batch) Reset() {
	if b.slots == 0 {
		return
	}
	for _, c := range b.cells[:min(len(b.cells), MaxSpare-len(*b.Spare))] {
		c.Reset() // here: what they hold may be large, and is not counted from here on
		*b.Spare = append(*b.Spare, c.Cell)
	}
	if cap(b.words) > max(4*len(b.words), keepSlots*(b.keyAt+4)) {
		b.words, b.cells = nil, nil
		b.newTable(tableStart)
	}
	b.bundles.reset()
	clear(b.words)
	clear(b.cells)
	clear(b.table)
	b.words, b.cells, b.slots, b.bytes, b.kept = b.words[:0], b.cells[:0], 0, 0, 0
}
