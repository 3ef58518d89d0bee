package owner

import (
	"sync"
	"time"
)

// Clock measures leases. It is safe for concurrent use.
type Clock interface {
	// Now returns the time since some instant. It never goes back, and counts on while the machine sleeps.
	Now() time.Duration
	// Trusted reports whether the clock has kept time lately, as far as can be told.
	Trusted() bool
}

const (
	// compareOver is the time over which two clocks are compared.
	compareOver = time.Second
	// minDistrust is the least time for which a clock is distrusted after it disagreed with the wall clock. It spans the next
	// comparison, so a clock that keeps drifting is never trusted in between.
	minDistrust = 2 * compareOver
)

// NewClock returns the machine's clock. It is distrusted for a while when it and the wall clock have drifted apart by more
// than bound within a second or so: after a machine was stopped and moved, or when someone sets the time.
//
// The distrust lasts for at least one lease. So a lease from before the fault has expired by then, even if its holder was
// blocked and never saw the distrust.
func NewClock(bound, lease time.Duration) Clock {
	now, wall, _ := readBoth()
	return &systemClock{judge: driftCheck{bound: bound, lease: lease}, shift: (time.Duration(wall) - now) % time.Second}
}

type systemClock struct {
	// shift makes its seconds begin with the wall clock's, so that ticks share a wake-up with the node's other timers.
	shift time.Duration

	mu    sync.Mutex
	judge driftCheck
}

// Now implements Clock.
func (c *systemClock) Now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := sinceBoot()
	if !c.judge.begun || now-c.judge.at >= compareOver { // so that Trusted compares over no longer than that
		c.judge.trusted(readBoth())
	}
	return now + c.shift
}

// readBoth reads both clocks, and returns how far apart the readings may be: the process may be held up between them.
func readBoth() (now time.Duration, wall int64, spread time.Duration) {
	before := sinceBoot()
	wall = time.Now().UnixNano()
	now = sinceBoot()
	return now, wall, now - before
}

// Trusted implements Clock.
func (c *systemClock) Trusted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.judge.trusted(readBoth())
}

// driftCheck compares a clock with the wall's.
type driftCheck struct {
	bound, lease time.Duration

	begun    bool
	at       time.Duration // when they were compared first in the present second
	wall     int64         // the wall's clock then, in nanoseconds
	spread   time.Duration // how far apart those two readings may lie
	distrust time.Duration // until when; 0 for none
}

// trusted reports whether the clock is to be trusted at an instant, whose two readings lie no further apart than spread.
func (j *driftCheck) trusted(now time.Duration, wall int64, spread time.Duration) bool {
	if !j.begun {
		j.begun, j.at, j.wall, j.spread = true, now, wall, spread
	}
	apart := time.Duration(wall-j.wall) - (now - j.at)
	switch bound := j.bound + j.spread + spread; {
	case apart > bound || apart < -bound:
		j.distrust = now + max(minDistrust, j.lease)
		j.at, j.wall, j.spread = now, wall, spread
	case now-j.at >= compareOver && spread <= j.bound/4:
		j.at, j.wall, j.spread = now, wall, spread
	}
	return j.distrust == 0 || now >= j.distrust
}
