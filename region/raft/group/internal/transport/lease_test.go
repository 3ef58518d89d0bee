package transport

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestALeaseIsExtendedOnlyByTheSlackAndProvesNothing(t *testing.T) {
	a, b, address := testTransports(t)
	answered(b, func(*raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
		return &raft.AppendEntriesResponse{Term: 1, Success: true}
	})
	p := must(a.AppendEntriesPipeline("b", address))
	defer p.Close()
	sent := time.Now()
	must(p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1, PrevLogTerm: 1}, new(raft.AppendEntriesResponse)))
	<-p.Consumer()
	received := time.Now()

	for range 2 * unreadAnswers {
		a.ExtendLease(sent.Add(time.Second-1), time.Second)
	}
	if n := len(p.Consumer()); n != 1 {
		t.Fatalf("Raft gets %d answers within the slack, want 1", n)
	}
	if f := <-p.Consumer(); !f.Response().Success || f.Response().Term > f.Request().Term || len(f.Request().Entries) > 0 {
		t.Errorf("Raft gets %+v for %+v", f.Response(), f.Request())
	}
	if followers, _ := a.AckedSince(1, time.Time{}); followers["b"] {
		t.Error("a read could rely on that answer")
	}
	a.ExtendLease(received.Add(time.Second), time.Second)
	if len(p.Consumer()) > 0 {
		t.Error("Raft gets an answer after the slack")
	}
}
