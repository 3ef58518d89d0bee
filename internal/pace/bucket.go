package pace

import (
	"sync"
	"time"
)

// Bucket is a token bucket whose tokens are time: it earns a second in each second, and a caller turns what it uses into a cost by its
// own rate. It refuses no cost, however large, but goes into debt, so callers continue in the order in which they paid.
//
// It reads no clock and never sleeps. The zero Bucket is full. It is safe for concurrent use.
type Bucket struct {
	mu     sync.Mutex
	earned time.Time // when all that was paid is earned
}

// Pay is for work that is done. It returns how long after now its cost is earned. Of the time that was not used before now, the bucket
// has kept at most burst.
func (b *Bucket) Pay(now time.Time, cost, burst time.Duration) (wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if earliest := now.Add(-burst); b.earned.Before(earliest) {
		b.earned = earliest
	}
	b.earned = b.earned.Add(cost)
	return max(b.earned.Sub(now), 0)
}

// Reserve is Pay for work that is yet to begin. That waits only for the earlier costs, and the next work waits for this one.
func (b *Bucket) Reserve(now time.Time, cost, burst time.Duration) (wait time.Duration) {
	return max(b.Pay(now, cost, burst)-cost, 0)
}

// Debt returns how long after now all costs are earned.
func (b *Bucket) Debt(now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.earned.Sub(now), 0)
}

// CapDebt forgives the debt beyond a limit.
func (b *Bucket) CapDebt(now time.Time, limit time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if latest := now.Add(limit); b.earned.After(latest) {
		b.earned = latest
	}
}
