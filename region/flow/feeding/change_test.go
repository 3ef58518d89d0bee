package feeding

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
)

func TestTheUpdateOfALargeRowFitsInOneCommand(t *testing.T) {
	const maxCommand = 16 << 20
	slot := crdt.Slot{Time: 1, Key: keyspace.AppendPart(crdt.Text("k").AppendKey(nil), 0, 0)}
	version := func(size int) []crdt.Delta {
		c := record.Cell{Copies: 1, Values: crdt.AppendValues(nil, crdt.Text(strings.Repeat("x", size))), Source: crdt.AppendSource(nil, crdt.Source{Region: "a", Topic: "t"})}
		return []crdt.Delta{{Slot: slot, Cell: c.AppendTo(nil, record.Schema(false))}}
	}
	for _, size := range []int{7 << 20, 10 << 20} {
		for _, records := range []bool{true, false} {
			chunks, err := change{subtract: version(10 << 20), deltas: version(size)}.chunks(usualLimits.chunk, records)
			if err != nil || (records && (len(chunks) != 1 || !covers(chunks[0].replace, slot))) {
				t.Fatalf("a record of %d bytes is not replaced at once, but in %d chunks: %v", size, len(chunks), err)
			}
			for i, c := range chunks {
				if c.size() > maxCommand || c.torn != (i < len(chunks)-1) {
					t.Errorf("chunk %d of %d has %d bytes, and torn is %t", i+1, len(chunks), c.size(), c.torn)
				}
			}
		}
	}
}
