package group

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A candidate that has lost asks again when it is told to, and not only when Raft's own timer runs out.
func TestALostElectionIsHeldAgain(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = 2*patience, 2*patience })
	c.nodes[0].group.Campaign()
	c.propose("first")
	c.await("all hold it", func() bool {
		return c.nodes[1].toy.count("first") > 0 && c.nodes[2].toy.count("first") > 0
	})
	c.kill(1)
	c.kill(0)
	g := c.nodes[2].group
	c.await("a candidate without a majority", func() bool {
		g.Campaign()
		return g.raft.State() == raft.Candidate && g.Candidacy().Follows
	})
	c.start(1)
	c.await("another election", func() bool {
		select {
		case <-time.After(200 * time.Millisecond): // for the last one to end
		case <-t.Context().Done():
		}
		g.Campaign()
		return g.IsLeader()
	})
	c.propose("second")
	g.Campaign()
	if !g.IsLeader() {
		t.Error("a leader steps back")
	}
}

// Of three members one is gone, and another asks for votes whose log ends too early. The third one does not wait for that to end.
func TestACandidateWithAShorterLogIsKnownToLose(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.propose("first")
	g := c.nodes[(c.leader()+1)%3].group
	c.await("it to follow", func() bool { return g.Candidacy().LastTerm > seedTerm })
	mine := g.Candidacy()
	for _, x := range []struct {
		term, last uint64
		unwinnable bool
	}{{mine.LastTerm, mine.LastIndex, false}, {mine.LastTerm, mine.LastIndex - 1, true}, {mine.LastTerm - 1, mine.LastIndex + 9, true}} {
		g.outdatedCandidateTerm.Store(0)
		args := &raft.RequestVoteRequest{Term: g.raft.CurrentTerm(), LastLogTerm: x.term, LastLogIndex: x.last}
		if g.refuses(raft.RPC{Command: args}) || g.unwinnable() != x.unwinnable {
			t.Errorf("a candidate whose log ends at %d/%d: unwinnable is %v", x.term, x.last, !x.unwinnable)
		}
	}
}

// The others learn whether a candidate may still be elected: it says so until too many have refused it.
func TestACandidateSaysWhetherItCanStillWin(t *testing.T) {
	var b voteTally
	step := func(what string, term uint64, open bool) {
		t.Helper()
		if b.canWin(term, 3) != open {
			t.Errorf("%s: open is %v", what, !open)
		}
	}
	step("nobody has answered", 7, true)
	b.record(7, false)
	step("one has refused", 7, true)
	b.record(7, true)
	b.record(7, false)
	step("two have refused", 7, false)
	step("the next election", 8, true)
	b.record(8, false)
	b.record(7, false) // late
	step("one has refused the next", 8, true)
	b.preVote(8)
	step("it only asks whether it would get votes", 8, false)

	c := newCluster(t, 3, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = 2*patience, 2*patience })
	c.nodes[0].group.Campaign()
	c.propose("first")
	c.await("all hold it", func() bool {
		return c.nodes[1].toy.count("first") > 0 && c.nodes[2].toy.count("first") > 0
	})
	g, before := c.nodes[1].group, c.nodes[2].group.raft.CurrentTerm()
	g.Campaign()
	c.await("a third member to learn of the newer term", func() bool { return c.nodes[2].group.newestTerm("another") > before })
	// The leader dies last. Otherwise the third member campaigns while a second voter lives, and wins.
	c.await("the third member to follow the new leader", func() bool { return c.nodes[2].group.Leader().ID == c.configs[1].NodeID })
	c.kill(0)
	c.kill(1)
	g = c.nodes[2].group
	c.await("a candidate that knows that it has lost", func() bool {
		if g.raft.State() == raft.Follower {
			g.Campaign()
		}
		return g.raft.State() == raft.Candidate && !g.Candidacy().Asks
	})
}

func TestCandidacyReportsRoleVotersAndTheEndOfTheLog(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.propose("a")
	leader := c.leader()
	for i, n := range c.nodes {
		c.await("the log to arrive", func() bool { return n.group.Candidacy().LastIndex == c.nodes[leader].group.Candidacy().LastIndex })
		s := n.group.Candidacy()
		if s.Voters != 3 || !s.Votes || s.Leads != (i == leader) || s.Follows == s.Leads || s.LastTerm != s.Term {
			t.Errorf("node %d of which %d leads: %+v", i, leader, s)
		}
		c.await("the leader to be known", func() bool { return n.group.Candidacy().Leader == c.configs[leader].NodeID })
	}
	c.kill(leader)
	c.start(leader)
	if s := c.nodes[leader].group.Candidacy(); s.LastTerm == 0 {
		t.Errorf("after a restart: %+v", s)
	}
}

func TestOnlyVotersThatStartTogetherCommitWhenAllHaveStarted(t *testing.T) {
	host := newCluster(t, 1, nil).nodes[0].host
	start := func(shard uint32) *Group {
		g := must(host.Start(shard, must(openToy(t.TempDir()))))
		t.Cleanup(func() { _ = g.Stop() })
		awaitCondition(t, "the election", g.IsLeader)
		return g
	}
	var held *Group
	err := host.StartTogether(func() error {
		held = start(testShard + 1)
		if _, err := start(0).Linearizable(t.Context()); err != nil {
			t.Errorf("shard 0 waits for the others: %v", err)
		}
		briefly, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := held.Linearizable(briefly); err == nil {
			t.Error("a group has committed before the others have started")
		}
		return start(testShard + 2).Stop() // a group that waits can be stopped
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range []*Group{held, start(testShard + 3)} {
		if _, err := g.Linearizable(t.Context()); err != nil {
			t.Errorf("shard %d: %v", g.Shard(), err)
		}
	}
}
