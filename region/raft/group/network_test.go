package group

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
)

// crooked is a relay in front of a node that flips a byte of what it passes on, now and then, for as long as it is told to.
type crooked struct {
	to    string
	flips atomic.Int64 // that are left
}

func (c *crooked) serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		there, err := net.Dial("tcp", c.to)
		if err != nil {
			conn.Close()
			continue
		}
		pass := func(to, from net.Conn, crooked bool) {
			defer to.Close()
			defer from.Close()
			buf := make([]byte, 4<<10)
			for passed := 0; ; {
				n, err := from.Read(buf)
				if err != nil {
					return
				}
				if passed += n; crooked && passed > 200 && c.flips.Add(-1) >= 0 {
					buf[n/2] ^= 4
				}
				if _, err := to.Write(buf[:n]); err != nil {
					return
				}
			}
		}
		go pass(there, conn, true)
		go pass(conn, there, false)
	}
}

// It has a follower reached through a relay that flips bytes: each is counted and none applied.
func TestAFlippedByteBetweenNodesIsCountedAndNotApplied(t *testing.T) {
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	c := newCluster(t, 3, nil)
	leader := c.leader()
	follower := (leader + 1) % 3
	way := &crooked{to: c.configs[follower].Members[follower].Address}
	go way.serve(relay)
	c.nodes[leader].host.Learn([]Member{{ID: c.configs[follower].NodeID, Address: relay.Addr().String()}}, nil)
	c.kill(follower) // so that the leader dials again
	c.start(follower)
	way.flips.Store(5)
	for i := range 200 {
		c.propose(string(rune('a'+i%26)) + "-command")
		if c.nodes[follower].host.DamagedFrames() >= 5 {
			break
		}
	}
	c.propose("last")
	c.await("the follower to have everything", func() bool { return c.nodes[follower].toy.count("last") > 0 })
	if n := c.nodes[follower].host.DamagedFrames(); n == 0 {
		t.Fatal("nothing was flipped")
	}
	a, b := c.nodes[leader].toy, c.nodes[follower].toy
	a.mu.Lock()
	defer a.mu.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	for index, command := range b.mu.Commands {
		if a.mu.Commands[index] != command {
			t.Errorf("index %d: the leader has %q, the follower %q", index, a.mu.Commands[index], command)
		}
	}
}

func TestAGroupReplicatesWithoutTrunks(t *testing.T) {
	c := newCluster(t, 3, nil)
	for _, n := range c.nodes[1:] {
		n.host.trunks.Close()
	}
	for i := range 5 {
		index := c.propose(fmt.Sprint(i))
		for _, n := range c.nodes {
			c.awaitApplied(n.group, index)
		}
	}
}

// Followers know what is committed long before an idle leader would repeat it.
func TestFollowersLearnSoonWhatIsCommitted(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.CommitTimeout = 100 * patience })
	for _, text := range []string{"a", "b"} {
		index := c.propose(text)
		c.await("all to have applied "+text, func() bool {
			for _, n := range c.nodes {
				if n.group.applied.get() < index {
					return false
				}
			}
			return true
		})
	}
}
