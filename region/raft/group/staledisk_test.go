package group

import (
	"net"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// fixedStarts is a StartCounter whose counts never change.
type fixedStarts struct {
	own uint64            // what this node's folder says
	of  map[string]uint64 // what the region says, by node
}

func (s fixedStarts) StartCount(node string) (count uint64, known bool) { return s.of[node], true }
func (s fixedStarts) IsStale(_ string, count uint64) bool               { return count > s.own }

// An old copy is asked for its vote by a member that it doesn't know, since that was added after the copy was made. It asks that one about
// itself first, as any other, and gives no vote.
func TestAStaleDiskGivesNoVoteToANodeThatItDoesNotKnow(t *testing.T) {
	c := newCluster(t, 2, nil)
	c.propose("a")
	for i := range c.nodes {
		c.kill(i)
		c.configs[i].Members = c.configs[i].Members[i : i+1]
		c.configs[i].Starts = fixedStarts{own: 1, of: map[string]uint64{"n0": 1, "n1": 2}}
	}
	x := &c.configs[1]
	x.HeartbeatTimeout, x.ElectionTimeout, x.LeaderLeaseTimeout = time.Hour, time.Hour, time.Hour // it asks for no votes itself
	c.start(1)
	c.start(0)
	c.await("the old copy to be found", func() bool {
		if c.nodes[0].group.IsLeader() {
			t.Fatal("a member leads by the vote of an old copy")
		}
		return c.nodes[1].host.StaleDisk()
	})
}

// A node that starts or stops has a listener, but nothing that answers questions. An old copy that asks it just then asks again later.
func TestAStaleDiskGivesNoVoteToANodeThatRefusedItsQuestion(t *testing.T) {
	c := newCluster(t, 2, nil)
	c.propose("a")
	for i := range c.nodes {
		c.kill(i)
		c.configs[i].Starts = fixedStarts{own: 1, of: map[string]uint64{"n0": 1, "n1": 2}}
	}
	n0 := c.configs[0]
	l, err := net.Listen("tcp", n0.Members[0].Address)
	if err != nil {
		t.Fatal(err)
	}
	starting := transport.NewListener(l, transport.ListenerConfig{
		Deployment: n0.Deployment, Region: n0.Region, Node: n0.NodeID, Addresses: transport.NewAddressBook(), Logger: n0.Logger,
	})
	defer starting.Close()
	x := &c.configs[1]
	x.HeartbeatTimeout, x.ElectionTimeout, x.LeaderLeaseTimeout = time.Hour, time.Hour, time.Hour // it asks for no votes itself
	c.start(1)
	check := c.nodes[1].host.diskCheck
	c.await("the question to be refused", func() bool {
		check.mu.Lock()
		defer check.mu.Unlock()
		return check.mu.tried["n0"]
	})
	starting.Close()
	c.start(0)
	c.await("the old copy to be found", func() bool {
		if c.nodes[0].group.IsLeader() {
			t.Fatal("a member leads by the vote of an old copy")
		}
		return c.nodes[1].host.StaleDisk()
	})
}

// All nodes of a group were replaced since their configurations were written, so that none names another one. After a power cut they find each
// other by the addresses in the group's log, and exchange votes.
func TestMembersFindEachOtherByTheAddressesInTheirLog(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c := newCluster(t, 3, func(cfg *Config) { cfg.Starts = fixedStarts{own: 1, of: map[string]uint64{"n0": 1, "n1": 1, "n2": 1}} })
	c.leader()
	c.propose("a")
	for i := range c.nodes {
		c.kill(i)
		c.configs[i].Members = c.configs[i].Members[i : i+1]
	}
	for i := range c.nodes {
		c.start(i)
	}
	c.leader()
	c.propose("b")
}

// A member on an old copy may have forgotten the term at which it elected the current leader. The one before, who is cut off from that leader,
// would read old values by its word: it gives none.
func TestAStaleDiskReportsNoTermForReads(t *testing.T) {
	counts := map[string]uint64{"n0": 2, "n1": 2, "n2": 2}
	c := newCluster(t, 3, func(cfg *Config) { cfg.Starts = fixedStarts{own: 2, of: counts} })
	c.propose("a")
	lead := c.leader()
	w := (lead + 1) % 3
	says := func() (toAll, toLeader uint64) {
		x := c.nodes[w]
		return x.host.termOf(c.configs[lead].NodeID, testShard), x.group.TermProof().Term
	}
	c.await("its word", func() bool {
		a, b := says()
		return a > 0 && b > 0
	})
	c.kill(w)
	c.configs[w].Starts = fixedStarts{own: 1, of: counts}
	c.start(w)
	c.await("the old copy to be found, and to follow the leader", func() bool {
		if a, b := says(); a > 0 || b > 0 {
			t.Fatalf("it says that it is at term %d, and %d with a read", a, b)
		}
		return c.nodes[w].host.StaleDisk() && c.nodes[w].group.Leader().ID != ""
	})
}
