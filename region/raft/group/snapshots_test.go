package group

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

// lag has a member of three fall behind what the others' logs hold, with commands of some size, and starts it again.
func lag(t *testing.T, adjust func(*Config)) (c *cluster, behind int) {
	t.Helper()
	c = newCluster(t, 3, func(cfg *Config) {
		cfg.TrailingEntries = 1
		adjust(cfg)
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
	c.start(behind)
	return c, behind
}

func (c *cluster) installed() (n uint64) {
	for _, n1 := range c.nodes {
		n += n1.host.Snapshots().Installed
	}
	return n
}

// The leader sends a snapshot slowly, and takes newer ones meanwhile. It keeps the log entries that the lagging member
// needs after that snapshot, so the member needs no second one.
func TestTheLogIsRetainedWhileASlowSnapshotIsSent(t *testing.T) {
	long.Test(t, "it waits for elections and snapshots")
	c, behind := lag(t, func(cfg *Config) { cfg.SnapshotRate = 400 << 10 })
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
	c.awaitApplied(c.nodes[behind].group, last)
	if cuts < 3 {
		t.Fatalf("only %d snapshots were made while one was sent", cuts)
	}
	if n := c.installed(); n != 1 {
		t.Errorf("%d snapshots were installed", n)
	}
}
