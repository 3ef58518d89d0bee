package emission

import (
	"runtime"
	"testing"
)

// One source is read to its end first, which takes the cursor past the other's backlog. Allocations stand for the work: most are for iterators.
func TestABacklogBelowTheCursorIsReleasedAsCheaplyAsWholeWindows(t *testing.T) {
	const records, step = 300, 100
	for name, c := range map[string]struct {
		join string
		side int // whose records stay alone
	}{
		"left":  {paired + right + "], join: {type: left", 0},
		"right": {paired + right + "], join: {type: full", 1},
		"full":  {paired + right + "], join: {type: full", 0},
		"anti":  {"select: {n: a.v}, sources: [" + left + ", " + right + "], join: {type: anti", 0},
	} {
		release := func(ahead bool) uint64 {
			b := newDeliveryBench(t, c.join+", between: [0s, 1s], every: 100ms}", onceSink)
			b.put("b", 2*records*step, 2, 0, 0)
			if ahead {
				b.settle()
			}
			for i := range records {
				b.put("a", int64(i)*step, c.side, i, 1)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			b.pass(2 * records * step)
			if sent := len(b.take()); sent != records {
				t.Fatalf("%s: the sink gets %d of %d rows", name, sent, records)
			}
			runtime.ReadMemStats(&after)
			return after.Mallocs - before.Mallocs
		}
		if behind, whole := release(true), release(false); behind > 3*whole {
			t.Errorf("%s: %d allocations, and %d for whole windows", name, behind, whole)
		}
	}
}
