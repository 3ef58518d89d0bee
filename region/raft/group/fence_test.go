package group

import (
	"testing"

	"github.com/hashicorp/raft"
)

// A node founded a group alone, handed it over, and is added again with an empty log. Its leader dies when it has sent only the founding
// entry. Were the node to lead, it would overwrite all that was committed since.
func TestAMemberThatCatchesUpDoesNotLeadByAnOldConfiguration(t *testing.T) {
	t.Run("a new leader has not committed yet", func(t *testing.T) { catchUpInPart(t, 2, 0) })
	t.Run("the leader's first request is lost", func(t *testing.T) { catchUpInPart(t, 0, 2) })
}

// catchUpInPart tells an empty member of two entries by the previous index or by the commit index, and gives it the first.
func catchUpInPart(t *testing.T, end, commit uint64) {
	configs, listeners := testConfigs(t, 2, nil)
	c := &cluster{t: t, configs: configs, nodes: make([]*node, 2)}
	t.Cleanup(c.close)
	self, leader := configs[0].Members[0], configs[0].Members[1]
	listeners[1].Close()
	first := configs[0]
	first.Listener = listeners[0]
	c.join(0, first)

	send := func(previous uint64, entries ...*raft.Log) {
		t.Helper()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID), Addr: []byte(leader.Address)}
		request := &raft.AppendEntriesRequest{RPCHeader: header, Term: 100, PrevLogEntry: previous, PrevLogTerm: min(previous, 1), Entries: entries, LeaderCommitIndex: commit}
		response := make(chan raft.RPCResponse, 1)
		c.nodes[0].group.catchUp.deliver(raft.RPC{Command: request, RespChan: response})
		if r := <-response; r.Error != nil {
			t.Fatal(r.Error)
		}
	}
	if end > 0 {
		send(end) // the leader begins at its own end, and is rejected
	}
	send(0, &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configurationOf([]Seat{{self, true}}))})

	for _, when := range []string{"at once", "after a restart"} {
		g := c.nodes[0].group
		if !g.onlyVoter() {
			t.Fatal("the founding configuration is not in force")
		}
		term := g.raft.CurrentTerm()
		c.await("two elections", func() bool { return g.raft.State() == raft.Leader || g.raft.CurrentTerm() >= term+2 })
		if g.raft.State() == raft.Leader || g.raft.LastIndex() != 1 {
			t.Fatalf("it leads %s, with the first of two committed entries", when)
		}
		c.kill(0)
		c.join(0, configs[0])
	}
}

func TestAFenceFallsToTheFirstEntryOfALaterLeader(t *testing.T) {
	configs, listeners := testConfigs(t, 2, nil)
	c := &cluster{t: t, configs: configs, nodes: make([]*node, 2)}
	t.Cleanup(c.close)
	listeners[1].Close()
	configs[0].Listener = listeners[0]
	c.join(0, configs[0])
	g, self, leader := c.nodes[0].group, configs[0].Members[0], configs[0].Members[1]

	fencedAfter := func(request raft.AppendEntriesRequest) bool {
		t.Helper()
		request.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID), Addr: []byte(leader.Address)}
		responses := make(chan raft.RPCResponse, 1)
		g.catchUp.deliver(raft.RPC{Command: &request, RespChan: responses})
		if r := <-responses; r.Error != nil {
			t.Fatal(r.Error)
		}
		return g.Fenced()
	}
	seats := raft.EncodeConfiguration(configurationOf([]Seat{{leader, true}, {self, false}}))
	early := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: seats}, {Index: 2, Term: 7, Type: raft.LogNoop}}
	later := []*raft.Log{{Index: 3, Term: 8, Type: raft.LogNoop}}

	if !fencedAfter(raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 500, PrevLogTerm: 7}) {
		t.Fatal("an empty member is not fenced")
	}
	if !fencedAfter(raft.AppendEntriesRequest{Term: 8, Entries: early}) {
		t.Error("the fence has fallen although the later leader may have more entries of the earlier one")
	}
	if fencedAfter(raft.AppendEntriesRequest{Term: 8, PrevLogEntry: 2, PrevLogTerm: 7, Entries: later}) {
		t.Error("a member with the whole log of a later leader gives no vote")
	}
	if _, until, err := readRebuild(g.stable); err != nil || until != 3 {
		t.Errorf("the stored fence is at %d: %v", until, err)
	}
}
