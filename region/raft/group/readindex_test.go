package group

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Reads write nothing to the log, and those that come together share their checks of leadership.
func TestReadsShareRoundsAndWriteNothing(t *testing.T) {
	c := newCluster(t, 3, nil)
	group := c.nodes[c.leader()].group
	c.propose("x")
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c.await("a first read", func() bool { _, err := group.Linearizable(ctx); return err == nil })
	before := group.raft.LastIndex()
	var reads sync.WaitGroup
	errs := make([]error, 500)
	for i := range errs {
		reads.Go(func() { _, errs[i] = group.Linearizable(ctx) })
	}
	reads.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	if after := group.raft.LastIndex(); after != before {
		t.Errorf("reads wrote entries %d to %d", before+1, after)
	}
	if rounds := group.reads.rounds.Load(); rounds > 250 {
		t.Errorf("%d rounds for 500 reads at a time", rounds)
	}
}

// A leader that was replaced finds no majority at its term, though the others answer it.
func TestADeposedLeaderFindsNoQuorumAtItsTerm(t *testing.T) {
	c := newCluster(t, 3, nil)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for round := range 3 {
		old := c.leader()
		deposed, transferee := c.nodes[old].group, c.nodes[(old+1)%3].group
		term := deposed.raft.CurrentTerm()
		c.await("agreement with the leader", func() bool { return deposed.quorumAtTerm(ctx, term) })
		c.await("a later term", func() bool {
			if transferee.raft.CurrentTerm() == term {
				transferee.Campaign()
			}
			for i, n := range c.nodes {
				if i != old && n.group.raft.CurrentTerm() == term {
					return false
				}
			}
			return true
		})
		if deposed.quorumAtTerm(ctx, term) { // as it would ask if it had not heard of it
			t.Fatalf("round %d: others are said to be at term %d, which they have left", round, term)
		}
	}
}

// A read that a follower sends on needs nobody else's word, as long as the follower knows of no later term.
func TestAForwardedReadNeedsOnlyTheTermOfItsTermProof(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.leader()
	group := c.nodes[leader].group
	follower := c.nodes[(leader+1)%3].group
	c.await("the follower to report the term", func() bool { return follower.TermProof().Term == group.raft.CurrentTerm() })
	index := c.propose("x")
	if commit, ok := group.proven(follower.TermProof()); !ok || commit < index {
		t.Errorf("commit index %d, %v, behind a command at %d", commit, ok, index)
	}
	later := follower.TermProof()
	later.Term++
	for name, w := range map[string]TermProof{
		"nobody": {}, "one of a later term": later, "a stranger": {Node: "n9", Term: later.Term - 1}, "the leader itself": group.TermProof(),
	} {
		if _, ok := group.proven(w); ok {
			t.Errorf("%s is taken for a term proof", name)
		}
	}
}

// Where the others don't say their terms, Raft's own check is made.
func TestReadsGoOnWithoutTerms(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.nodes[c.leader()]
	for _, n := range c.nodes {
		if err := n.host.terms.Close(); err != nil {
			t.Fatal(err)
		}
	}
	index := c.propose("x")
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if leader.group.quorumAtTerm(ctx, leader.group.raft.CurrentTerm()) {
		t.Error("nobody answers, and a majority agrees")
	}
	c.await("a read", func() bool {
		at, err := leader.group.Linearizable(ctx)
		return err == nil && at >= index
	})
}

// BenchmarkReadIndex compares the two ways to be sure of leadership, in a group that is written to all the time.
func BenchmarkReadIndex(b *testing.B) {
	c := newCluster(b, 3, nil)
	group := c.nodes[c.leader()].group
	ctx, stop := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	for range 4 {
		writing.Go(func() {
			for ctx.Err() == nil {
				_, _, _ = group.Propose(ctx, []byte("x")) // it is the load that counts
			}
		})
	}
	defer writing.Wait()
	defer stop()
	for _, way := range []struct {
		name  string
		check func(term uint64) bool
	}{
		{"terms", func(term uint64) bool { return group.quorumAtTerm(ctx, term) }},
		{"heartbeats", func(term uint64) bool { return group.verifyByHeartbeats(ctx, term, time.Now()) == nil }},
	} {
		b.Run(way.name, func(b *testing.B) {
			b.ReportAllocs()
			var took []float64
			for b.Loop() {
				start := time.Now()
				if !way.check(group.raft.CurrentTerm()) {
					b.Fatal("it does not lead any more")
				}
				took = append(took, float64(time.Since(start).Microseconds()))
			}
			slices.Sort(took)
			b.ReportMetric(took[len(took)/2], "p50-us")
			b.ReportMetric(took[len(took)*99/100], "p99-us")
		})
	}
}

// A grant of a lease rests on this check, so it must fail for a node that only believes that it leads.
func TestACheckOfLeadershipNeedsAMajorityAtTheTerm(t *testing.T) {
	const lease = 10 * time.Second
	c := newCluster(t, 3, func(cfg *Config) { cfg.HeartbeatTimeout, cfg.LeaderLeaseTimeout = lease, lease })
	c.nodes[0].group.Campaign()
	c.propose("a")
	at := c.leader()
	leader, follower := c.nodes[at].group, c.nodes[(at+1)%3].group
	passes := func(g *Group, term uint64) bool { return g.CheckLeadership(term)(t.Context()) }
	c.await("a check that passes", func() bool { return passes(leader, leader.Term()) })
	if passes(leader, leader.Term()+1) || passes(follower, follower.Term()) {
		t.Error("a check passes for another term, or on a follower")
	}
	c.await("a check that passes", func() bool { return passes(leader, leader.Term()) })
	asked, other := (at+1)%3, (at+2)%3
	if confirmers := *leader.reads.confirmers.Load(); confirmers[0] != raft.ServerID(c.nodes[asked].group.host.cfg.NodeID) {
		asked, other = other, asked
	}
	c.kill(asked)
	if passes(leader, leader.Term()) {
		t.Error("a check has asked more voters than a majority needs")
	}
	c.await("a check that the other voter passes", func() bool { return passes(leader, leader.Term()) })
	c.kill(other)
	if passes(leader, leader.Term()) {
		t.Error("a check passes without a majority")
	}
}
