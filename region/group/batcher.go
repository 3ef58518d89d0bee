package group

import (
	"context"
	"sync"
	"time"
)

// batchWithin is how far apart the commands of one batch may arrive, and so the longest that the first one waits.
const batchWithin = 2 * time.Millisecond

// batcher collects commands that arrive at about the same time into one batch of the log: one write, one fsync and one
// message to each follower serve all of them. It waits for as many as came together the last time, so a command that comes
// alone waits for nobody.
type batcher struct {
	mu       sync.Mutex
	began    time.Time // when the first command of the current batch came
	came     int       // commands of the current batch so far
	expected int       // commands of the last batch
	waiting  []*waiter
}

// waiter is a command that waits to be submitted.
type waiter struct {
	submit    func() *Proposal
	submitted chan *Proposal // holds one
}

// join adds x, which comes now, and returns those that are to be submitted at once.
func (b *batcher) join(x *waiter, now time.Time) []*waiter {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Sub(b.began) >= batchWithin {
		b.began, b.expected, b.came = now, b.came, 0
	}
	b.came++
	if b.waiting = append(b.waiting, x); b.came < b.expected {
		return nil
	}
	return b.leaveLocked()
}

// leave returns all waiting commands, for the caller to submit.
func (b *batcher) leave() []*waiter {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.leaveLocked()
}

func (b *batcher) leaveLocked() []*waiter {
	all := b.waiting
	b.waiting = nil
	return all
}

// submitAll submits commands one right after the other, so that Raft finds them together.
func submitAll(all []*waiter) {
	for _, x := range all {
		x.submitted <- x.submit()
	}
}

// submitBatched is Submit, after a short wait for other commands to join.
func (g *Group) submitBatched(ctx context.Context, command []byte) *Proposal {
	x := &waiter{func() *Proposal { return g.Submit(ctx, command) }, make(chan *Proposal, 1)}
	submitAll(g.batcher.join(x, time.Now()))
	select {
	case p := <-x.submitted:
		return p
	default:
	}
	late := time.NewTimer(batchWithin)
	defer late.Stop()
	select {
	case p := <-x.submitted:
		return p
	case <-late.C:
		submitAll(g.batcher.leave())
		return <-x.submitted
	}
}
