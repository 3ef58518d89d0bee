package transport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// heartbeat sends the heartbeats of all groups at the same moments, on all nodes whose clocks agree. The main cost of an idle
// group is waking the nodes, and this way all groups wake them once. Raft itself sends each heartbeat on its own, at random
// times.
type heartbeat struct {
	every time.Duration

	mu struct {
		sync.Mutex
		hurried int           // calls that need an answer at once
		urgent  chan struct{} // closed while there are such
	}
}

// newHeartbeat returns the heartbeat of groups with those time-outs: heartbeats still come often enough for the leader's lease.
func newHeartbeat(timeout, lease time.Duration) *heartbeat {
	h := &heartbeat{every: max(min(timeout*2/15, (lease-timeout/5)/2), time.Millisecond)}
	h.mu.urgent = make(chan struct{})
	return h
}

// await waits for the next moment for heartbeats, or the next of every nth. It returns at once if someone is waiting for the answers, and with an
// error when closed is closed.
func (h *heartbeat) await(closed <-chan struct{}, n int) error {
	h.mu.Lock()
	hurry := h.mu.urgent
	h.mu.Unlock()
	next := time.NewTimer(clock.Next(time.Duration(n) * h.every))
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
func (h *heartbeat) hurried() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.hurried > 0
}

// hurry makes heartbeats go out at once until done is called.
func (h *heartbeat) hurry() (done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.hurried++
	if h.mu.hurried == 1 {
		close(h.mu.urgent)
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.mu.hurried--
		if h.mu.hurried == 0 {
			h.mu.urgent = make(chan struct{})
		}
	}
}

// sendHeartbeats sends a heartbeat at the next shared moment. Raft would then wait for a random time, and those timers are a third of an idle node's
// wake-ups. So while a follower has a pipeline and answers, this call goes on sending at every second one, and Raft gets the answers
// through the pipeline.
func (t *Transport) sendHeartbeats(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	for n := 1; ; n = 2 {
		if err := t.heartbeat.await(t.stream.closed, n); err != nil {
			return err
		}
		if stalled, _ := t.stall(); stalled {
			return store.ErrStalled
		}
		if n > 1 && !t.Leads(args.Term) {
			return nil // Raft no longer looks at the answer
		}
		sent := time.Now()
		if err := t.call(id, target, args, resp); err != nil {
			return err
		}
		t.acks.note(id, args, resp, sent)
		answer := *resp
		if p := t.pipelineTo(id, target, args.Term); p == nil || !resp.Success || t.heartbeat.hurried() || !p.answered(&trunkFuture{sent, args, &answer, nil}) {
			return nil
		}
	}
}

// HurryHeartbeats makes heartbeats go out at once until done is called.
func (t *Transport) HurryHeartbeats() (done func()) { return t.heartbeat.hurry() }
