package transport

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// idleGroup is a group whose log is committed.
type idleGroup struct {
	detached
	term, last atomic.Uint64
}

func (g *idleGroup) Leading() (term, commit uint64) { return g.term.Load(), g.last.Load() }
func (g *idleGroup) LastIndex() uint64              { return g.last.Load() }

// idleRig is a leader's pipeline whose follower has answered a message long ago.
type idleRig struct {
	*pipeline
	group idleGroup
	told  atomic.Int64 // messages that the follower got, without heartbeats
}

func newIdleRig(t *testing.T, commit uint64) (*idleRig, *raft.AppendEntriesRequest) {
	r := new(idleRig)
	a, b, address := testTransports(t)
	r.group.term.Store(1)
	r.group.last.Store(9)
	a.Attach(&r.group)
	answered(b, func(args *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
		if !isHeartbeat(args) {
			r.told.Add(1)
		}
		return &raft.AppendEntriesResponse{Term: 1, Success: true}
	})
	r.pipeline = must(a.AppendEntriesPipeline("b", address)).(*pipeline)
	t.Cleanup(func() { r.Close() })
	args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9, PrevLogTerm: 1, LeaderCommitIndex: commit}
	must(r.AppendEntries(args, new(raft.AppendEntriesResponse)))
	awaitCondition(t, "the response", func() bool { return !r.inFlight() })
	r.lastReply.Store(new(time.Now().Add(-idleAfter)))
	return r, args
}

func TestAPipelineIsNotIdleBeforeItsFollowerKnowsTheCommitIndex(t *testing.T) {
	if r, args := newIdleRig(t, 8); r.isIdle(args) {
		t.Error("the pipeline would block, and never tell that entry 9 is committed")
	}
}

func TestAnIdlePipelineBlocksUntilThereIsSomethingToDo(t *testing.T) {
	for name, event := range map[string]func(*testing.T, *idleRig){
		"the log grows": func(_ *testing.T, r *idleRig) {
			r.group.last.Add(1)
			r.transport.WakePipelines()
		},
		"the node no longer leads": func(_ *testing.T, r *idleRig) {
			r.group.term.Store(0)
			r.transport.WakePipelines()
		},
		"a connection ends": func(t *testing.T, r *idleRig) {
			must(r.transport.stream.Dial(r.target, patience)).Close()
			defer r.transport.HurryHeartbeats()()
			if err := r.transport.AppendEntries("b", r.target, &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
			if r.transport.idle.ended.Load() == 0 {
				t.Error("the heartbeat has not noticed")
			}
			awaitCondition(t, "the repeat", func() bool { return r.told.Load() == 2 })
		},
		"the pipeline is closed":  func(_ *testing.T, r *idleRig) { r.Close() },
		"the transport is closed": func(_ *testing.T, r *idleRig) { r.transport.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			r, args := newIdleRig(t, 9)
			if !r.isIdle(args) {
				t.Fatal("the pipeline is not idle")
			}
			returned := make(chan struct{})
			go func() {
				defer close(returned)
				_, _ = r.AppendEntries(args, new(raft.AppendEntriesResponse))
			}()
			event(t, r)
			select {
			case <-returned:
			case <-time.After(patience):
				t.Fatal("the pipeline still blocks")
			}
		})
	}
}
