package group

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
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
	proposal *Proposal      // set by submit
	deferred bool           // it follows the other commands of its batch
	joined   bool           // guarded by batcher.mu
	released chan []*waiter // holds one: the commands that this one's goroutine is to submit, or nil once its own is submitted
}

func (g *Group) newWaiter(ctx context.Context, command []byte) *waiter {
	x := &waiter{group: g, released: make(chan []*waiter, 1)}
	x.submit = func() { x.proposal = g.submit(ctx, command, true) }
	return x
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

// join makes commands wait until their batch is released. A deferred one may be offered several times, and joins only once.
func (b *batcher) join(sender *clock.Burst, commands ...*waiter) {
	b.mu.Lock()
	commands = slices.DeleteFunc(commands, func(x *waiter) bool { return x.joined })
	for _, x := range commands {
		x.joined = true
	}
	b.waiting = append(b.waiting, commands...)
	b.mu.Unlock()
	if len(commands) == 0 {
		return
	}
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

// SubmitBatched is Submit, after a short wait for other commands to join. The deferred commands that still wait follow them all.
func (g *Group) SubmitBatched(ctx context.Context, command []byte, behind ...*Deferred) *Proposal {
	x := g.newWaiter(ctx, command)
	commands := []*waiter{x}
	for _, d := range behind {
		commands = append(commands, d.waiter)
	}
	g.host.batcher.join(clock.BurstOf(ctx), commands...)
	submitAll(<-x.released)
	return x.proposal
}

// submitAll submits a group's commands one right after the other, so that Raft finds them together.
func submitAll(list []*waiter) {
	for _, deferred := range []bool{false, true} {
		for _, x := range list {
			if x.deferred == deferred {
				x.submit()
			}
		}
	}
	for _, x := range list {
		x.released <- nil
	}
}

// UpdateFollowers makes followers learn within 50 ms that a batched command is committed, during the next duration and for the commands
// that are then in progress. Otherwise they learn it with the next command or after half a second, which saves a round of messages.
func (g *Group) UpdateFollowers(duration time.Duration) {
	g.transport.HurryCommitNotices(duration + transport.CommitWithin)
}
