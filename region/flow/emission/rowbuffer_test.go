package emission

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestTheRowsOfAllOutletsShareTheNodesMemory(t *testing.T) {
	memory := limit.New("batch_bytes", "bytes", 1<<20, 0)
	wide := rows.Row{Values: []crdt.Value{crdt.Text(strings.Repeat("x", 10_000))}}
	first, second := newRowBuffer(memory), newRowBuffer(memory)
	for _, g := range []*rowBuffer{first, second} {
		for !g.full() {
			g.keep(wide)
		}
	}
	if a, b := len(first.rows), len(second.rows); a < 100 || a > 115 || b == 0 || b > 10 {
		t.Errorf("in 1 MiB they gather %d and %d rows of 10 kB", a, b)
	}
	first.free()
	if second.free(); memory.Used() != 0 {
		t.Errorf("%d bytes are left", memory.Used())
	}
}

func TestACalendarForgetsItsLaterRowsWhenTheNodesMemoryIsTaken(t *testing.T) {
	memory := limit.New("totals_bytes", "bytes", 1<<20, 0)
	c := calendar{memory: budget.In(memory)}
	c.reset()
	const count, first = 50_000, 1 << 40
	for i := range int64(count) {
		c.add(&rows.Row{Due: first + i, Key: []byte("key")}, outbox.Release{})
	}
	if c.bytes > 1<<20+bufferStep || int64(len(c.waiting)) != c.limit-first+1 {
		t.Errorf("it has %d rows in %d bytes, and claims all up to row %d", len(c.waiting), c.bytes, c.limit-first)
	}
	if c.reset(); memory.Used() != 0 {
		t.Errorf("%d bytes are left", memory.Used())
	}
}
