package transport

import (
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// dnsName stands for a DNS name: new connections go where it leads now, and open ones stay where they are.
type dnsName struct {
	address raft.ServerAddress
	leadsTo atomic.Pointer[Listener]
}

// newDNSName returns a name that leads to a node.
func newDNSName(t *testing.T, to *Listener) *dnsName {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	n := &dnsName{address: raft.ServerAddress(l.Addr().String())}
	n.leadsTo.Store(to)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go n.forward(conn)
		}
	}()
	return n
}

func (n *dnsName) forward(near net.Conn) {
	defer near.Close()
	far, err := net.Dial("tcp", n.leadsTo.Load().Addr().String())
	if err != nil {
		return
	}
	go func() {
		defer far.Close()
		io.Copy(far, near)
	}()
	io.Copy(near, far)
}

// agreeing is a node that agrees to everything, under its name.
type agreeing struct {
	*Transport
	listener *Listener
	trunks   *Trunks
	terms    *TermQueries
	calls    atomic.Int64
}

func newAgreeing(t *testing.T, node string) *agreeing {
	l := testListener(t, named(node))
	n := &agreeing{listener: l, trunks: must(NewTrunks(l, patience)), terms: must(NewTermQueries(l, func(string, uint32) uint64 { return 5 }))}
	t.Cleanup(func() {
		n.trunks.Close()
		n.terms.Close()
	})
	n.Transport = testTransport(t, Config{Listener: l, Shard: testShard, Log: new(store.ShardLog), Snapshots: func(c net.Conn) { c.Close() }})
	header := raft.RPCHeader{ID: []byte(node)}
	go func() {
		for rpc, ok := n.Next(); ok; rpc, ok = n.Next() {
			n.calls.Add(1)
			switch rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Success: true}, nil)
			case *raft.RequestVoteRequest:
				rpc.Respond(&raft.RequestVoteResponse{RPCHeader: header, Granted: true}, nil)
			case *raft.RequestPreVoteRequest:
				rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: header, Granted: true}, nil)
			case *raft.InstallSnapshotRequest:
				io.Copy(io.Discard, rpc.Reader)
				rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: header, Success: true}, nil)
			default:
				rpc.Respond(&raft.TimeoutNowResponse{}, nil)
			}
		}
	}()
	return n
}

// agreements are the calls whose responses Raft counts. Each reports whether b seems to have agreed. Raft may ignore their errors.
var agreements = map[string]func(a *agreeing, at raft.ServerAddress) bool{
	"entries": func(a *agreeing, at raft.ServerAddress) bool {
		var resp raft.AppendEntriesResponse
		_ = a.AppendEntries("b", at, entryAt(2, 10), &resp)
		return resp.Success
	},
	"heartbeat": func(a *agreeing, at raft.ServerAddress) bool {
		var resp raft.AppendEntriesResponse
		_ = a.AppendEntries("b", at, &raft.AppendEntriesRequest{Term: 1}, &resp)
		return resp.Success
	},
	"pipeline": func(a *agreeing, at raft.ServerAddress) bool {
		p, err := a.AppendEntriesPipeline("b", at)
		if err != nil {
			return false
		}
		defer p.Close()
		_, _ = p.AppendEntries(entryAt(2, 10), new(raft.AppendEntriesResponse))
		select {
		case f := <-p.Consumer():
			return f.Response().Success
		case <-p.(*pipeline).closed:
			return false
		}
	},
	"vote": func(a *agreeing, at raft.ServerAddress) bool {
		var resp raft.RequestVoteResponse
		_ = a.RequestVote("b", at, &raft.RequestVoteRequest{Term: 1}, &resp)
		return resp.Granted
	},
	"pre-vote": func(a *agreeing, at raft.ServerAddress) bool {
		var resp raft.RequestPreVoteResponse
		_ = a.RequestPreVote("b", at, &raft.RequestPreVoteRequest{Term: 1}, &resp)
		return resp.Granted
	},
	"snapshot": func(a *agreeing, at raft.ServerAddress) bool {
		var resp raft.InstallSnapshotResponse
		_ = a.InstallSnapshot("b", at, &raft.InstallSnapshotRequest{Term: 1, Size: 1}, &resp, strings.NewReader("x"))
		return resp.Success
	},
}

// otherCalls are the remaining uses of a connection. Each reports whether it has succeeded.
var otherCalls = map[string]func(a *agreeing, at raft.ServerAddress) bool{
	"files of a snapshot": func(a *agreeing, at raft.ServerAddress) bool {
		_, err := a.DialSnapshot("b", at)
		return err == nil || RefusedForGood(err) // the sender must try again
	},
	"campaign": func(a *agreeing, at raft.ServerAddress) bool {
		return a.Campaign("b", at, new(raft.TimeoutNowRequest)) == nil
	},
	"term":   func(a *agreeing, at raft.ServerAddress) bool { return a.ask(at, testShard) == nil },
	"starts": func(a *agreeing, at raft.ServerAddress) bool { return a.ask(at, NodeWide) == nil },
	"trunk": func(a *agreeing, at raft.ServerAddress) bool {
		return a.trunks.small.reach(endpoint{"b", string(at)}) == nil
	},
}

func (n *agreeing) ask(at raft.ServerAddress, shard uint32) error {
	n.listener.addresses.Learn(map[string]string{"b": string(at)}, nil)
	answer := make(chan TermAnswer, 1)
	n.terms.Ask("b", shard, answer)
	return (<-answer).Err
}

func TestOnlyTheWantedNodeTakesAConnection(t *testing.T) {
	for _, calls := range []map[string]func(*agreeing, raft.ServerAddress) bool{agreements, otherCalls} {
		for kind, succeeds := range calls {
			t.Run(kind, func(t *testing.T) {
				a, b, c := newAgreeing(t, "a"), newAgreeing(t, "b"), newAgreeing(t, "c")
				name := newDNSName(t, c.listener)
				for _, wrong := range []*agreeing{c, a} {
					name.leadsTo.Store(wrong.listener)
					awaitCondition(t, "a refusal", func() bool {
						if succeeds(a, name.address) || wrong.calls.Load() > 0 {
							t.Fatalf("%s was taken for b", wrong.listener.self.Node)
						}
						return wrong.listener.Refusals()["the address leads to another node"] > 0
					})
				}
				name.leadsTo.Store(b.listener)
				awaitCondition(t, "b", func() bool { return succeeds(a, name.address) })
			})
		}
	}
}

// A node may be given the address that another one had.
func TestAConnectionToOneNodeIsNotUsedForAnother(t *testing.T) {
	a, c := newAgreeing(t, "a"), newAgreeing(t, "c")
	if err := a.AppendEntries("c", c.LocalAddr(), entryAt(2, 10), new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	awaitCondition(t, "a trunk", func() bool { return a.trunks.small.to(a.endpointOf("c", c.LocalAddr())) != nil })
	if agreements["entries"](a, c.LocalAddr()) || c.calls.Load() != 1 || a.trunks.small.to(a.endpointOf("b", c.LocalAddr())) != nil {
		t.Error("c was taken for b")
	}
}

func TestANodeCallsItselfWithoutAnAddress(t *testing.T) {
	a := newAgreeing(t, "a")
	a.listener.Close()
	if err := a.CallSelf(new(raft.TimeoutNowRequest)); err != nil || a.calls.Load() != 1 {
		t.Errorf("%d calls: %v", a.calls.Load(), err)
	}
}
