package group

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/long"
)

func TestAVoterThatMissedAPromotionElectsThePromotedMember(t *testing.T) {
	long.Test(t, "it waits for elections")
	// The long lease keeps the first node leading while the second voter is down.
	c := newCluster(t, 1, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = patience/2, patience/2 })
	second, third := c.enter("n1"), c.enter("n2")
	c.alter(AddNonvoter, second)
	c.alter(AddNonvoter, third)
	c.alter(Promote, second)
	c.propose("on both voters")

	leader := c.nodes[c.leader()].group
	c.kill(second)
	if err := leader.Alter(t.Context(), Promote, "n2", "", must(leader.Membership()).Index); err != nil {
		t.Fatal(err)
	}
	c.propose("missed")
	c.kill(0)
	c.start(second)

	last := c.propose("after")
	c.await("the whole log", func() bool { return c.nodes[second].toy.AppliedIndex() >= last })
	if c.nodes[second].toy.count("missed") == 0 {
		t.Error("an acknowledged command is lost")
	}
}

func TestOnlyANonvoterWithANewerLogPassesAsAVoter(t *testing.T) {
	end := logEnd{index: 10, term: 3, servers: []raft.Server{
		{ID: "nonvoter", Suffrage: raft.Nonvoter}, {ID: "first", Suffrage: raft.Voter}, {ID: "second", Suffrage: raft.Voter},
	}}
	for _, c := range []struct {
		candidate   string
		term, index uint64
		want        string
	}{
		{"nonvoter", 3, 11, "first"},
		{"nonvoter", 4, 9, "first"},
		{"nonvoter", 3, 10, "nonvoter"},
		{"nonvoter", 2, 11, "nonvoter"},
		{"second", 3, 11, "second"},
		{"stranger", 3, 11, "stranger"},
	} {
		if got := end.candidateID([]byte(c.candidate), c.term, c.index); string(got) != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestOneVoteIsNotGivenToTwoCandidatesWithTheSameAddress(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.propose("on a majority")
	voter := c.nodes[c.leader()].group
	self, others := voter.host.cfg.NodeID, slices.DeleteFunc(voter.Voters(), func(id string) bool { return id == voter.host.cfg.NodeID })
	term := voter.raft.CurrentTerm()
	grants := func(candidate string) bool {
		var resp raft.RequestVoteResponse
		err := c.nodes[0].group.transport.Transport.RequestVote(raft.ServerID(self), "", &raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate), Addr: []byte("reused:1")},
			Term:      term, LastLogTerm: term, LastLogIndex: 1 << 20, LeadershipTransfer: true,
		}, &resp)
		return err == nil && resp.Granted
	}
	c.await("a vote that stays with its candidate", func() bool {
		term += 100
		if !grants(others[0]) {
			return false
		}
		if grants(others[1]) {
			t.Fatalf("both candidates have the vote of term %d", term)
		}
		return grants(others[0])
	})
}
