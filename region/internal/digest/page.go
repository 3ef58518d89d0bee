package digest

import (
	"bytes"
	"encoding/binary"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/mutant"
)

const (
	// PageCells and pageBytes bound a page: one is read in a few milliseconds, and is worth a round trip between regions.
	PageCells, pageBytes = 1 << 15, 1 << 20
	// slotBytes is what a cell counts as beside its key and its encoding, since reading costs by the cell too.
	slotBytes = 32
)

// Cursor walks over cells in slot order; keyspace.Iter is one.
type Cursor interface {
	SeekGE(crdt.Slot) bool
	Next() bool
	Slot() crdt.Slot
	Cell() []byte
	Err() error
}

// Page is the digest of the first cells of a Range. Encodings of cells are canonical, so equal cells have equal digests, however
// they were added up.
type Page struct {
	Sum   crdt.Hash // of slots and cells
	Cells int
	Bytes int64
	Last  crdt.Slot // of the last cell
	More  bool      // the range has further cells
	Value string    // of its cell, if only one was asked for
}

// Read returns the Page of at most limit cells. describe makes its Value.
func Read(c Cursor, r Range, limit int, describe func(cell []byte) string) (Page, error) {
	var p Page
	hash, head := xxh3.New(), []byte(nil)
	for ok := seek(c, r); ok && c.Slot().Time <= r.Through; ok = c.Next() {
		p.More = p.Cells >= limit || p.Bytes >= pageBytes
		if p.More {
			break
		}
		slot, cell := c.Slot(), c.Cell()
		head = binary.BigEndian.AppendUint16(binary.AppendVarint(head[:0], slot.Time), slot.Class)
		head = binary.AppendUvarint(binary.AppendUvarint(head, uint64(len(slot.Key))), uint64(len(cell)))
		if !mutant.On("digest-without-keys") {
			head = append(head, slot.Key...)
		}
		_, _ = hash.Write(head) // never fails
		_, _ = hash.Write(cell)
		p.Cells++
		p.Bytes += int64(slotBytes + len(slot.Key) + len(cell))
		p.Last = crdt.Slot{Time: slot.Time, Class: slot.Class, Key: append(p.Last.Key[:0], slot.Key...)}
		if limit == 1 {
			p.Value = describe(cell)
		}
	}
	p.Sum = hash.Sum128().Bytes()
	return p, c.Err()
}

// seek moves to the first cell of a range.
func seek(c Cursor, r Range) bool {
	switch {
	case r.Empty():
		return false
	case r.After == nil || r.After.Time <= r.Above:
		return c.SeekGE(crdt.Slot{Time: r.Above + 1})
	}
	return c.SeekGE(*r.After) && (!sameSlot(c.Slot(), *r.After) || c.Next())
}

func sameSlot(a, b crdt.Slot) bool {
	return a.Time == b.Time && a.Class == b.Class && bytes.Equal(a.Key, b.Key)
}
