package peer

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// A receiver refuses a chunk above its limit, however small the messages are that carry it.
func TestALargeCellIsSplitIntoChunksThatAddUpToIt(t *testing.T) {
	schema := &crdt.Schema{Ops: []crdt.Op{crdt.OpDistinct}}
	cell, sum := crdt.NewCell(schema), crdt.NewCell(schema)
	const memberBytes = 512
	for i := range 8 * ChunkBytes / memberBytes {
		cell.Touch(0)
		cell.Add(0, crdt.Text(fmt.Sprintf("%-*d", memberBytes, i)), crdt.Order{})
	}
	c := chunker{send: func(chunk *crdt.Advance) error {
		if size := len(chunk.AppendTo(nil)); size > 2*ChunkBytes || len(chunk.Deltas) != 1 {
			return fmt.Errorf("a chunk has %d bytes and %d cells", size, len(chunk.Deltas))
		}
		return sum.MergeEncoded(chunk.Deltas[0].Cell)
	}}
	whole := cell.AppendTo(nil)
	if !c.add(crdt.Slot{Time: 1000}, whole) || !c.flush() {
		t.Fatal(c.failed)
	}
	if !bytes.Equal(sum.AppendTo(nil), whole) {
		t.Error("the chunks add up to another cell")
	}
}
