package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/disk"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const oldDisksFault = "old-disks"

var diskFaults = []Kind{
	{Name: "power-loss", About: "SIGKILL, and what was not synced is gone or torn",
		harm: kills, Needs: Mounts, weight: 3, plan: (*planner).anyNodes, play: powerLoss},
	{Name: "full-disk", About: "a disk has almost no room, or none",
		harm: sickens, Needs: Mounts, plan: (*planner).anyNodes,
		play: diskFault(func(a *act) disk.Fault { return disk.Fault{Full: true, Free: uint64(a.random.IntN(2)) * 64 << 20} })},
	{Name: "slow-disk", About: "each fsync takes long",
		harm: sickens, Needs: Mounts, by: span, plan: withAmount((*planner).anyNodes, "20ms", "300ms"),
		play: diskFault(func(a *act) disk.Fault { return disk.Fault{Slow: time.Duration(a.by)} })},
	{Name: "hung-disk", About: "a disk does not answer",
		harm: sickens, Needs: Mounts, plan: (*planner).oneNode,
		play: diskFault(func(*act) disk.Fault { return disk.Fault{Hang: true} })},
	{Name: "failed-disk", About: "fsync fails with EIO",
		harm: sickens, Needs: Mounts, plan: (*planner).oneNode,
		play: diskFault(func(*act) disk.Fault { return disk.Fault{FailSync: true} })},
	{Name: "flipped-byte", About: "a byte of a node's store or Raft log changes",
		harm: sickens, alone: true, final: true, takes: spareNode, plan: (*planner).spareNode, play: flipByte},
	{Name: "empty-disk", About: "a node comes back without its data",
		harm: sickens, alone: true, final: true, takes: spareNode, plan: (*planner).spareNode, play: emptyDisk},
	{Name: "old-disk", About: "a node comes back on a copy of its disk from before its last start",
		harm: sickens, alone: true, final: true,
		takes: spareNode, plan: (*planner).spareNode, play: oldDisk},
	{Name: oldDisksFault, About: "a region comes back on copies of its disks that are `by` old, perhaps cut off from `to`", weight: 3, alone: true, final: true,
		takes: oneRegion, by: span, plan: planOldDisks, before: (*act).copyDisks, play: oldDisks},
}

func powerLoss(a *act) (err error) {
	start := a.keepDown(a.hit())
	hung := lists.Filter(a.hit(), func(node *cluster.Node) bool { return !a.machine(node).diskTaken.Swap(true) })
	for _, node := range hung { // syncs take no time here, so without this none would be under way
		a.machine(node).disk.Set(disk.Fault{Slow: 500 * time.Millisecond})
	}
	clock.Sleep(a.ctx, 150*time.Millisecond)
	killed := a.hit().Kill()
	var sum disk.Lost
	for _, node := range a.hit() {
		m := a.machine(node)
		err = errors.Join(err, m.onDisk(func() error {
			lost, err := m.disk.PowerLoss(a.random)
			sum.Bytes, sum.Operations = sum.Bytes+lost.Bytes, sum.Operations+lost.Operations
			return err
		}))
	}
	for _, node := range hung {
		a.machine(node).disk.Set(disk.Fault{})
		a.machine(node).diskTaken.Store(false)
	}
	a.missed("everything was synced")
	a.saw(killed > 0 && sum != disk.Lost{}, "%d bytes and %d changes to folders are gone", sum.Bytes, sum.Operations)
	a.last()
	return errors.Join(err, start())
}

// diskFault returns a fault of disks under running nodes. They may end by it, unless it is only slow.
func diskFault(fault func(*act) disk.Fault) func(*act) error {
	return func(a *act) error {
		f := fault(a)
		if r := a.hit()[0].Region; (f.Full || f.Hang) && len(a.stage.Cluster.DataRegions()) > 1 && slices.Equal(a.hit(), r.Nodes) {
			a.starve(r, false)
		}
		return errors.Join(lists.Concurrently(a.hit(), func(node *cluster.Node) error {
			m := a.machine(node)
			if m.diskTaken.Swap(true) {
				return nil
			}
			defer m.diskTaken.Store(false)
			done, before := func() error { return nil }, m.disk.Hits()
			if f.Slow == 0 {
				done = m.excuse()
			}
			m.disk.Set(f)
			a.last()
			m.disk.Set(disk.Fault{})
			hits := m.disk.Hits() - before
			a.saw(hits > 0, "it has hit %d calls of %s", hits, node.ID)
			if hits > 0 && f.Slow == 0 { // the node may be about to end
				ctx, cancel := context.WithTimeout(a.ctx, stopWithin)
				defer cancel()
				clock.SleepUnless(node.Process().Done(), time.Second)
				_ = node.AwaitReady(ctx) // other faults may keep it from that
			}
			return done()
		})...)
	}
}

func emptyDisk(a *act) error {
	start := a.keepDown(a.hit())
	a.hit().Kill()
	err := a.erase(a.hit()...)
	a.last()
	if err = errors.Join(err, start()); err != nil {
		return err
	}
	err = a.awaitReady(verdict.Drain, a.hit()...)
	a.saw(strings.Contains(a.hit()[0].Output(), "data folder is empty"), "the node has fetched everything from the others")
	return err
}

// flipByte damages a file of a node, and then does what the runbook says.
func flipByte(a *act) error {
	node := a.hit()[0]
	done, start := a.machine(node).excuse(), a.keepDown(cluster.Nodes{node})
	a.stop(node)
	where, damaged := "", false
	err := a.machine(node).offline(func(data string) error {
		stored := func(path string) bool {
			return slices.Contains([]string{".sst", ".log", ".segment"}, filepath.Ext(path))
		}
		file, at, err := disk.FlipByte(filepath.Join(data, []string{"shards", "shards", "raft"}[a.random.IntN(3)]), a.random, stored)
		if err != nil { // the stores may have no file yet
			file, at, err = disk.FlipByte(data, a.random, stored)
		}
		if a.missed(err); err == nil {
			where = fmt.Sprintf("byte %d of %s", at, strings.TrimPrefix(file, data))
		}
		return nil
	})
	if err = errors.Join(err, start()); err != nil || where == "" {
		return errors.Join(err, done())
	}
	a.missed("the node has not read " + where)
	for end := time.Now().Add(a.step.For + 3*time.Second); !damaged && node.Runs() && time.Now().Before(end) && clock.Sleep(a.ctx, 300*time.Millisecond); {
		view, _ := a.topology(a.ctx, node.Region)
		self, _ := lists.Find(view.GetNodes(), func(x *watershedv1.Node) bool { return x.GetId() == node.ID })
		damaged = len(self.GetDamaged()) > 0
	}
	a.saw(!node.Runs(), "the node has ended over %s", where)
	a.saw(damaged, "a replica is out over %s", where)
	if damaged && a.operate(node.Region, func(c *client.Client) error { _, err := c.Rebuild(a.ctx, node.ID, nil, false); return err }) == nil {
		return errors.Join(done(), a.awaitReady(verdict.Drain, node))
	}
	start = a.keepDown(cluster.Nodes{node}) // damage that nobody has found yet must not meet the next fault
	node.Kill()
	return errors.Join(a.erase(node), done(), start(), a.awaitReady(verdict.Drain, node))
}

func copyOf(node *cluster.Node) string { return filepath.Join(node.Dir(), "copy") }

// copyDisks takes a snapshot of the nodes' disks, all at one moment.
func (a *act) copyDisks() (err error) {
	a.copied = a.stage.Journal.Now()
	thaw := a.freeze(a.hit())
	awaitStill(a.ctx, a.hit())
	for _, node := range a.hit() {
		m, data := a.machine(node), node.Data
		if m.disk != nil {
			data = filepath.Join(m.backing(), "data")
		}
		err = errors.Join(err, m.onDisk(func() error { return errors.Join(os.RemoveAll(copyOf(node)), os.CopyFS(copyOf(node), os.DirFS(data))) }))
	}
	return errors.Join(err, thaw())
}

// putBack replaces the data folders of nodes that are down by their copies.
func (a *act) putBack() error {
	return errors.Join(lists.Map(a.hit(), func(node *cluster.Node) error {
		return a.machine(node).offline(func(data string) error { return errors.Join(os.RemoveAll(data), os.Rename(copyOf(node), data)) })
	})...)
}

// oldDisk restarts the node between the copy and its use: only then the manual promises that the copy is found out.
func oldDisk(a *act) error {
	node := a.hit()[0]
	if err := a.copyDisks(); err != nil {
		return err
	}
	if err := a.roll(verdict.Drain, node, func() {}); err != nil {
		return err
	}
	clock.Sleep(a.ctx, a.step.For+2*time.Second) // the region counts the start
	done, start := a.machine(node).excuse(), a.keepDown(a.hit())
	node.Kill()
	if err := errors.Join(a.putBack(), start()); err != nil {
		return err
	}
	err := a.await(verdict.Drain, "the node is to come back", func(ctx context.Context) error {
		a.saw(strings.Contains(node.Output(), "old copy"), "the node has found that its folder is an old copy")
		if node.Crashed() { // it ends in order to put the folder aside
			return errors.Join(a.machine(node).change(a.machine(node).forgive), errors.New("it has ended"))
		}
		return node.Ready(ctx)
	})
	return errors.Join(err, done())
}

func planOldDisks(p *planner, s *schedule.Step) bool {
	s.On = []string{p.pick(owner, p.region())}
	s.For = max(s.For, 3*time.Second)
	s.At = max(s.At, p.final+3*time.Second)
	s.By = p.between(time.Second, s.At-p.final).String()
	if p.random.IntN(2) == 0 {
		s.To = []string{rest}
	}
	return len(p.Topology.Regions()) > 1
}

// cutAtStart is how long a region from old disks stays cut off, if the step says so.
const cutAtStart = 4 * time.Second

func oldDisks(a *act) error {
	start := a.keepDown(a.hit())
	a.hit().Kill()
	forgot := &journal.Amnesia{Region: a.hit()[0].Region.Name, From: a.copied, To: a.stage.Journal.Now()}
	a.update(func(f *journal.Fault) { f.Forgot = forgot })
	a.last()
	err := a.putBack()
	mend := a.bothWays(a.on, a.to, cut)
	if err = errors.Join(err, start()); len(a.to) > 0 {
		clock.Sleep(a.ctx, cutAtStart)
	}
	if mend(); err != nil {
		return err
	}
	a.saw(true, "%s has gone back by %.1f s", forgot.Region, (forgot.To - forgot.From).Seconds())
	if err := a.forceIfRefused(); err != nil {
		return err
	}
	if !a.Settle(a.ctx, "after old-disks") {
		return errAbandoned
	}
	return nil
}

// forceIfRefused waits until all shards are served. It forces them if the region that is hit asks for that: after an earlier force, its
// disks may be older than its membership.
func (a *act) forceIfRefused() error {
	regions := a.stage.Cluster.DataRegions()
	if !a.stage.Journal.Any(func(f journal.Fault) bool { return f.Forced }) {
		return nil
	}
	return a.await(verdict.Drain, "all shards are to be served", func(ctx context.Context) error {
		err := a.served(ctx, regions, false)
		if err != nil && a.hit().Logged("the region is not taken in again") {
			a.update(func(f *journal.Fault) { f.Forced = true })
			other := regions[slices.IndexFunc(regions, func(r *cluster.Region) bool { return r != a.hit()[0].Region })]
			for shard := range a.stage.Cluster.Shards {
				_ = a.force(ctx, other, uint32(shard)) // a shard that is served refuses
			}
		}
		return err
	})
}
