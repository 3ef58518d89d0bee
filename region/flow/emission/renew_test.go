package emission

import (
	"context"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// Kafka forgets a cursor that nobody commits for a week.
func TestAnIdleJobWritesItsCursorAgain(t *testing.T) {
	m, s := newMachine(t), &sink{}
	e := New(Config{Replica: m, Sinks: s})
	e.renew = 10 * time.Millisecond
	stop := clock.Beside(t.Context(), func(ctx context.Context) { e.Run(ctx, nil) })
	defer stop()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	await(t, "the window is sent", func() bool { return len(s.taken()) > 0 })
	for range 3 {
		await(t, "a cursor is written", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			written := len(s.cursors) > 0
			s.cursors = nil
			return written
		})
	}
}
