package group

import (
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// pendingCalls counts Raft calls in progress. Raft never answers calls that are still queued when it shuts down, so a group first
// stops making calls and waits for the answers.
type pendingCalls struct {
	mu      sync.Mutex
	open    int
	closing bool
	idle    chan struct{} // closed when closing and none is open
}

func newPendingCalls() *pendingCalls { return &pendingCalls{idle: make(chan struct{})} }

// begin registers a call until end. It returns false if calls are no longer allowed.
func (c *pendingCalls) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.open++
	return true
}

func (c *pendingCalls) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open--
	if c.closing && c.open == 0 {
		close(c.idle)
	}
}

// close allows no more calls, and waits for those in progress, no longer than bound. It is called once.
func (c *pendingCalls) close(bound time.Duration) {
	c.mu.Lock()
	c.closing = true
	if c.open == 0 {
		close(c.idle)
	}
	c.mu.Unlock()
	clock.SleepUnless(c.idle, bound)
}
