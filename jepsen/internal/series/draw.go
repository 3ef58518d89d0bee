package series

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

// Choices are what seeds may choose from.
type Choices struct {
	Topologies []schedule.Topology
	Workloads  []string       // all of them run in each schedule; if there are none, each seed chooses some
	Faults     []nemesis.Kind // each seed chooses some
	Servers    []string       // each seed chooses some, unless AllServers is set
	AllServers bool
	Length     time.Duration
	Rate       int
	Jobs       int // 0: by the seed
	Partitions int // the same
	Upgrade    bool
}

// offeredBy returns which of the faults' needs some workloads meet.
func offeredBy(workloads []string) map[nemesis.Need]bool {
	return map[nemesis.Need]bool{
		nemesis.Files:     slices.Contains(workloads, "sinks") || slices.Contains(workloads, "folds"),
		nemesis.Processor: workload.HaveFunctions(workloads),
	}
}

// Draw returns the schedule of a seed. Each part has random numbers of its own, so that narrowing one leaves the others as they are.
func (c Choices) Draw(seed uint64) schedule.Schedule {
	random := func(part uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, part)) }
	s := schedule.Schedule{Seed: seed, Length: c.Length, Workloads: c.Workloads, Topology: c.Topologies[random(2).IntN(len(c.Topologies))]}
	s.Size = drawSize(random(1), len(s.Topology.Regions()))
	s.Size.Jobs, s.Size.Partitions = cmp.Or(c.Jobs, s.Size.Jobs), cmp.Or(c.Partitions, s.Size.Partitions)
	s.Size.Rate, s.Flush = c.Rate, []time.Duration{0, 100 * time.Millisecond, 300 * time.Millisecond}[random(7).IntN(3)]
	if len(s.Topology.Regions()) > 1 {
		s.Latency = []time.Duration{0, 0, 10 * time.Millisecond, 40 * time.Millisecond}[random(3).IntN(4)]
	}
	if r, all := random(4), workload.Fitting(c.Servers); len(s.Workloads) == 0 {
		chosen := r.Perm(len(all))[:min(2+r.IntN(2), len(all))]
		slices.Sort(chosen)
		s.Workloads = lists.Map(chosen, func(i int) string { return all[i] })
	}
	has := offeredBy(s.Workloads)
	r := random(5)
	wanted := map[string]bool{schedule.Kafka: r.IntN(10) == 0, schedule.Postgres: r.IntN(2) == 0 && slices.Contains(s.Workloads, "sinks"), schedule.S3: r.IntN(4) == 0,
		schedule.Valkey: r.IntN(2) == 0 && slices.Contains(s.Workloads, "sinks")}
	only := len(c.Faults) > 0 && lists.All(c.Faults, func(k nemesis.Kind) bool { return k.Needs == nemesis.Bucket })
	s.Servers = lists.Filter(c.Servers, func(name string) bool { return c.AllServers || wanted[name] || only && name == schedule.S3 })
	has[nemesis.Bucket] = slices.Contains(s.Servers, schedule.S3)
	fitting := lists.Filter(c.Faults, func(k nemesis.Kind) bool {
		is, depends := has[k.Needs]
		return (is || !depends) && k.Fits(s)
	})
	r = random(6)
	s.Steps = nemesis.Plan(r, s, nemesis.Choose(r, fitting, 3+r.IntN(4)))
	if c.Upgrade {
		return nemesis.WithUpgrade(s)
	}
	return s
}

// Narrow keeps the topologies in which one of the faults can be played. It fails for a fault that fits none.
func (c *Choices) Narrow() error {
	fits := func(k nemesis.Kind, t schedule.Topology) bool { return k.Fits(schedule.Schedule{Topology: t}) }
	for _, k := range c.Faults {
		if !slices.ContainsFunc(c.Topologies, func(t schedule.Topology) bool { return fits(k, t) }) {
			return fmt.Errorf("fault %s (%s) does not fit topology %s", k.Name, k.About, strings.Join(lists.Strings(c.Topologies), ", "))
		}
	}
	if len(c.Faults) > 0 {
		c.Topologies = lists.Filter(c.Topologies, func(t schedule.Topology) bool {
			return slices.ContainsFunc(c.Faults, func(k nemesis.Kind) bool { return fits(k, t) })
		})
	}
	return nil
}

// drawSize makes one dimension large in about every third schedule.
func drawSize(r *rand.Rand, regions int) schedule.Size {
	size := schedule.Usual
	size.Shards = 1 + r.IntN(3)
	switch r.IntN(18) {
	case 0:
		size.Jobs = 40 / regions // each runs in every region, and all share one machine
	case 1:
		size.Partitions = 32
	case 2:
		size.Value = 200_000
	case 3:
		size.Shards = 8
	case 4, 5, 6:
		size.Speed = 10_000
	}
	return size
}
