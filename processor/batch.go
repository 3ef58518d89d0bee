package processor

import (
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace/mutant"
)

// Batch gathers what records contribute to one shard: a cell for each slot they touched. It is not safe for concurrent
// use.
type Batch struct {
	schema  *crdt.Schema
	table   []uint64 // open addressing, a power of two: the hash's high half and index+1 into slots; 0 where free
	slots   []slotCell
	short   *crdt.Tallies // nil where cells can't be kept in short
	tallies []uint64      // one for each of slots
	keys    []byte        // current block of the entries' keys, and of those that were drained: no byte is written twice
	bytes   int
	spare   *spare
	waiting []contribution // of records that are not added yet
	seen    uint64         // of memory that was looked at ahead: of no use but that the compiler leaves the look in
}

// contribution is what one record adds.
type contribution struct {
	hash   uint64 // of the slot
	slot   crdt.Slot
	at     crdt.Order
	column int // the first of values
	values []crdt.Value
}

// spare are empty cells of one schema, for the next content of any batch that shares them.
type spare []*crdt.Cell

type slotCell struct {
	hash uint64
	slot crdt.Slot
	cell *crdt.Cell // nil while the slot's tally holds it all
	size int        // of the cell when it was last measured
}

const (
	slotCellSize = 80       // of a slotCell and its part of the table, in bytes
	keyStart     = 512      // keys are copied into blocks, the first one of this size,
	keyBlock     = 64 << 10 // each of twice the last one's up to this one
	tableStart   = 64
	keepSlots    = 1024 // so many slots are kept for the next content, however few this one had
	keepCells    = 1024 // so many cells are kept for the batches that share them
	// touchAhead is how many records' memory is looked at before they are added.
	touchAhead = 64
	// measureEach is how many records a cell takes between two measurements, but for its first ones.
	measureEach = 16
)

// NewBatch returns an empty batch of cells of that schema.
func NewBatch(s *crdt.Schema) *Batch {
	return &Batch{schema: s, table: make([]uint64, tableStart), short: crdt.NewTallies(s), spare: new(spare)}
}

// Len returns the number of slots touched.
func (b *Batch) Len() int { return len(b.slots) }

// Size returns about how many bytes of memory the batch takes.
func (b *Batch) Size() int { return b.bytes }

// Fold adds the record that o counted last.
func (b *Batch) Fold(o *Operator) {
	c := o.contribution()
	b.add(&c)
}

// FoldLater notes the record that o counted last. Drain adds it, or FoldWaiting, until which what o was given must not change.
func (b *Batch) FoldLater(o *Operator) { b.waiting = append(b.waiting, o.contribution()) }

// FoldWaiting adds the records that FoldLater noted.
func (b *Batch) FoldWaiting() {
	for i := 0; i < len(b.waiting); i += touchAhead {
		block := b.waiting[i:min(i+touchAhead, len(b.waiting))]
		b.touch(block)
		for i := range block {
			b.add(&block[i])
		}
	}
	b.waiting = b.waiting[:0]
}

// touch looks at the memory that contributions will need, for all of them before any is added: so the processor waits for all of it at once, and not
// for each piece in turn. Nothing comes of it but time.
func (b *Batch) touch(all []contribution) {
	var found [touchAhead]uint32
	n, mask := 0, uint64(len(b.table)-1)
	for i := range all {
		h := all[i].hash
		at := h & mask
		for b.table[at] != 0 && b.table[at]>>32 != h>>32 {
			at = (at + 1) & mask
		}
		if t := uint32(b.table[at]); t != 0 {
			found[n] = t - 1
			n++
		}
	}
	seen := b.seen
	for _, i := range found[:n] {
		e := &b.slots[i]
		if len(e.slot.Key) > 0 {
			seen += uint64(e.slot.Key[0])
		}
		if e.cell != nil {
			seen += e.cell.Records
		} else {
			seen += b.tally(int(i))[0]
		}
	}
	b.seen = seen
}

// add counts a record in a slot.
func (b *Batch) add(c *contribution) {
	i := b.find(c.hash, c.slot)
	e, at, col, values := &b.slots[i], c.at, c.column, c.values
	if e.cell == nil {
		w := b.tally(i)
		b.short.Touch(w, at.Time)
		for len(values) > 0 && b.short.Add(w, col, values[0]) {
			values, col = values[1:], col+1
		}
		if len(values) == 0 {
			return
		}
		b.widen(i)
	} else {
		e.cell.Touch(at.Time)
	}
	for k, v := range values {
		e.cell.Add(col+k, v, at)
	}
	// Measuring costs as much as folding: a cell that holds much is measured now and then.
	if n := e.cell.Records; n < measureEach || n%measureEach == 0 {
		b.measure(e)
	}
}

func (b *Batch) measure(e *slotCell) {
	size := e.cell.Size()
	b.bytes += size - e.size
	e.size = size
}

func hashOf(s crdt.Slot) uint64 {
	return xxh3.HashSeed(s.Key, uint64(s.Time)*0x9e3779b97f4a7c15+uint64(s.Class))
}

// find returns the number of a slot of that hash, a new one if the batch has none. The slot's key is copied.
func (b *Batch) find(h uint64, s crdt.Slot) int {
	mask := uint64(len(b.table) - 1)
	i := h & mask
	for ; b.table[i] != 0; i = (i + 1) & mask {
		if t := b.table[i]; t>>32 == h>>32 {
			at := int(uint32(t) - 1)
			e := &b.slots[at]
			if e.slot.Time == s.Time && e.slot.Class == s.Class && string(e.slot.Key) == string(s.Key) {
				return at
			}
		}
	}
	s.Key = b.keep(s.Key)
	if len(b.slots) == cap(b.slots) {
		b.slots = slices.Grow(b.slots, max(len(b.slots), 16)) // twice as many: append takes smaller steps, and copies more
	}
	b.slots = append(b.slots, slotCell{hash: h, slot: s})
	b.table[i] = h>>32<<32 | uint64(len(b.slots))
	b.bytes += slotCellSize + len(s.Key)
	if len(b.slots)*4 > len(b.table)*3 {
		b.grow()
	}
	at := len(b.slots) - 1
	if b.short == nil {
		b.slots[at].cell = b.cell()
		b.measure(&b.slots[at])
	} else {
		n := b.short.Width()
		if len(b.tallies)+n > cap(b.tallies) {
			b.tallies = slices.Grow(b.tallies, max(len(b.tallies), 16*n))
		}
		b.tallies = b.tallies[:len(b.tallies)+n]
		b.bytes += 8 * n
	}
	return at
}

// tally returns the tally of slot i.
func (b *Batch) tally(i int) []uint64 {
	n := b.short.Width()
	return b.tallies[i*n : (i+1)*n]
}

// widen gives slot i a cell with what its tally holds.
func (b *Batch) widen(i int) {
	e := &b.slots[i]
	e.cell = b.cell()
	if err := e.cell.MergeEncoded(b.short.AppendTo(nil, b.tally(i))); err != nil {
		panic(fmt.Sprintf("processor: a tally's encoding is no cell's: %v", err))
	}
	b.measure(e)
}

// appendCell appends the encoding of what slot i holds.
func (b *Batch) appendCell(to []byte, i int) []byte {
	if c := b.slots[i].cell; c != nil {
		return c.AppendTo(to)
	}
	return b.short.AppendTo(to, b.tally(i))
}

// cell returns an empty cell, one of an earlier content where there is one.
func (b *Batch) cell() *crdt.Cell {
	last := len(*b.spare) - 1
	if last < 0 {
		return crdt.NewCell(b.schema)
	}
	c := (*b.spare)[last]
	*b.spare = (*b.spare)[:last]
	return c
}

// keep copies a key into the current block.
func (b *Batch) keep(key []byte) []byte {
	if len(b.keys)+len(key) > cap(b.keys) {
		b.keys = make([]byte, 0, max(min(max(2*cap(b.keys), keyStart), keyBlock), len(key)))
	}
	start := len(b.keys)
	b.keys = append(b.keys, key...)
	return b.keys[start:len(b.keys):len(b.keys)]
}

func (b *Batch) grow() {
	b.table = make([]uint64, 2*len(b.table))
	mask := uint64(len(b.table) - 1)
	for k := range b.slots {
		i := b.slots[k].hash & mask
		for b.table[i] != 0 {
			i = (i + 1) & mask
		}
		b.table[i] = b.slots[k].hash>>32<<32 | uint64(k+1)
	}
}

// Drain returns the batch's content in slot order and empties the batch.
func (b *Batch) Drain() []crdt.Delta {
	b.FoldWaiting()
	order := inOrder(b.slots)
	deltas := make([]crdt.Delta, len(order))
	ends := make([]int, len(order))
	cells := make([]byte, 0, 24*len(order))
	for i, at := range order {
		cells = b.appendCell(cells, int(at.index))
		ends[i] = len(cells)
	}
	start := 0
	for i, end := range ends {
		deltas[i] = crdt.Delta{Slot: b.slots[order[i].index].slot, Cell: cells[start:end:end]}
		start = end
	}
	b.Reset()
	return deltas
}

// Reset empties the batch. What Drain returned before stays valid.
func (b *Batch) Reset() {
	b.waiting = b.waiting[:0]
	if len(b.slots) == 0 {
		return
	}
	for i := 0; i < len(b.slots) && len(*b.spare) < keepCells; i++ {
		c := b.slots[i].cell
		if c == nil {
			continue
		}
		if !mutant.On("cells-used-as-they-are") {
			c.Reset() // here: what they hold may be large, and is not counted from here on
		}
		*b.spare = append(*b.spare, c)
	}
	if cap(b.slots) > max(4*len(b.slots), keepSlots) {
		b.slots, b.tallies, b.keys, b.table = nil, nil, nil, make([]uint64, tableStart)
	}
	clear(b.slots)
	clear(b.tallies)
	clear(b.table)
	b.slots, b.tallies, b.bytes = b.slots[:0], b.tallies[:0], 0
}
