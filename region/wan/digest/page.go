package digest

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// PageCells and pageBytes bound a page: one is read in a few milliseconds, and is worth a round trip between regions.
	PageCells, pageBytes = 1 << 15, 1 << 20
	// slotBytes is what a cell counts as beside its key and its encoding, since reading costs by the cell too.
	slotBytes = 32
	// partedMembers is the number of members from which on a cell's sets are digested in parts. All copies agree on that number,
	// however their stores keep the cell. Each member takes leastMemberBytes or more.
	partedMembers, leastMemberBytes = 1 << 12, 3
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

// Read returns the Page of at most limit cells. describe makes its Value. With inParts no large set is put together for the Sum, which is then
// another one.
func Read(c Cursor, r Range, limit int, inParts bool, describe func(cell []byte) string) (Page, error) {
	var p Page
	hash, head := xxh3.New(), []byte(nil)
	for ok := seek(c, r); ok && c.Slot().Time <= r.Through; ok = c.Next() {
		p.More = p.Cells >= limit || p.Bytes >= pageBytes
		if p.More {
			break
		}
		slot := c.Slot()
		cell, size, err := cellOf(c, inParts)
		if err != nil {
			return p, err
		}
		head = binary.BigEndian.AppendUint16(binary.AppendVarint(head[:0], slot.Time), slot.Class)
		head = binary.AppendUvarint(binary.AppendUvarint(head, uint64(len(slot.Key))), uint64(len(cell)))
		head = append(head, slot.Key...)
		_, _ = hash.Write(head) // never fails
		_, _ = hash.Write(cell)
		p.Cells++
		p.Bytes += int64(slotBytes + len(slot.Key) + size)
		p.Last = crdt.Slot{Time: slot.Time, Class: slot.Class, Key: append(p.Last.Key[:0], slot.Key...)}
		if limit == 1 {
			p.Value = describe(c.Cell())
		}
	}
	p.Sum = hash.Sum128().Bytes()
	return p, c.Err()
}

// cellOf returns what stands for the current cell in a digest, and how many bytes that cell has. With inParts, a hash of the parts takes
// the place of large sets.
func cellOf(c Cursor, inParts bool) (_ []byte, size int, err error) {
	whole := func() ([]byte, int, error) {
		cell := c.Cell()
		return cell, len(cell), nil
	}
	if !inParts {
		return whole()
	}
	var more []crdt.Parts
	cell, parts := rows.CellInParts(c)
	switch {
	case parts != nil:
		more = append(more, parts)
	case len(cell) < leastMemberBytes*partedMembers:
		return whole()
	}
	hash, members, encoded := xxh3.New(), int64(0), []byte(nil)
	rest, err := crdt.SumParts(cell, more, func(_ int, sum *crdt.Cell) error {
		for i := range sum.Columns() {
			if sum.Op(i) == crdt.OpDistinct {
				members += sum.Result(i).Int()
			}
		}
		encoded = sum.AppendTo(encoded[:0])
		size += len(encoded)
		_, err := hash.Write(encoded)
		return err
	})
	switch {
	case errors.Is(err, crdt.ErrEncoding): // damage is a difference, and no failure of the audit
		return cell, len(cell), nil
	case err == nil && members < partedMembers:
		return whole()
	}
	sum := hash.Sum128().Bytes()
	return append(sum[:], rest...), size + len(rest), err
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
