package shard

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

// The store counts only the cells that it is lent, but keeps the whole command in memory.
func TestOnlyACommandThatItsCellsFillLendsThem(t *testing.T) {
	for _, c := range []struct {
		command, cells int
		want           bool
	}{
		{1 << 20, 900 << 10, true},
		{1 << 20, 100 << 10, false},
		{1000, 900, false},
	} {
		command := make([]byte, c.command)
		w := Writes{Adds: []Add{{Deltas: []crdt.Delta{{Cell: command[:c.cells]}}}}}
		if got := w.fill(command); got != c.want {
			t.Errorf("cells of %d bytes in a command of %d: %v", c.cells, c.command, got)
		}
	}
}
