package pgwire

import (
	"context"
	"time"
)

// cancelRequest begins a connection that only cancels the statement of another. Its cancelKey follows.
const cancelRequest = "\x04\xd2\x16\x2e"

// cancelKey is what the protocol calls a process id and a secret. Both are random, since the request comes without a password.
type cancelKey [8]byte

// Anybody can send a request to cancel, so a node passes on only 100 a second, after a burst of 1,000.
const (
	forwardEvery  = 10 * time.Millisecond
	forwardBurst  = 10 * time.Second
	forwardWithin = 2 * time.Second
)

// Cancel ends the statement that a session of this node is running, if there is one. It reports whether the node has that session.
func (s *Server) Cancel(key []byte) bool {
	if len(key) != len(cancelKey{}) {
		return false
	}
	s.mu.Lock()
	c := s.sessions[cancelKey(key)]
	s.mu.Unlock()
	if c == nil {
		return false
	}
	if cancel := c.running.Load(); cancel != nil {
		(*cancel)(errCancelled)
	}
	return true
}

// cancelAnywhere is Cancel for a request that a load balancer may have given to another node than its session's. It returns only when
// the other nodes have it: a client that sees the connection close may begin its next statement.
func (s *Server) cancelAnywhere(ctx context.Context, key []byte) {
	now := time.Now()
	if s.Cancel(key) || s.o.CancelElsewhere == nil || s.forwarded.Debt(now) > 0 {
		return
	}
	s.forwarded.Pay(now, forwardEvery, forwardBurst)
	ctx, cancel := context.WithTimeout(ctx, forwardWithin)
	defer cancel()
	s.o.CancelElsewhere(ctx, key)
}
