package nemesis

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
)

// upgrade is never chosen by a seed: WithUpgrade adds it.
var upgrade = Kind{Name: "upgrade", About: "all nodes change to the new build, one goes back and forth, and the format rises", Needs: OldBuild,
	takes: nothing, plan: func(*planner, *schedule.Step) bool { return false }, play: playUpgrade}

// playUpgrade follows docs/upgrade.md, "The way".
func playUpgrade(a *act) error {
	nodes := a.stage.Cluster.Nodes()
	first := nodes[a.random.IntN(len(nodes))]
	for _, build := range []string{a.builds.New, a.builds.Old} {
		if err := a.roll(verdict.Upgrade, first, func() { first.Install(build) }); err != nil {
			return err
		}
	}
	for _, i := range a.random.Perm(len(nodes)) {
		if err := a.roll(verdict.Upgrade, nodes[i], func() { nodes[i].Install(a.builds.New) }); err != nil {
			return err
		}
	}
	format := uint32(a.stage.Formats[1])
	err := a.await(verdict.Upgrade, "the format is to rise in all regions", func(ctx context.Context) error {
		err := a.operate(a.stage.Cluster.DataRegions()[0], func(c *client.Client) error { return c.Raise(ctx, format) })
		if err != nil {
			return err
		}
		return a.InForce(ctx, int(format))
	})
	if err == nil {
		now := a.stage.Journal.Now()
		a.update(func(f *journal.Fault) { f.Raised = now })
		a.stage.Verdicts.Held(verdict.Upgrade, len(nodes))
		a.saw(true, "format %d is in force", format)
	}
	return err
}

// At names the builds that nodes ran at a time, given the faults so far.
func (b Builds) At(at time.Duration, faults []journal.Fault) string {
	f, begun := lists.Find(faults, func(f journal.Fault) bool { return f.Name == upgrade.Name })
	switch {
	case !begun || at < f.Begin:
		return "the old build, " + b.OldName
	case !f.Seen || at < f.End:
		return "both builds side by side"
	}
	return "the new build, " + b.NewName
}

// WithoutUpgrade returns a schedule that one build plays alone.
func WithoutUpgrade(s schedule.Schedule) schedule.Schedule {
	s.Steps = lists.Filter(s.Steps, func(step schedule.Step) bool { return step.Fault != upgrade.Name })
	return s
}

// InForce returns why a format is not in force in all regions with data, or nil.
func (n *Nemesis) InForce(ctx context.Context, format int) error {
	for _, r := range n.stage.Cluster.DataRegions() {
		view, err := n.topology(ctx, r)
		if err != nil || len(view.GetShards()) == 0 {
			return fmt.Errorf("%s does not tell its topology", r.Name)
		}
		for _, s := range view.GetShards() {
			if max(int(s.GetFormat()), 1) < format {
				return fmt.Errorf("shard %d has format %d in %s", s.GetShard(), s.GetFormat(), r.Name)
			}
		}
	}
	return nil
}
