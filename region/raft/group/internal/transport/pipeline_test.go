package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// answered has a transport answer all requests until it closes.
func answered(t *Transport, answer func(*raft.AppendEntriesRequest) *raft.AppendEntriesResponse) {
	go func() {
		for rpc, ok := t.Next(); ok; rpc, ok = t.Next() {
			rpc.Respond(answer(rpc.Command.(*raft.AppendEntriesRequest)), nil)
		}
	}()
}

// A leader that goes on sending where nobody reads the answers any more is told.
func TestAPipelineClosesAtTheFirstAnswerThatIsNoSuccess(t *testing.T) {
	a, b, address := testTransports(t)
	answered(b, func(*raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
		return &raft.AppendEntriesResponse{Term: 2}
	})
	p, err := a.AppendEntriesPipeline("b", address)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	request := func() error {
		_, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1, PrevLogTerm: 1}, new(raft.AppendEntriesResponse))
		return err
	}
	go func() { <-p.Consumer() }() // as Raft does, which reads no more of them
	sent := make(chan error, 1)
	go func() {
		for {
			if err := request(); err != nil {
				sent <- err
				return
			}
		}
	}()
	select {
	case <-sent:
	case <-time.After(patience):
		t.Fatal("sending waits for ever")
	}
}

// An idle group sends nothing but heartbeats, until a follower may have missed something.
func TestARepeatIsSentOnlyAfterAConnectionHasEnded(t *testing.T) {
	a, b, address := testTransports(t)
	calls := make(chan uint64, 100)
	answered(b, func(args *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
		calls <- args.LeaderCommitIndex
		return &raft.AppendEntriesResponse{Term: 1, Success: true}
	})
	p, err := a.AppendEntriesPipeline("b", address)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	go func() {
		for {
			select {
			case <-p.Consumer():
			case <-b.stream.closed:
				return
			}
		}
	}()
	tell := func(commit uint64) {
		t.Helper()
		args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9, PrevLogTerm: 1, LeaderCommitIndex: commit}
		if _, err := p.AppendEntries(args, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		tell(8)
	}
	tell(9)
	tell(9)
	conn, err := a.stream.connect(endpoint{"b", string(address)}, patience)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close() // as those to a node that started again
	tell(9)
	tell(10)
	for i, want := range []uint64{8, 9, 9, 10} {
		select {
		case got := <-calls:
			if got != want {
				t.Fatalf("call %d tells of %d, not %d", i, got, want)
			}
		case <-time.After(patience):
			t.Fatal("nothing comes")
		}
	}
}

// In a transfer of leadership, Raft repeats its last message without a pause until the follower has answered.
func TestRepeatsWaitWhileAMessageHasNoAnswer(t *testing.T) {
	a, _, _ := testTransports(t)
	synctest.Test(t, func(t *testing.T) {
		p := &pipeline{transport: a, sent: sentState{9, 0, a.ended()}, onTrunk: make(chan struct{}, 1)}
		p.onTrunk <- struct{}{}
		const repeats = 5
		began := time.Now()
		for range repeats {
			args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9, PrevLogTerm: 1}
			if _, err := p.AppendEntries(args, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took != (repeats-1)*repeatWithin {
			t.Errorf("%d repeats took %v", repeats, took)
		}
	})
}
