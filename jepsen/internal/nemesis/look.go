package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// glanceWithin bounds a question whose answer only aims a fault. Without an answer, the fault hits another target.
const glanceWithin = time.Second

// operate calls f with a new client of the nodes of a region that run and are not frozen, as an operator's command would.
func (n *Nemesis) operate(r *cluster.Region, f func(*client.Client) error) error {
	awake := lists.Filter(r.Nodes, func(node *cluster.Node) bool { return node.Runs() && !n.machine(node).isFrozen() })
	if len(awake) == 0 {
		return fmt.Errorf("no node of %s runs", r.Name)
	}
	c, err := n.stage.Cluster.Client(awake, client.WithPatience(20*time.Second))
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}

// ownership returns a region's own view of who owns a shard.
func (n *Nemesis) ownership(ctx context.Context, r *cluster.Region, shard int) (view *watershedv1.ShardOwnership, err error) {
	err = n.operate(r, func(c *client.Client) error {
		answer, err := c.Ownership(ctx, uint32(shard))
		view, _ = lists.Find(answer.GetRegions(), func(v *watershedv1.ShardOwnership) bool { return v.GetRegion() == r.Name })
		return err
	})
	return view, err
}

// isBehind reports whether any region has a region down as behind in some shard. That one may not know it.
func (n *Nemesis) isBehind(ctx context.Context, r *cluster.Region) bool {
	behind := func(m *watershedv1.OwnershipMember) bool { return m.GetRegion() == r.Name && m.GetBehind() }
	for _, voter := range n.stage.Cluster.With(cluster.Present) {
		for shard := range n.stage.Cluster.Shards {
			if view, _ := n.ownership(ctx, voter, shard); slices.ContainsFunc(view.GetMembers(), behind) {
				return true
			}
		}
	}
	return false
}

// topology returns a region's own view of its nodes and shards.
func (n *Nemesis) topology(ctx context.Context, r *cluster.Region) (view *watershedv1.Region, err error) {
	err = n.operate(r, func(c *client.Client) error {
		answer, err := c.Topology(ctx)
		view, _ = lists.Find(answer.GetRegions(), func(v *watershedv1.Region) bool { return v.GetName() == r.Name })
		return err
	})
	return view, err
}

// owner returns the region that has the highest epoch of shard 0, as far as regions answer in time.
func (n *Nemesis) owner(ctx context.Context) *cluster.Region {
	within := operateWithin // while no fault lasts, only a busy machine delays the answer
	if n.stage.Journal.Any(func(f journal.Fault) bool { return f.End == 0 }) {
		within = glanceWithin
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	views := lists.Concurrently(n.stage.Cluster.DataRegions(), func(r *cluster.Region) *watershedv1.ShardOwnership {
		view, _ := n.ownership(ctx, r, 0) // a region that is away has none
		return view
	})
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, v := range views {
		if r := n.stage.Cluster.Region(v.GetOwner()); r != nil && v.GetEpoch() >= n.epoch {
			n.lastOwner, n.epoch = r, v.GetEpoch()
		}
	}
	return n.lastOwner
}

// leader returns the node that leads shard 0 in a region, or its first one if that is not known at once.
func (n *Nemesis) leader(ctx context.Context, r *cluster.Region) string {
	ctx, cancel := context.WithTimeout(ctx, glanceWithin)
	defer cancel()
	view, _ := n.topology(ctx, r)
	if shards := view.GetShards(); len(shards) > 0 && shards[0].GetLeader() != "" {
		return shards[0].GetLeader()
	}
	return r.Nodes[0].ID
}

// served returns why not every shard is served by one of some regions, or nil. With whole, all regions must also be members that
// are not behind.
func (n *Nemesis) served(ctx context.Context, by []*cluster.Region, whole bool) error {
	for shard := range n.stage.Cluster.Shards {
		var view *watershedv1.ShardOwnership
		for _, r := range by {
			if view, _ = n.ownership(ctx, r, shard); view.GetServes() {
				break
			}
		}
		members := lists.Count(view.GetMembers(), func(m *watershedv1.OwnershipMember) bool { return !m.GetJoining() && !m.GetBehind() })
		switch {
		case !view.GetServes():
			return fmt.Errorf("no region serves shard %d", shard)
		case whole && members < len(n.stage.Cluster.With(cluster.Present)):
			return fmt.Errorf("a region is behind in shard %d, or is no member: %v", shard, view.GetMembers())
		}
	}
	return nil
}

// placed returns why a region's nodes don't all have the replicas and votes of a plan or a later one, or nil.
func (n *Nemesis) placed(ctx context.Context, r *cluster.Region, plan uint64) error {
	view, err := n.topology(ctx, r)
	if err != nil {
		return fmt.Errorf("%s does not tell its topology", r.Name)
	}
	few := func(s *watershedv1.Shard) bool { return len(s.GetVoters()) < min(len(r.Nodes), 3) }
	if p := view.GetPlacement(); p.GetDone() < max(plan, p.GetPlan()) || slices.ContainsFunc(view.GetShards(), few) {
		return fmt.Errorf("%s has not carried out its plan %d, or a shard lacks a voter", r.Name, p.GetPlan())
	}
	return nil
}

// Settle waits until all is well: all nodes are ready and vote, and every shard has an owner whom no region lags behind. If that
// does not happen, it records a finding and returns false.
func (n *Nemesis) Settle(ctx context.Context, when string) bool {
	c := n.stage.Cluster
	return n.stage.Eventually(ctx, verdict.Drain, "all is to be well "+when, func(ctx context.Context) error {
		for _, node := range c.Nodes() {
			if err := node.Ready(ctx); err != nil {
				return err
			}
		}
		for _, r := range c.DataRegions() {
			if err := n.placed(ctx, r, 0); err != nil {
				return err
			}
		}
		return n.served(ctx, c.DataRegions(), true)
	})
}
