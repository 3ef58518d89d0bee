package group

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

// older is a listener that turns away what a build before the files of snapshots had a way of their own does not know.
type older struct{ net.Listener }

func (l older) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		head := make([]byte, 4)
		if _, err := io.ReadFull(conn, head); err != nil {
			conn.Close()
			continue
		}
		if string(head) == "WSTP" {
			_, _ = conn.Write([]byte{2}) // not a valid first frame
			conn.Close()
			continue
		}
		return &begun{conn, head}, nil
	}
}

// begun is a connection whose first bytes were read.
type begun struct {
	net.Conn
	head []byte
}

func (c *begun) Read(p []byte) (int, error) {
	if len(c.head) > 0 {
		n := copy(p, c.head)
		c.head = c.head[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// lag has a member of three fall behind what the others' logs hold, with commands of some size, and starts it again.
func lag(t *testing.T, adjust func(*Config), start func(c *cluster, behind int)) (c *cluster, behind int) {
	t.Helper()
	c = newCluster(t, 3, func(cfg *Config) {
		cfg.TrailingEntries = 1
		if adjust != nil {
			adjust(cfg)
		}
	})
	c.propose("first")
	behind = (c.leader() + 1) % 3
	c.kill(behind)
	for i := range 20 {
		c.propose(fmt.Sprintf("c%d-%s", i, strings.Repeat("x", 10<<10)))
	}
	for _, n := range c.nodes {
		if n != nil {
			if err := n.group.Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
	}
	start(c, behind)
	return c, behind
}

func (c *cluster) installed() (n uint64) {
	for _, n1 := range c.nodes {
		n += n1.host.Snapshots().Installed
	}
	return n
}

func TestAnOlderNodeGetsTheWholeSnapshot(t *testing.T) {
	c, behind := lag(t, nil, func(c *cluster, behind int) {
		cfg := c.configs[behind]
		l, err := net.Listen("tcp", cfg.Members[behind].Address)
		if err != nil {
			c.t.Fatal(err)
		}
		cfg.Listener = older{l}
		c.startWith(behind, cfg)
	})
	last := c.propose("last")
	c.await("the node that was behind", func() bool { return c.nodes[behind].group.applied.get() >= last })
	for _, n := range c.nodes {
		if s := n.host.Snapshots(); s.Sent != 0 {
			t.Errorf("%d bytes went beside Raft's own message", s.Sent)
		}
	}
	if c.installed() == 0 {
		t.Error("it caught up without a snapshot")
	}
}

// The leader sends a snapshot slowly, and takes newer ones meanwhile. It keeps the log entries that the lagging member
// needs after that snapshot, so the member needs no second one.
func TestTheLogIsRetainedWhileASlowSnapshotIsSent(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c, behind := lag(t, func(cfg *Config) { cfg.SnapshotRate = 400 << 10 }, (*cluster).start)
	leader := c.leader()
	lead := c.nodes[leader]
	c.await("a transfer", func() bool { return lead.host.Snapshots().Waiting > 0 })
	cuts := 0
	for i := 0; lead.host.Snapshots().Waiting > 0; i++ {
		c.propose(fmt.Sprint("meanwhile", i))
		if err := lead.group.Snapshot(); err != nil {
			t.Fatal(err)
		}
		cuts++
	}
	last := c.propose("last")
	c.await("the node that was behind", func() bool { return c.nodes[behind].group.applied.get() >= last })
	if cuts < 3 {
		t.Fatalf("only %d snapshots were made while one was sent", cuts)
	}
	if n := c.installed(); n != 1 {
		t.Errorf("%d snapshots were installed", n)
	}
}
