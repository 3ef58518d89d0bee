package flush

import (
	"testing"

	"pgregory.net/rapid"
)

// Tasks take memory until they are told to stop, and some never give any back.
func TestMemoryHoldsItsLimitAndEveryTaskItsShare(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const poll = 100
		held := make([]int64, rapid.IntRange(1, 20).Draw(t, "tasks"))
		m := Memory{Limit: 100_000, Tasks: int64(len(held))}
		set := func(i int, bytes int64) {
			m.Used, m.Over = m.Used+bytes-held[i], m.Over+max(bytes-m.Share(), 0)-max(held[i]-m.Share(), 0)
			held[i] = bytes
		}
		for range 100 {
			i := rapid.IntRange(0, len(held)-1).Draw(t, "task")
			if rapid.IntRange(0, 3).Draw(t, "flushes") == 0 {
				set(i, 0)
			}
			for n := rapid.IntRange(1, 2000).Draw(t, "polls"); n > 0 && !m.Full(held[i]); n-- {
				set(i, held[i]+poll)
			}
			if m.Full(held[i]) && (held[i] < m.Share() || !m.Tight(held[i], 0)) {
				t.Fatalf("a task with %d bytes stops, or does not flush: %+v", held[i], m)
			}
			if m.Used > m.Limit+m.Tasks*poll {
				t.Fatalf("too much is used: %+v", m)
			}
		}
	})
}
