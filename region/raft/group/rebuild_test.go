package group

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/long"
)

// Only n0 and n1 have the last command when n1 is rebuilt and n0
// is away. n1 and n2 are a majority, but must not elect one of them.
func TestRebuiltReplicaVotesForNobodyWhoLacksWhatItForgot(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, nil)
	c.propose("before")
	c.leader()
	c.kill(2)
	c.propose("acknowledged by two")
	c.kill(0)
	c.kill(1)
	host, err := Open(c.configs[1])
	if err != nil {
		t.Fatal(err)
	}
	drop := func() error { return os.RemoveAll(filepath.Join(c.configs[1].Dir, "toy")) }
	cut := errors.New("cut short")
	if err := host.Rebuild(testShard, func() error { return cut }); !errors.Is(err, cut) {
		t.Fatal(err)
	}
	if err := host.ResumeRebuild(testShard, drop); err != nil {
		t.Fatal(err)
	}
	if err := host.Close(); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	founder := raft.RPC{Command: &raft.RequestVoteRequest{LastLogTerm: seedTerm}, RespChan: make(chan raft.RPCResponse, 1)}
	if !c.nodes[1].group.refuses(founder) {
		t.Error("it votes though it is known to have forgotten something")
	}
	c.start(2)
	c.nobodyLeads(1, 2)
	c.start(0)
	c.await("n1 to have everything again", func() bool { return c.nodes[1].toy.count("acknowledged by two") > 0 })
	c.propose("together")
	c.kill(0)
	c.propose("without n0")
	if c.nodes[1].toy.count("before") == 0 {
		t.Fatal("n1 is not whole")
	}
}
