package group

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/group/internal/store"
	"github.com/watershed-db/watershed/region/group/internal/transport"
)

const (
	// batchWithin is the longest that the first command of a batch waits for the others.
	batchWithin = 3 * time.Millisecond
	// batchSpan is how far apart senders may be that are expected together the next time.
	batchSpan = 2 * batchWithin
)

// batcher collects the commands that reach a node's groups at about the same time: one fsync and one message to each follower
// serve all of them. It waits for as many senders as came together the last time, so a sender that comes alone waits for nobody.
// The commands of one clock.Burst have one sender. An urgent one comes out of turn, so it neither waits nor counts.
type batcher struct {
	mu       sync.Mutex
	began    time.Time      // when the first sender of the current batch came
	senders  []*clock.Burst // of the current batch so far
	expected int            // senders of the last batch
	waiting  []*waiter
	late     *time.Timer // runs while some sender waits for others
}

// waiter is a command that waits to be submitted.
type waiter struct {
	group    *Group
	submit   func()
	released chan []*waiter // holds one: the commands that this one's goroutine is to submit, or nil once its own is submitted
}

// arrive counts a sender whose commands are all waiting, and reports whether it is the last one that is expected.
func (b *batcher) arrive(sender *clock.Burst, now time.Time) bool {
	if sender != nil && sender.Urgent {
		return true
	}
	if now.Sub(b.began) >= batchSpan {
		b.began, b.expected, b.senders = now, len(b.senders), nil
	}
	if sender == nil || !slices.Contains(b.senders, sender) {
		b.senders = append(b.senders, sender)
	}
	return len(b.senders) >= b.expected || now.Sub(b.began) >= batchWithin
}

// join makes x wait until its batch is released.
func (b *batcher) join(x *waiter, sender *clock.Burst) {
	b.mu.Lock()
	b.waiting = append(b.waiting, x)
	b.mu.Unlock()
	sender.Arrive(func() {
		b.mu.Lock()
		last := b.arrive(sender, time.Now())
		if !last && b.late == nil {
			b.late = time.AfterFunc(batchWithin, b.release)
		}
		b.mu.Unlock()
		if last {
			b.release()
		}
	})
}

// release has the first waiter of each group submit that group's commands. Submitting may block, and must not hold up other groups.
func (b *batcher) release() {
	b.mu.Lock()
	all := b.waiting
	b.waiting = nil
	if b.late != nil {
		b.late.Stop()
		b.late = nil
	}
	b.mu.Unlock()
	byGroup := map[*Group][]*waiter{}
	var logs []*store.ShardLog
	for _, x := range all {
		if byGroup[x.group] == nil {
			logs = append(logs, x.group.log)
		}
		byGroup[x.group] = append(byGroup[x.group], x)
	}
	store.ExpectWrites(logs)
	for _, list := range byGroup {
		list[0].released <- list
	}
}

// SubmitBatched is Submit, after a short wait for other commands to join.
func (g *Group) SubmitBatched(ctx context.Context, command []byte) (p *Proposal) {
	x := &waiter{g, func() { p = g.submit(ctx, command, true) }, make(chan []*waiter, 1)}
	g.host.batcher.join(x, clock.BurstOf(ctx))
	list := <-x.released
	for _, each := range list { // one right after the other, so that Raft finds them together
		each.submit()
	}
	for _, each := range list {
		each.released <- nil
	}
	return p
}

// UpdateFollowers makes followers learn within 50 ms that a batched command is committed, during the next duration and for the commands
// that are then in progress. Otherwise they learn it with the next command or after half a second, which saves a round of messages.
func (g *Group) UpdateFollowers(duration time.Duration) {
	g.transport.HurryCommitNotices(duration + transport.CommitWithin)
}
