package transport

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestHeartbeatsGoOutTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, lease = 1200 * time.Millisecond, 600 * time.Millisecond
		groups := []*heartbeat{newHeartbeat(timeout, lease), newHeartbeat(timeout, lease)}
		every := groups[0].every
		var waiting sync.WaitGroup
		began := time.Now()
		next := began.Truncate(every).Add(every)
		for i := range 10 {
			waiting.Go(func() {
				if err := groups[i%2].await(nil, 1); err != nil || time.Now().Before(next) {
					t.Errorf("a heartbeat goes out %v before the others: %v", time.Until(next), err)
				}
			})
		}
		waiting.Wait()
	})
}

func TestHurriedHeartbeatsGoOutAtOnce(t *testing.T) {
	b := newHeartbeat(100*patience, 50*patience)
	gone := make(chan error)
	go func() { gone <- b.await(nil, 1) }()
	first, second := b.hurry(), b.hurry()
	if err := <-gone; err != nil {
		t.Fatal(err)
	}
	first()
	if err := b.await(nil, 1); err != nil {
		t.Fatal(err)
	}
	second()
	closed := make(chan struct{})
	close(closed)
	if err := b.await(closed, 1); !errors.Is(err, raft.ErrTransportShutdown) {
		t.Fatalf("it does not wait: %v", err)
	}
}

// A leader that is in touch with its followers goes on leading.
func TestHeartbeatsComeOftenEnoughForTheLease(t *testing.T) {
	for _, lease := range []time.Duration{750 * time.Millisecond, 1500 * time.Millisecond, 3 * time.Second} {
		const timeout = 3 * time.Second
		if b := newHeartbeat(timeout, lease); max(timeout/5, b.every)+b.every >= lease {
			t.Errorf("a lease of %v ends between two heartbeats, up to %v apart", lease, timeout/5+b.every)
		}
	}
}

// While a follower has a pipeline, one call sends its heartbeats, and Raft gets each answer. The call ends with the pipeline.
func TestHeartbeatsGoOnBesideAPipeline(t *testing.T) {
	x := newTrunked(t)
	_, calls := x.follower(1)
	leader := x.transport(x.a, 1)
	leader.Attach(leadingAs{leading: func() (term, commit uint64) { return 1, 0 }})
	p := x.pipeline(leader)
	must(p.AppendEntries(entryAt(2, 10), new(raft.AppendEntriesResponse)))
	_, _ = <-calls, <-p.Consumer()
	ended := make(chan error, 1)
	go func() {
		ended <- leader.AppendEntries("b", x.address, &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse))
	}()
	for n := range 3 {
		select {
		case f := <-p.Consumer():
			if !f.Response().Success || len(calls) <= n {
				t.Fatalf("answer %d is %+v, and the follower had %d heartbeats", n, f.Response(), len(calls))
			}
		case <-time.After(patience):
			t.Fatalf("Raft has got %d answers", n)
		}
	}
	p.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
