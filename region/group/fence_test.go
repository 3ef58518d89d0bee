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
