package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var operatorFaults = []Kind{
	{Name: "flip", About: "some shards, or all, are handed to a region",
		harm: harmless, Operation: true, weight: 4, takes: oneRegion, plan: planFlip, play: flip},
	{Name: "takeover", About: "a region is cut off and dies, and the others take over",
		harm: kills, weight: 3, alone: true, takes: oneRegion,
		plan: planLoss(true), play: takeover},
	{Name: "force", About: "one of two regions is cut off and dies, and an operator forces a takeover",
		harm: kills, weight: 3, alone: true, final: true,
		takes: oneRegion, plan: planLoss(false), play: takeover},
	{Name: "split", About: "the same, but the region lives on behind the cut",
		harm: kills, weight: 3, alone: true, final: true, takes: oneRegion,
		plan: planLoss(false), play: split},
	{Name: "drain", About: "a node is added, another is drained and taken back, and the first is removed",
		harm: harmless, Operation: true, alone: true, final: true,
		takes: spareNode, plan: (*planner).spareNode, play: drain},
	{Name: "restore", About: "a region loses all disks, and is restored from its checkpoint", Operation: true,
		Needs: Bucket, weight: 3, alone: true, final: true,
		takes: oneRegion, plan: planRestore, play: restore},
}

// operateWithin bounds an operator's command among other faults.
const operateWithin = 8 * time.Second

func planFlip(p *planner, s *schedule.Step) bool {
	s.On, s.For = []string{p.pick(follower, p.region())}, 0
	return len(p.Topology.Regions()) > 1
}

func flip(a *act) error {
	ctx, cancel := context.WithTimeout(a.ctx, operateWithin)
	defer cancel()
	to, shards := a.hit()[0].Region, a.random.Perm(a.stage.Cluster.Shards)
	if a.random.IntN(3) == 0 {
		shards = shards[:1+a.random.IntN(len(shards))]
	}
	errs := lists.Concurrently(shards, func(shard int) error {
		return a.operate(to, func(c *client.Client) error { _, err := c.Flip(ctx, uint32(shard), to.Name); return err })
	})
	a.missed(errs[0])
	moved := lists.Count(errs, func(err error) bool { return err == nil })
	a.saw(moved > 0, "%d of %d shards have moved", moved, len(shards))
	return nil
}

func planLoss(automatic bool) func(*planner, *schedule.Step) bool {
	return func(p *planner, s *schedule.Step) bool {
		s.On = []string{owner}
		return len(p.Topology.Regions()) > 1 && p.Topology.TakesOver() == automatic
	}
}

// cutBeforeDeath is how long a region runs on alone before it is killed.
const cutBeforeDeath = 400 * time.Millisecond

// isolate cuts a region off from all others. Meanwhile it acknowledges writes that nobody else gets.
func (a *act) isolate() (mend func() int64) {
	mend = a.bothWays(a.on, a.resolve(a.ctx, []string{rest}, a.on), cut)
	clock.Sleep(a.ctx, cutBeforeDeath)
	return mend
}

func takeover(a *act) error {
	mend, start := a.isolate(), a.keepDown(a.hit())
	a.hit().Kill()
	mend()
	err := a.replaceOwner()
	a.last()
	return errors.Join(err, start())
}

func split(a *act) error {
	defer a.isolate()()
	err := a.replaceOwner()
	a.last()
	return err
}

// replaceOwner waits until the other regions serve all shards without the one that is hit. Where they can't by themselves, it
// forces them.
func (a *act) replaceOwner() error {
	lost := a.hit()[0].Region
	others := slices.DeleteFunc(a.stage.Cluster.DataRegions(), func(r *cluster.Region) bool { return r == lost })
	if len(others) == 0 {
		return errors.New("there is no other region")
	}
	forced := !a.takesOver()
	err := a.await(verdict.Service, "another region is to serve all shards", func(ctx context.Context) error {
		// A second fault can leave the only survivor behind. It may lack confirmed writes then, and must not take over by itself.
		forced = forced || (a.kind.Operation && len(a.companions) > 0 && len(others) == 1 && a.isBehind(ctx, others[0]))
		if forced {
			a.update(func(f *journal.Fault) { f.Forced = true })
			if err := a.leaveOut(ctx, lost, others[0]); err != nil {
				return err
			}
		}
		return a.served(ctx, others, false)
	})
	a.saw(err == nil, "all shards are served without %s", lost.Name)
	return err
}

// leaveOut forces the shards of which a lost region is still a member. For some seconds after the loss a force is refused, or changes nothing.
func (a *act) leaveOut(ctx context.Context, lost, to *cluster.Region) error {
	shards := make([]int, a.stage.Cluster.Shards)
	for i := range shards {
		shards[i] = i
	}
	return errors.Join(lists.Concurrently(shards, func(shard int) error {
		isMember := func() bool {
			view, err := a.ownership(ctx, to, shard)
			return err != nil || slices.ContainsFunc(view.GetMembers(), func(m *watershedv1.OwnershipMember) bool { return m.GetRegion() == lost.Name })
		}
		if !isMember() {
			return nil
		}
		if err := a.force(ctx, to, uint32(shard)); isMember() {
			return errors.Join(fmt.Errorf("shard %d has not left %s out", shard, lost.Name), err)
		}
		return nil
	})...)
}

func (a *act) force(ctx context.Context, to *cluster.Region, shard uint32) error {
	return a.operate(to, func(c *client.Client) error {
		cost, err := c.Force(ctx, shard, to.Name, true)
		if err != nil {
			return err
		}
		a.update(func(f *journal.Fault) { f.Lacking = f.Lacking || cost.GetUnknown() })
		_, err = c.Force(ctx, shard, to.Name, false)
		return err
	})
}

// drain needs one node more, which takes the replicas. That one is removed in the end.
func drain(a *act) error {
	node := a.hit()[0]
	guest, err := node.Region.NewNode(fmt.Sprintf("%s-guest-%d", node.Region.Name, a.stage.Journal.Now().Milliseconds()))
	if err != nil {
		return err
	}
	guest.Join = true
	guest.Install(node.Binary())
	if err := guest.Start(); err != nil {
		return err
	}
	defer guest.Kill()
	add := func(c *client.Client, ctx context.Context, id string) (*watershedv1.NodeResponse, error) {
		n := map[string]*cluster.Node{node.ID: node, guest.ID: guest}[id]
		return c.AddNode(ctx, &watershedv1.AddNodeRequest{Id: n.ID, Raft: n.Raft, Grpc: n.GRPC, Http: n.HTTP})
	}
	if err := a.place("added", guest, add); err != nil {
		return err
	}
	if err := a.place("drained", node, (*client.Client).DrainNode); err != nil {
		return err
	}
	a.saw(true, "its replicas have moved to %s", guest.ID)
	a.last()
	if err := a.place("taken back", node, add); err != nil {
		return err
	}
	return a.place("removed", guest, (*client.Client).RemoveNode)
}

// place gives a command about a node, and waits until its region has moved the replicas.
func (a *act) place(what string, node *cluster.Node, command func(*client.Client, context.Context, string) (*watershedv1.NodeResponse, error)) error {
	var answer *watershedv1.NodeResponse
	return a.await(verdict.Drain, node.ID+" is to be "+what, func(ctx context.Context) error {
		if answer == nil {
			if err := a.operate(node.Region, func(c *client.Client) (err error) { answer, err = command(c, ctx, node.ID); return err }); err != nil {
				return err
			}
		}
		return a.placed(ctx, node.Region, answer.GetPlacement().GetPlan())
	})
}

func planRestore(p *planner, s *schedule.Step) bool {
	s.On = []string{p.pick(owner, p.region())}
	return len(p.Topology.Regions()) > 1
}

// restore follows docs/operations/restore.md, "One of several regions".
func restore(a *act) error {
	lost := a.hit()[0].Region
	forgot := journal.Amnesia{Region: lost.Name, From: a.stage.Journal.Now(), Restored: true}
	err := a.await(verdict.Drain, "a checkpoint is to be made", func(ctx context.Context) error {
		return a.operate(lost, func(c *client.Client) error { _, err := c.Checkpoint(ctx, ""); return err })
	})
	if err != nil {
		return err
	}
	a.last()
	start := a.keepDown(lost.Nodes)
	lost.Nodes.Kill()
	forgot.To = a.stage.Journal.Now()
	a.update(func(f *journal.Fault) { f.Forgot = &forgot })
	fetch := func() error { return a.fetchCheckpoint(lost, "latest") }
	if err := inOrder(a.replaceOwner, a.renumber, fetch, start, a.settle); err != nil {
		return err
	}
	a.saw(true, "%s is back as member %d", lost.Name, lost.Member)
	return nil
}

// renumber gives the lost region a new number, and restarts the others with it.
func (a *act) renumber() error {
	lost := a.hit()[0].Region
	lost.Member = a.unusedMember()
	return a.rollBeside(lost)
}

// unusedMember returns a number that no region has had.
func (a *act) unusedMember() int {
	const forces = 100 // each force uses up a number
	return forces + slices.Max(lists.Map(a.stage.Cluster.Regions, func(r *cluster.Region) int { return r.Member }))
}

// rollBeside restarts the nodes of all regions but one, so that they read their files again.
func (a *act) rollBeside(r *cluster.Region) error {
	for _, node := range a.stage.Cluster.Nodes() {
		if node.Region == r {
			continue
		}
		if err := a.roll(verdict.Drain, node, func() {}); err != nil {
			return err
		}
	}
	return nil
}

// fetchCheckpoint replaces the data of a region that is down, by `checkpoint restore` with some arguments.
func (a *act) fetchCheckpoint(r *cluster.Region, args ...string) error {
	if err := a.erase(r.Nodes...); err != nil {
		return err
	}
	for _, node := range r.Nodes {
		config, err := node.WriteConfig()
		if err != nil {
			return err
		}
		err = a.await(verdict.Durable, node.ID+" is to be restored", func(ctx context.Context) error {
			cmd := exec.CommandContext(ctx, node.Binary(), "checkpoint", "restore", "--config", config)
			cmd.Args = append(cmd.Args, args...)
			cmd.Env = append(cluster.Environment(), a.stage.Cluster.Env...)
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
