package region

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/backup"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
)

// lose ends a region of one node, and its disk. It holds the node's ports, at which nobody answers, for the next one.
func (c *cluster) lose() Listeners {
	c.t.Helper()
	c.stop(0)
	if err := os.RemoveAll(c.dir); err != nil {
		c.t.Fatal(err)
	}
	n := c.config.Nodes[0]
	return Listeners{listen(c.t, n.Raft), listen(c.t, n.GRPC), listen(c.t, n.HTTP)}
}

// A region that is restored, and whose checkpoint holds only what the others hold as well, has nothing in
// its ledger: neither a write nor the state that it came with.
func TestARestoredRegionThatLostNoWriteHasAnEmptyLedger(t *testing.T) {
	t.Parallel()
	_, proxy := s3.Serve(t)
	regions := newClusters(t, 1, 1, "a", "b", "c")
	a, b := regions[0], regions[1]
	for _, c := range regions {
		c.stop(0)
		c.config.Checkpoints = config.Checkpoints{URL: proxy.Place("test"), Interval: config.Duration(time.Hour)}
		c.start(0, Listeners{})
	}
	a.table(0, "name: drivers\ntype: owned\ndurability: quorum\n")
	here, there := scribe{a, "drivers"}, scribe{b, "drivers"}
	record := func(c *cluster) election.Record { return c.nodes[0].node.local.Get(0).State().Ownership().Record }
	until(t, "b to forget how it came to what it holds", func(context.Context) error {
		here.write(0, here.prepare(0, "k", put("first")))
		if r := record(b); r.Base < 3 {
			return fmt.Errorf("its log reaches back to %d", r.Base)
		}
		return nil
	})
	b.checkpoint("")
	here.write(0, here.prepare(0, "k", put("second")))

	ports, members := b.lose(), slices.Clone(a.config.Regions)
	members[1].Member = 4
	for _, c := range regions {
		c.config.Regions = members
		if c != b {
			c.stop(0)
			c.start(0, Listeners{})
		}
	}
	if err := backup.Restore(t.Context(), b.nodeConfig(0, checkpoint.Latest), testLogger()); err != nil {
		t.Fatal(err)
	}
	b.start(0, ports)
	until(t, "b to be a copy again", func(context.Context) error {
		if m, ok := record(b).Config().Member("b"); !ok || m.ID != 4 || m.Joining || m.Behind {
			return fmt.Errorf("%v", record(b).Config())
		}
		return nil
	})
	if got := there.get(0, "k"); got != "second" {
		t.Errorf("the table has %q", got)
	}
	if sizes, err := b.nodes[0].node.owners.Shard(0).Sizes(); err != nil || sizes.Conflicts > 0 {
		t.Errorf("its ledger has %d entries: %v", sizes.Conflicts, err)
	}
}
