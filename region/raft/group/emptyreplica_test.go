package group

import (
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/long"
)

// wipe has a node that doesn't run lose its disk.
func (c *cluster) wipe(i int) {
	c.t.Helper()
	if err := os.RemoveAll(c.configs[i].Dir); err != nil {
		c.t.Fatal(err)
	}
}

// nobodyLeads looks for a while that neither of two nodes leads.
func (c *cluster) nobodyLeads(a, b int) {
	c.t.Helper()
	silent := time.NewTimer(2 * time.Second)
	defer silent.Stop()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-silent.C:
			return
		case <-tick.C:
			if c.nodes[a].group.IsLeader() || c.nodes[b].group.IsLeader() {
				c.t.Fatal("a leader that lacks a command that was acknowledged")
			}
		}
	}
}

// Only n0 and n1 have the last command when n1 loses its disk and n0 is away. n1 and
// n2 are a majority, but must not elect one of them.
func TestAWipedMemberElectsNobodyWhoLacksWhatItForgot(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, nil)
	c.propose("before")
	c.await("n2 to hold something", func() bool { return c.nodes[2].toy.count("before") > 0 })
	c.kill(2)
	c.propose("acknowledged by two")
	c.kill(0)
	c.kill(1)
	c.wipe(1)
	c.start(1)
	c.start(2)
	c.nobodyLeads(1, 2)
	c.start(0)
	c.await("n1 to have everything again", func() bool { return c.nodes[1].toy.count("acknowledged by two") > 0 })
	c.propose("together")
	c.kill(0)
	c.propose("without n0")
}

// The first leader has lost its leadership before its first entry reached this member, and the third member is away.
func TestOnlyAFounderVotesForACandidateWithDataWhileEmpty(t *testing.T) {
	f := newFollower(t)
	request := &raft.RequestVoteRequest{RPCHeader: f.header, Term: 3, LastLogIndex: 2, LastLogTerm: 2}
	refuses := func() bool {
		return f.group().refuses(raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)})
	}
	if !refuses() {
		t.Error("a member that may have lost its disk votes")
	}
	f.group().host.MarkFounder()
	if refuses() {
		t.Error("a founder refuses its vote")
	}
}
