package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The faults that change the number of regions.
const (
	addRegion     = "add-region"
	removeRegion  = "remove-region"
	abandonRegion = "abandon-region"
)

var regionFaults = []Kind{
	{Name: "region-loss", About: "a region dies with its broker, and its producers return `by` later than it does",
		harm: harmless, weight: 3,
		alone: true, final: true, takes: oneRegion, by: span, plan: planRegionLoss, play: loseRegion},
	{Name: addRegion, About: "a region is added", Operation: true, Reshapes: true, weight: 3, alone: true, final: true, takes: nothing,
		plan: planAddition, play: (*act).addRegion},
	{Name: removeRegion, About: "a region is removed as planned; if it is one of two, another is added first", Operation: true,
		Reshapes: true, weight: 3,
		alone: true, final: true, takes: oneRegion, plan: planRemoval, play: removal((*act).retire)},
	{Name: abandonRegion, About: "the same, but it dies, its logs are read from copies, and it is removed by force", Needs: Copies,
		Reshapes: true, weight: 3, alone: true, final: true, takes: oneRegion, plan: planRemoval, play: removal((*act).abandon)},
}

// leastRegions is how many regions with data a removal leaves, so that all later faults can be played.
const leastRegions = 2

// Spares returns how many regions the steps of a schedule add.
func Spares(s schedule.Schedule) (added int) {
	present := len(s.Topology.Regions())
	for _, step := range s.Steps {
		removes := step.Fault == removeRegion || step.Fault == abandonRegion
		if step.Fault == addRegion || (removes && present <= leastRegions) {
			added++
			present++
		}
		if removes {
			present--
		}
	}
	return added
}

// planRegionLoss makes the loss, or the time without producers after it, long enough for the promise of service.
func planRegionLoss(p *planner, s *schedule.Step) bool {
	s.By = p.long().String()
	if p.random.IntN(2) == 0 {
		s.For = p.long()
		s.By = "0s"
	}
	return p.oneRegion(s) && len(p.Topology.Regions()) > 1
}

func planAddition(p *planner, s *schedule.Step) bool {
	s.For = 0
	return len(p.Topology.Unused()) > 0
}

func planRemoval(p *planner, s *schedule.Step) bool {
	return p.oneRegion(s) && len(p.Topology.Regions()) > 1
}

// divert sends a region's producers away, and gives their last records time to arrive.
func (a *act) divert(r *cluster.Region) {
	a.stage.Divert(r.Name, true)
	clock.Sleep(a.ctx, time.Second)
}

// serversOf returns a region's broker, and its mirror if it has one.
func (a *act) serversOf(r *cluster.Region) []stage.Server {
	servers := []stage.Server{a.stage.Servers[stage.Broker(r.Name)], a.stage.Servers[stage.Mirror(r.Name)]}
	return lists.Filter(servers, func(s stage.Server) bool { return s != nil })
}

// loseRegion cuts a region off just before it dies. Its producers write to the last, so it takes events with it that only its own
// consumers have seen in rows.
func loseRegion(a *act) error {
	lost := a.hit()[0].Region
	inside, outside := append(lost.Nodes.IDs(), stage.Broker(lost.Name)), a.resolve(a.ctx, []string{rest}, a.on)
	for _, r := range a.stage.Cluster.LogRegions() {
		if r != lost {
			outside = append(outside, stage.Mirror(r.Name))
		}
	}
	heal := a.injure(injury{harm: kills, on: inside})
	mend := a.bothWays(inside, outside, cut)
	clock.Sleep(a.ctx, cutBeforeDeath)
	a.stage.Divert(lost.Name, true)
	defer a.stage.Divert(lost.Name, false)
	start := a.keepDown(lost.Nodes)
	lost.Nodes.Kill()
	for _, server := range a.serversOf(lost) {
		server.Kill()
	}
	mend()
	err := a.replaceOwner()
	a.last()
	for _, server := range a.serversOf(lost) {
		err = errors.Join(err, server.Run(a.ctx))
	}
	err = errors.Join(err, start())
	heal()
	clock.Sleep(a.ctx, time.Duration(a.by))
	return err
}

// inOrder does the steps of a procedure, up to the first that fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// settle waits until all is well in the middle of a procedure, or at its end.
func (a *act) settle() error {
	if !a.Settle(a.ctx, "in "+a.kind.Name) {
		return errAbandoned
	}
	return nil
}

// command repeats an operator's command in a region until it succeeds.
func (a *act) command(what string, in *cluster.Region, give func(context.Context, *client.Client) error) error {
	return a.await(verdict.Drain, what, func(ctx context.Context) error {
		return a.operate(in, func(c *client.Client) error { return give(ctx, c) })
	})
}

// addRegion follows docs/operations/regions.md, "Add a region".
func (a *act) addRegion() error {
	first := a.stage.Cluster.DataRegions()[0]
	added := a.stage.Cluster.With(cluster.Spare)[0]
	start := a.keepDown(added.Nodes)
	for _, node := range added.Nodes {
		node.Install(first.Nodes[0].Binary())
	}
	added.Member = a.unusedMember()
	added.SetStanding(cluster.Present)
	var missing []string
	enter := func() error {
		return a.command(added.Name+" is to be added", first, func(ctx context.Context, c *client.Client) (err error) {
			missing, err = c.AddRegion(ctx, added.Name)
			return err
		})
	}
	heedWarning := func() error {
		if len(missing) == 0 || a.stage.HasQuorumCatalog() {
			return nil
		}
		return a.confirmAddition(added, first)
	}
	if err := inOrder(func() error { return a.rollBeside(added) }, enter, start, heedWarning, a.settle); err != nil {
		return err
	}
	a.stage.Divert(added.Name, false)
	a.saw(a.kind.Name == addRegion, "%s has joined as member %d", added.Name, added.Member)
	return nil
}

// confirmAddition does what `region add --wait` does in the formats in which a takeover can undo an addition.
func (a *act) confirmAddition(added, in *cluster.Region) error {
	return a.command("the addition of "+added.Name+" is to be durable", in, func(ctx context.Context, c *client.Client) error {
		missing, err := c.AddRegion(ctx, added.Name)
		if len(missing) > 0 {
			return fmt.Errorf("it is not confirmed by %v", missing)
		}
		return err
	})
}

// removal returns a fault that follows docs/operations/regions.md, "Remove a region for good". The region's broker stays, since the
// checkers read it.
func removal(leave func(a *act, gone, heir *cluster.Region) error) func(*act) error {
	return func(a *act) error {
		gone := a.hit()[0].Region
		a.update(func(f *journal.Fault) { f.Removes = true })
		if len(a.stage.Cluster.DataRegions()) <= leastRegions {
			if err := a.addRegion(); err != nil {
				return err
			}
		}
		heir := a.next(gone)
		if err := leave(a, gone, heir); err != nil {
			return err
		}
		gone.SetStanding(cluster.Removed)
		gone.Nodes.Kill()
		a.mu.Lock()
		a.lastOwner = heir
		a.mu.Unlock()
		a.saw(true, "%s is removed", gone.Name)
		return a.settle()
	}
}

// retire removes a region that is well.
func (a *act) retire(gone, heir *cluster.Region) error {
	a.divert(gone)
	a.last()
	if err := a.awaitRead(gone, heir); err != nil {
		return err
	}
	return a.command(gone.Name+" is to be removed", heir, func(ctx context.Context, c *client.Client) error {
		if err := a.gather(ctx, c, heir); err != nil {
			return err
		}
		jobs, err := c.ListJobs(ctx)
		if err != nil {
			return err
		}
		// The region's part of a regional job is lost with it, which only --force accepts.
		_, err = c.RemoveRegion(ctx, gone.Name, slices.ContainsFunc(jobs, func(j *watershedv1.Job) bool { return j.GetRegional() != nil }))
		return err
	})
}

// abandon removes a region whose nodes have died. Its producers write on for a while, and those records must come through the mirrors.
func (a *act) abandon(gone, heir *cluster.Region) error {
	a.update(func(f *journal.Fault) { f.Abandoned = true })
	a.keepDown(gone.Nodes) // for good
	gone.Nodes.Kill()
	if err := a.replaceOwner(); err != nil {
		return err
	}
	a.last()
	a.divert(gone)
	if err := a.awaitRead(gone, heir); err != nil {
		return err
	}
	return a.command(gone.Name+" is to be removed by force", heir, func(ctx context.Context, c *client.Client) error {
		_, err := c.RemoveRegion(ctx, gone.Name, true)
		return err
	})
}

// gather flips all shards to a region, and empties the ledgers. No elastic workload writes to a table, so these
// only list the states that a restore has replaced.
func (a *act) gather(ctx context.Context, c *client.Client, to *cluster.Region) error {
	for shard := range a.stage.Cluster.Shards {
		if view, _ := a.ownership(ctx, to, shard); view.GetServes() {
			continue
		}
		if _, err := c.Flip(ctx, uint32(shard), to.Name); err != nil {
			return err
		}
	}
	ledger, err := c.Conflicts(ctx, &watershedv1.ConflictsRequest{})
	for _, lost := range ledger.GetConflicts() {
		if _, err := c.DiscardConflict(ctx, lost.GetId(), "no client has written it"); err != nil {
			return err
		}
	}
	return err
}

// awaitRead waits until each job has all events of an origin in a region. The checkers count them all.
func (a *act) awaitRead(origin, in *cluster.Region) error {
	return a.command("the logs of "+origin.Name+" are to be read", in, func(ctx context.Context, c *client.Client) error {
		jobs, err := c.ListJobs(ctx)
		for _, j := range jobs {
			shown, err := c.ShowJobBriefly(ctx, j.GetName())
			if err != nil {
				return err
			}
			if err := a.hasRead(ctx, shown.GetJob(), origin); err != nil {
				return fmt.Errorf("%s: %w", j.GetName(), err)
			}
		}
		return err
	})
}

func (a *act) hasRead(ctx context.Context, j *watershedv1.Job, origin *cluster.Region) error {
	inputs := a.stage.Inputs()
	for _, source := range j.GetSources() {
		p := source.GetPoint()
		if p.GetRegion() != origin.Name || inputs[p.GetTopic()] == nil {
			continue
		}
		end, err := inputs[p.GetTopic()].EndOf(ctx, origin.Name, int(p.GetPartition()))
		if err != nil {
			return err
		}
		if p.GetOffset() < end {
			return fmt.Errorf("it is at %d of %d in %s/%d", p.GetOffset(), end, p.GetTopic(), p.GetPartition())
		}
	}
	return nil
}
