package spill

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/rows"
)

// blockBytes is about the size of a block: what is read at once, and what a jump costs. A larger slot has a block to itself.
const blockBytes = 16 << 10

// writeBytes is about how much is written at once.
const writeBytes = 16 * blockBytes

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// file has slots in order, each once. Only this process reads it, so the list of its blocks stays in memory.
type file struct {
	*os.File
	blocks []block
	level  int // how often its slots were merged from files
}

// block is consecutive slots: of each the difference of its time to the one before, its class, key and cell.
type block struct {
	first    crdt.Slot
	offset   int64
	size     int
	checksum uint32
}

// write puts slots into an empty file.
func (f *file) write(ctx context.Context, from rows.Stream) error {
	var (
		out     []byte // not written yet
		start   int    // of the open block in out
		written int64
		time    int64
	)
	seal := func(least int) error {
		if start < len(out) {
			b := &f.blocks[len(f.blocks)-1]
			b.size, b.checksum = len(out)-start, crc32.Checksum(out[start:], castagnoli)
		}
		if start = len(out); start < least {
			return nil
		}
		if _, err := f.Write(out); err != nil {
			return diskError(err)
		}
		written, out, start = written+int64(len(out)), out[:0], 0
		return ctx.Err()
	}
	for from.Next() {
		slot, cell := from.Slot(), from.Cell()
		if len(out)-start+len(slot.Key)+len(cell) > blockBytes {
			if err := seal(writeBytes); err != nil {
				return err
			}
		}
		if start == len(out) {
			first := crdt.Slot{Time: slot.Time, Key: bytes.Clone(slot.Key), Class: slot.Class}
			f.blocks, time = append(f.blocks, block{first: first, offset: written + int64(start)}), slot.Time
		}
		out = binary.AppendUvarint(binary.AppendUvarint(out, uint64(slot.Time-time)), uint64(slot.Class))
		out, time = wire.AppendBytes(wire.AppendBytes(out, slot.Key), cell), slot.Time
	}
	if err := from.Err(); err != nil {
		return err
	}
	return seal(0)
}

// decodeBlock appends the slots of a block, whose first has that time. They share its bytes.
func decodeBlock(to []crdt.Delta, b []byte, time int64) ([]crdt.Delta, error) {
	r := wire.Reader{B: b}
	for len(r.B) > 0 && !r.Failed() {
		time += int64(r.Uvarint())
		class := uint16(r.UvarintTo(1<<16 - 1))
		to = append(to, crdt.Delta{Slot: crdt.Slot{Time: time, Class: class, Key: r.Bytes(len(b))}, Cell: r.Bytes(len(b))})
	}
	return to, r.Done()
}

// cursor is a rows.Cursor over a file. It reads a block only when more than its first slot is asked for. So of many cursors that stand
// at large cells, only the one whose turn it is has its cell in memory.
type cursor struct {
	file      *file
	block, at int          // the present slot is number at of that block
	slots     []crdt.Delta // of the block; empty until it is read
	bytes     []byte
	err       error
}

func (f *file) cursor() *cursor { return &cursor{file: f, block: -1} }

// enter moves to the first slot of a block, and reports whether there is one.
func (c *cursor) enter(block int) bool {
	if block != c.block {
		c.slots = c.slots[:0]
		if cap(c.bytes) > 2*blockBytes {
			c.slots, c.bytes = nil, nil
		}
	}
	c.block, c.at = block, 0
	return block < len(c.file.blocks) && c.err == nil
}

// load reads the present block, and reports whether it has.
func (c *cursor) load() bool {
	if len(c.slots) > 0 || c.err != nil {
		return c.err == nil
	}
	b := &c.file.blocks[c.block]
	c.bytes = slices.Grow(c.bytes[:0], b.size)[:b.size]
	_, err := c.file.ReadAt(c.bytes, b.offset)
	if err == nil && crc32.Checksum(c.bytes, castagnoli) != b.checksum {
		err = errors.New("corrupt temporary file: checksum mismatch in a block that was spilled to disk; check the disk, and run the job again")
	}
	if err == nil {
		c.slots, err = decodeBlock(c.slots, c.bytes, b.first.Time)
	}
	if err != nil {
		c.err = diskError(err)
	}
	return err == nil
}

// Next implements rows.Stream.
func (c *cursor) Next() bool {
	switch {
	case c.block < 0:
		return c.enter(0)
	case c.block == len(c.file.blocks) || !c.load():
		return false
	}
	c.at++
	return c.at < len(c.slots) || c.enter(c.block+1)
}

// SeekGE implements rows.Cursor.
func (c *cursor) SeekGE(to crdt.Slot) bool {
	blocks := c.file.blocks
	after := sort.Search(len(blocks), func(i int) bool { return crdt.CompareSlots(blocks[i].first, to) > 0 })
	if !c.enter(max(after-1, 0)) || !c.load() {
		return false
	}
	c.at = sort.Search(len(c.slots), func(i int) bool { return crdt.CompareSlots(c.slots[i].Slot, to) >= 0 })
	return c.at < len(c.slots) || c.enter(c.block+1)
}

// Slot implements rows.Stream.
func (c *cursor) Slot() crdt.Slot {
	if c.at == 0 {
		return c.file.blocks[c.block].first
	}
	return c.slots[c.at].Slot
}

// Cell implements rows.Stream. It is nil if the block can't be read, and Err says why.
func (c *cursor) Cell() []byte {
	if !c.load() {
		return nil
	}
	return c.slots[c.at].Cell
}

// Err implements rows.Stream.
func (c *cursor) Err() error { return c.err }
