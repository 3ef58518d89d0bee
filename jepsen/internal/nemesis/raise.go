package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// raise is never chosen by a seed: WithRaise adds it.
var raise = Kind{Name: "raise", About: "`watershed upgrade --to` is repeated until it has succeeded in a region", Needs: Recording, Operation: true,
	harm: harmless, takes: nothing, plan: func(*planner, *schedule.Step) bool { return false }, play: playRaise}

// followWithin is about how long the other regions take to follow a raise.
const followWithin = 2 * time.Second

// WithRaise returns a schedule with a raise that meets one of its steps. A raise needs every node, so one that begins during a fault
// often succeeds only as that ends. Half of them begin just before it instead, and the fault finds the regions in two formats.
func WithRaise(random *rand.Rand, s schedule.Schedule) schedule.Schedule {
	p, step := &planner{random: random}, schedule.Step{At: warmUp, Fault: raise.Name}
	if len(s.Steps) > 0 {
		met := s.Steps[random.IntN(len(s.Steps))]
		step.At = met.At - p.between(0, followWithin/2)
		if random.IntN(2) == 0 {
			step.At = met.At + p.between(grain, met.For+grain)
		}
	}
	i := lists.Count(s.Steps, func(other schedule.Step) bool { return other.At < step.At })
	step.Beside = slices.ContainsFunc(s.Steps[:i], func(other schedule.Step) bool {
		k, _ := Find(other.Fault)
		return k.alone && step.At <= other.At+other.For+grain
	})
	s.Steps = slices.Insert(slices.Clone(s.Steps), i, step)
	return s
}

func playRaise(a *act) error {
	regions, tries := a.stage.Cluster.DataRegions(), 0
	err := a.await(verdict.Upgrade, "the command is to succeed", func(ctx context.Context) error {
		tries++
		return a.raiseIn(ctx, regions[a.random.IntN(len(regions))])
	})
	a.saw(err == nil, "it has succeeded in try %d", tries)
	return err
}

func (n *Nemesis) raiseIn(ctx context.Context, r *cluster.Region) error {
	_, err := n.stage.Cluster.Command(ctx, r.Nodes.Endpoints(), "upgrade", "--to", strconv.Itoa(n.stage.Formats[1]), "--timeout", operateWithin.String())
	return err
}

// AwaitRaised waits until all regions have followed the raise, and reports whether they have. Call it after the last step.
func (n *Nemesis) AwaitRaised(ctx context.Context) bool {
	s := n.stage
	forgotten := s.Journal.Any(func(f journal.Fault) bool { return f.Forgot != nil })
	if !s.Eventually(ctx, verdict.Upgrade, "the new format is to be in force in all regions", func(ctx context.Context) error {
		err := n.InForce(ctx, s.Formats[1])
		if err != nil && forgotten { // old disks may have cost the only copy of the command
			return errors.Join(err, n.raiseIn(ctx, s.Cluster.DataRegions()[0]))
		}
		return err
	}) {
		return false
	}
	s.Verdicts.Held(verdict.Upgrade, len(s.Cluster.Nodes()))
	return true
}

// maxFalseStarts bounds the kills while the nodes of a recording start.
const maxFalseStarts = 4

// Revive ends the kill with which a recording has ended. It kills some nodes again while they open their data, and waits until all
// are ready. It reports whether they are.
func (n *Nemesis) Revive(ctx context.Context) (ready bool, err error) {
	s, random := n.stage, n.stage.Random("false starts")
	nodes, kills := s.Cluster.Nodes(), random.IntN(maxFalseStarts+1)
	update := s.Journal.Begin(journal.Fault{Name: "kill", On: "all nodes", Seen: true, Note: fmt.Sprintf("%d are killed again as they start", kills)})
	update(func(f *journal.Fault) { f.Begin = s.Past.Killed })
	defer n.injure(injury{harm: halts})()
	for range kills {
		// Opening a store takes milliseconds, and an election seconds.
		clock.Sleep(ctx, time.Duration(random.Int64N(int64(time.Millisecond<<random.IntN(13)))))
		node := cluster.Nodes{nodes[random.IntN(len(nodes))]}
		start := n.keepDown(node)
		node.Kill()
		if err := start(); err != nil {
			return false, err
		}
	}
	ready = n.Settle(ctx, "on the recorded data")
	update(func(f *journal.Fault) { f.End = s.Journal.Now() })
	// Only data from before the previous format is converted. Other data must stay fit for the release that has written it.
	if ready && s.Formats[0] == s.Formats[1]-1 && n.InForce(ctx, s.Formats[1]) == nil {
		s.Verdicts.Violated(verdict.Upgrade, fmt.Sprintf("format %d is in force, and nobody has raised it", s.Formats[1]))
	}
	return ready, nil
}
