package shard

import (
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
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

// A node of the previous release stores each mark by itself, and its replicas must reach the same chain.
func TestMarksAreHashedOneByOneInThePreviousFormat(t *testing.T) {
	var listed, single Writes
	for _, name := range []string{"b", "a", "ab"} {
		listed.Marks([]byte("prefix"), []byte{7}).Add([]byte("end"), []byte(name))
		single.Set([]byte("prefixend"+name), []byte{7})
	}
	got, want := xxh3.New(), xxh3.New()
	listed.hashInto(got, format.Previous)
	single.hashInto(want, format.Previous)
	if len(listed.Sets) != 1 || got.Sum128() != want.Sum128() {
		t.Errorf("%d lists of marks have the hash %x, and their sets %x", len(listed.Sets), got.Sum128(), want.Sum128())
	}
}
