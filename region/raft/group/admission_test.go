package group

import (
	"path/filepath"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

// comesBack starts a node whose disk was lost.
func (c *cluster) comesBack(i int) {
	c.t.Helper()
	cfg := c.configs[i]
	toy, err := openToy(filepath.Join(cfg.Dir, "toy"))
	if err != nil {
		c.t.Fatal(err)
	}
	host, err := Open(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[i] = &node{host: host, toy: toy}
	c.nodes[i].group, err = host.Await(testShard, toy)
	if err != nil {
		c.t.Fatal(err)
	}
}

// Only n0 and n1 have the last command when n1 loses its disk. It is sent nothing while it counts as one of them: a part of the log
// would let it elect n2, or be elected, without the rest.
func TestAWipedMemberIsSentNothingUntilItIsAdmitted(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, nil)
	c.propose("before")
	c.leader()
	c.kill(2)
	c.propose("acknowledged by two")
	c.kill(1)
	c.wipe(1)
	c.comesBack(1)
	c.nodes[0].group.Campaign()
	if !c.nodes[1].group.AwaitsAdmission() || c.nodes[1].group.raft.LastIndex() != 0 {
		t.Error("it takes part")
	}
	c.start(2)
	lead := c.leader() // of n0 and n2
	if c.nodes[lead].toy.count("acknowledged by two") == 0 {
		t.Fatalf("n%d leads without what was acknowledged", lead)
	}
	c.alter(Demote, 1)
	if err := c.nodes[1].group.Admit(); err != nil {
		t.Fatal(err)
	}
	c.await("n1 to have everything", func() bool { return c.nodes[1].toy.count("acknowledged by two") > 0 })
	c.alter(Promote, 1)
	c.propose("together")
	c.kill(c.leader())
	c.propose("without one of the others")
}

// Members that hold nothing found their group when they are told to, once.
func TestEmptyMembersFoundTheirGroupOnce(t *testing.T) {
	configs, listeners := testConfigs(t, 3, nil)
	c := &cluster{t: t, configs: configs, nodes: make([]*node, 3)}
	t.Cleanup(c.close)
	for i := range c.nodes {
		listeners[i].Close()
		c.comesBack(i)
	}
	for _, n := range c.nodes {
		for range 2 {
			if err := n.group.Begin(n.host.cfg.seats()); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.propose("first")
	c.kill(1)
	c.comesBack(1)
	if c.nodes[1].group.AwaitsAdmission() {
		t.Error("a member that holds something awaits admission")
	}
	c.await("n1 to follow", func() bool { return c.nodes[1].toy.count("first") > 0 })
}
