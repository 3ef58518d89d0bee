package transport

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// testTransport opens a transport at a node. It answers nothing by itself.
func testTransport(t *testing.T, cfg Config) *Transport {
	t.Helper()
	cfg.Watchdog, cfg.Logger, cfg.Timeout, cfg.ElectionTimeout = store.NewWatchdog(patience, patience, nil), hclog.NewNullLogger(), patience, patience
	tr := New(cfg)
	t.Cleanup(func() { tr.Close() })
	if err := tr.Open(); err != nil {
		t.Fatal(err)
	}
	return tr
}

// testTransports are the transports of two nodes for one shard.
func testTransports(t *testing.T) (a, b *Transport, addressOfB raft.ServerAddress) {
	t.Helper()
	a = testTransport(t, Config{Listener: testListener(t, named("a")), Shard: testShard})
	b = testTransport(t, Config{Listener: testListener(t, named("b")), Shard: testShard})
	return a, b, b.LocalAddr()
}

// leadingAs is a group that leads as a function says.
type leadingAs struct {
	detached
	leading func() (term, commit uint64)
}

func (l leadingAs) Leading() (term, commit uint64) { return l.leading() }

// serve answers every call that reaches tr until it is closed, and says what came.
func serve(tr *Transport) <-chan any {
	seen := make(chan any, 16)
	go func() {
		for {
			select {
			case rpc := <-tr.Consumer():
				seen <- rpc.Command
				switch rpc.Command.(type) {
				case *raft.AppendEntriesRequest:
					rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
				case *raft.RequestVoteRequest:
					rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
				}
			case <-tr.stream.closed:
				return
			}
		}
	}()
	return seen
}

// TestHeartbeatsTakeTheMainLoop holds off a fast path that can let logs diverge (hashicorp/raft#695).
func TestHeartbeatsTakeTheMainLoop(t *testing.T) {
	a, b, address := testTransports(t)
	b.SetHeartbeatHandler(func(raft.RPC) { t.Error("heartbeat beside the main loop") })
	seen := serve(b)
	args := &raft.AppendEntriesRequest{Term: 1, RPCHeader: raft.RPCHeader{Addr: []byte("a")}}
	if !isHeartbeat(args) {
		t.Fatal("not a heartbeat")
	}
	if err := a.AppendEntries("b", address, args, new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	if _, ok := (<-seen).(*raft.AppendEntriesRequest); !ok {
		t.Fatal("no heartbeat came")
	}
}

func TestVotesSurviveStaleConnections(t *testing.T) {
	a, b, address := testTransports(t)
	serve(b)
	vote := func() error {
		resp := new(raft.RequestVoteResponse)
		if err := a.RequestVote("b", address, &raft.RequestVoteRequest{Term: 1}, resp); err != nil {
			return err
		}
		if !resp.Granted {
			return errors.New("not granted")
		}
		return nil
	}
	if err := vote(); err != nil {
		t.Fatal(err)
	}
	b.Close() // b restarts; a has a dead connection to it in its pool
	restarted := testTransport(t, Config{Listener: b.stream.listener, Shard: testShard})
	serve(restarted)
	if err := vote(); err != nil {
		t.Fatal(err)
	}
}

func TestAVoteAvoidsPooledConnectionsThatHang(t *testing.T) {
	a, b, address := testTransports(t)
	serve(b)
	vote := func() error {
		return a.RequestVote("b", address, &raft.RequestVoteRequest{Term: 1}, new(raft.RequestVoteResponse))
	}
	if err := vote(); err != nil {
		t.Fatal(err)
	}
	pooled := time.Now()
	hang(b.stream.listener)
	awaitCondition(t, "the connection to age", func() bool { return time.Since(pooled) > freshFor })
	if err := vote(); err != nil {
		t.Fatal(err)
	}
}

func TestReplicationWaitsForAnUnreachablePeer(t *testing.T) {
	a, b, address := testTransports(t)
	b.Close() // its shard is refused from here on
	leads := make(chan bool, 1)
	leads <- true
	a.Attach(leadingAs{leading: func() (term, commit uint64) {
		led := <-leads
		leads <- led
		if led {
			return 4, 1
		}
		return 0, 0
	}})
	args := func(term uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{Term: term, PrevLogEntry: 1, PrevLogTerm: 1}
	}
	if err := a.AppendEntries("b", address, args(3), new(raft.AppendEntriesResponse)); err == nil {
		t.Fatal("reached a closed peer")
	}
	done := make(chan error, 1)
	go func() { done <- a.AppendEntries("b", address, args(4), new(raft.AppendEntriesResponse)) }()
	refused := &b.stream.listener.refused[refusedShard]
	before := refused.Load()
	awaitCondition(t, "more tries", func() bool { return refused.Load() > before+1 })
	restarted := testTransport(t, Config{Listener: b.stream.listener, Shard: testShard})
	serve(restarted)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	restarted.Close()
	go func() { done <- a.AppendEntries("b", address, args(4), new(raft.AppendEntriesResponse)) }()
	<-leads // deposed
	leads <- false
	if err := <-done; err == nil {
		t.Fatal("reached a closed peer")
	}
}
