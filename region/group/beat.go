package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
)

// beat sends the heartbeats of all groups at the same moments, on all nodes whose clocks agree. The main cost of an idle
// group is waking the nodes, and this way all groups wake them once. Raft itself sends each heartbeat on its own, at random
// times.
type beat struct {
	every time.Duration

	mu struct {
		sync.Mutex
		hurried int           // calls that need an answer at once
		hurry   chan struct{} // closed while there are such
	}
}

// newBeat returns the beat of groups with those time-outs: heartbeats still come often enough for the leader's lease.
func newBeat(timeout, lease time.Duration) *beat {
	b := &beat{every: max(min(timeout*2/15, (lease-timeout/5)/2), time.Millisecond)}
	b.mu.hurry = make(chan struct{})
	return b
}

// await waits for the next moment for heartbeats, or the next of every nth. It returns at once if someone is waiting for the answers, and with an
// error when closed is closed.
func (b *beat) await(closed <-chan struct{}, n int) error {
	b.mu.Lock()
	hurry := b.mu.hurry
	b.mu.Unlock()
	next := time.NewTimer(clock.Next(time.Duration(n) * b.every))
	defer next.Stop()
	select {
	case <-next.C:
	case <-hurry:
	case <-closed:
		return raft.ErrTransportShutdown
	}
	return nil
}

// hurried reports whether someone is waiting for the answers to heartbeats.
func (b *beat) hurried() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.hurried > 0
}

// now makes heartbeats go out at once until done is called.
func (b *beat) now() (done func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.hurried++
	if b.mu.hurried == 1 {
		close(b.mu.hurry)
	}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.mu.hurried--
		if b.mu.hurried == 0 {
			b.mu.hurry = make(chan struct{})
		}
	}
}

// heartbeat sends a heartbeat at the next beat. Raft would then wait for a random time, and those timers are a third of an idle node's
// wake-ups. So while a follower has a pipeline and answers, this call goes on sending at every second beat, and Raft gets the answers
// through the pipeline.
func (t *transport) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	for n := 1; ; n = 2 {
		if err := t.beat.await(t.stream.closed, n); err != nil {
			return err
		}
		if stalled, _ := t.stall(); stalled {
			return ErrStalled
		}
		if n > 1 && !t.leads(args.Term) {
			return nil // Raft no longer looks at the answer
		}
		sent := time.Now()
		if err := t.call(id, target, args, resp); err != nil {
			return err
		}
		t.acks.note(id, args, resp, sent)
		answer := *resp
		if p := t.pipelineTo(id, target, args.Term); p == nil || !resp.Success || t.beat.hurried() || !p.answered(&trunkFuture{sent, args, &answer, nil}) {
			return nil
		}
	}
}

// hurryHeartbeats makes heartbeats go out at once until done is called.
func (t *transport) hurryHeartbeats() (done func()) { return t.beat.now() }
