package crdt

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// joined splits a cell, and returns the sum of its pieces and the size of the largest.
func joined(cell []byte, size int) (sum []byte, largest int, err error) {
	var c *Cell
	failed := SplitCell(cell, size, func(piece []byte) bool {
		if largest = max(largest, len(piece)); c == nil {
			c, err = DecodeCell(piece)
		} else {
			err = c.MergeEncoded(piece)
		}
		return err == nil
	})
	if err = errors.Join(err, failed); err != nil {
		return nil, 0, err
	}
	return c.AppendTo(nil), largest, nil
}

func TestPiecesAddUpToTheirCell(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &Schema{Ops: append([]Op{OpDistinct}, allOps...), Spans: rapid.Bool().Draw(t, "spans")}
		cell := fold(s, genRecords(s.Ops).Draw(t, "records")).AppendTo(nil)
		if sum, _, err := joined(cell, rapid.IntRange(1, 200).Draw(t, "size")); err != nil || !bytes.Equal(sum, cell) {
			t.Fatalf("the pieces of %x add up to %x: %v", cell, sum, err)
		}
	})
}

func TestPiecesAreSmall(t *testing.T) {
	c := NewCell(&Schema{Ops: []Op{OpMin, OpDistinct, OpMax, OpDistinct, OpMin, OpMax}})
	for i := range 500 {
		c.Touch(0)
		for col := range c.Columns() {
			c.Add(col, Text(fmt.Sprint(i)+strings.Repeat("x", 600)), Order{})
		}
	}
	cell := c.AppendTo(nil)
	if sum, largest, err := joined(cell, 1000); err != nil || largest > 1000 || !bytes.Equal(sum, cell) {
		t.Errorf("a piece has %d bytes, and all add up to %d bytes of %d: %v", largest, len(sum), len(cell), err)
	}
	calls := 0
	if err := SplitCell(cell, 1000, func([]byte) bool { calls++; return false }); err != nil || calls != 1 {
		t.Errorf("%d calls though the first asked for no more: %v", calls, err)
	}
}

func FuzzSplitCell(f *testing.F) {
	for _, c := range benchCells() {
		f.Add(c.AppendTo(nil), uint8(20))
	}
	f.Fuzz(func(t *testing.T, cell []byte, size uint8) {
		sum, _, err := joined(cell, int(size))
		whole, wrong := DecodeCell(cell)
		if (err == nil) != (wrong == nil) || err == nil && !bytes.Equal(sum, whole.AppendTo(nil)) {
			t.Errorf("the pieces add up to %x: %v; decoding says %v", sum, err, wrong)
		}
	})
}
