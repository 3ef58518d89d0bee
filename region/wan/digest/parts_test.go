package digest

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// setOf returns a cell with the members in [from, to), but no records.
func setOf(from, to int) []byte {
	c := crdt.NewCell(&crdt.Schema{Ops: []crdt.Op{crdt.OpDistinct}})
	for i := from; i < to; i++ {
		c.Add(0, crdt.Int(int64(i)), crdt.Order{})
	}
	return c.AppendTo(nil)
}

// partedCursor is one slot, which has more members in parts.
type partedCursor struct {
	cursor
	parts  [][]byte
	joined bool
}

func (c *partedCursor) CellInParts() ([]byte, crdt.Parts) {
	return c.cursor.Cell(), func(part int) ([]byte, error) { return c.parts[part], nil }
}

func (c *partedCursor) Cell() []byte {
	c.joined = true
	cell, _ := crdt.JoinParts(c.CellInParts())
	return cell
}

func TestADigestDoesNotShowWhereMembersAreKept(t *testing.T) {
	sum := func(c Cursor, inParts bool) crdt.Hash {
		p, err := Read(c, Range{Above: crdt.MinTime, Through: crdt.MaxTime}, 2, inParts, nil)
		if err != nil || p.Cells != 1 {
			t.Fatalf("%d cells: %v", p.Cells, err)
		}
		return p.Sum
	}
	for _, n := range []int{100, partedMembers - 1, partedMembers, 3 * partedMembers} {
		for _, inParts := range []bool{false, true} {
			parted := &partedCursor{cursor: cursor{cells: cells{{Cell: setOf(0, 50)}}}}
			_, parted.parts, _ = crdt.PartCell(setOf(20, n))
			got := sum(parted, inParts)
			if got != sum(&cursor{cells: cells{{Cell: setOf(0, n)}}}, inParts) || got == sum(&cursor{cells: cells{{Cell: setOf(1, n+1)}}}, inParts) {
				t.Errorf("%d members, in parts: %v: the digest is not that of the set", n, inParts)
			}
			if parted.joined == (inParts && n >= partedMembers) {
				t.Errorf("%d members, in parts: %v: it was put together: %v", n, inParts, parted.joined)
			}
		}
	}
}
