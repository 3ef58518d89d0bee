package nemesis

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
)

const fastProducers = "fast-producers"

var producerFaults = []Kind{
	{Name: "add-partition", About: "the input gets another partition in all regions, and producers use it at once", Needs: Producers,
		Operation: true, weight: 3, harm: harmless, takes: nothing, plan: planPartition, play: addPartition},
	{Name: fastProducers, About: "the clocks of a region's producers are `by` ahead", Needs: Producers, weight: 3,
		harm: harmless, takes: oneRegion, by: span, plan: withAmount((*planner).oneRegion, "500ms", "3s", "3s"), play: hurryProducers},
}

func planPartition(_ *planner, s *schedule.Step) bool {
	s.For = 0
	return true
}

func addPartition(a *act) error {
	inputs := a.stage.Inputs()
	for _, topic := range lists.SortedKeys(inputs) {
		err := inputs[topic].AddPartition(a.ctx)
		if errors.Is(err, errors.ErrUnsupported) {
			a.missed(err)
			continue
		}
		if err != nil {
			return err
		}
		a.saw(true, "%s has another partition", topic)
	}
	return nil
}

func hurryProducers(a *act) error {
	region := a.hit()[0].Region.Name
	a.stage.SetAhead(region, time.Duration(a.by))
	defer a.stage.SetAhead(region, 0)
	a.last()
	a.saw(!a.stage.Diverted(region), "its records were %s ahead", time.Duration(a.by))
	return nil
}

// InTurn returns a step for each of some faults that fits the schedule, one after the other from a time on. Clocks only go ahead, and may
// stay so during the next step. A rescale goes from one shard to two, or from more to one.
func InTurn(random *rand.Rand, s schedule.Schedule, kinds []Kind, at time.Duration) (steps []schedule.Step) {
	p := &planner{Schedule: s, random: random, outlasts: 2 * time.Second}
	for _, k := range kinds {
		step := schedule.Step{At: at, Fault: k.Name, For: p.between(2*time.Second, 5*time.Second)}
		if !k.plan(p, &step) {
			continue
		}
		at = step.At + step.For + p.between(2*time.Second, 3*time.Second)
		if k.final {
			p.final = step.At + step.For + grain
		}
		if k.Needs == Clocks {
			hosts := []string{all, owner, follower}
			if len(s.Topology.Regions()) == 1 {
				hosts = hosts[:1]
			}
			step.On, step.By = []string{p.pick(hosts...)}, p.pick("5s", "10m", "72h")
		}
		if (k.Needs == Clocks || k.Name == fastProducers) && random.IntN(2) == 0 {
			step.For = at - step.At + 3*time.Second
		}
		if k.Name == Rescale {
			step.By = fmt.Sprint(max(3-s.Size.Parallelism, 1), "shards")
		}
		steps = append(steps, step)
	}
	return steps
}
