package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
)

// Raft repeats its last message to each follower after a random time, and each of these timers wakes the node on its own. So a pipeline
// blocks in a repeat while its follower has the whole log and knows that it is committed. Only these can end that:
//
//   - The log grows, or the node no longer leads. The group calls WakePipelines.
//   - A connection ends, so the follower may have missed something. The next heartbeat finds that out.
//   - The pipeline or the transport is closed.

const (
	// idleAfter is how long after its last response a pipeline may block. By then Raft has read that, and a transfer of
	// leadership needs nothing more from the pipeline.
	idleAfter = 500 * time.Millisecond
	// maxIdle bounds how long it blocks.
	maxIdle = 30 * time.Second
)

// idlePipelines wakes the pipelines of one transport.
type idlePipelines struct {
	ended atomic.Uint64 // Transport.ended at the last heartbeat

	mu    sync.Mutex
	woken clock.Signal
}

func (i *idlePipelines) next() <-chan struct{} {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.woken.Next()
}

// WakePipelines must be called after the group's log has grown, and after this node has ceased to lead.
func (t *Transport) WakePipelines() {
	t.idle.mu.Lock()
	defer t.idle.mu.Unlock()
	t.idle.woken.Send()
}

// wakeIfEnded wakes the pipelines if a connection has ended since the last call.
func (t *Transport) wakeIfEnded() {
	if now := t.ended(); t.idle.ended.Swap(now) != now {
		t.WakePipelines()
	}
}

// isIdle reports whether a message repeats the last one, and nothing else is left to tell the follower.
func (p *pipeline) isIdle(args *raft.AppendEntriesRequest) bool {
	t, last := p.transport, args.PrevLogEntry
	return len(args.Entries) == 0 && args.LeaderCommitIndex == last && p.sent == sentState{last, last, t.ended()} &&
		!p.inFlight() && p.quietFor(idleAfter) && t.group().LastIndex() <= last && t.Leads(args.Term)
}

// quietFor reports whether the last response is at least so old.
func (p *pipeline) quietFor(d time.Duration) bool {
	last := p.lastReply.Load()
	return last != nil && time.Since(*last) >= d
}

// blockWhileIdle returns when a message is worth sending, or Raft may have another one.
func (p *pipeline) blockWhileIdle(args *raft.AppendEntriesRequest) {
	if !p.isIdle(args) {
		return
	}
	enough := time.NewTimer(maxIdle)
	defer enough.Stop()
	for woken := p.transport.idle.next(); p.isIdle(args); woken = p.transport.idle.next() {
		select {
		case <-woken:
		case <-enough.C:
			return
		case <-p.closed:
			return
		case <-p.transport.Done():
			return
		}
	}
}
