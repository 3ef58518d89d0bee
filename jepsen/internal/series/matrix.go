package series

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/workload/matrix"
)

// matrixStart leaves every sink the time to get rows before the first operation.
const matrixStart = 3 * time.Second

// drawMatrix returns the schedule of a seed of the matrix. It has only the servers that its operations need, and sometimes mirrors.
func (c Choices) drawMatrix(seed uint64, random func(part uint64) *rand.Rand) schedule.Schedule {
	s := schedule.Schedule{Seed: seed, Workloads: []string{matrix.Kind.Name}, Topology: c.Topologies[random(2).IntN(len(c.Topologies))], Size: schedule.Usual}
	s.Size.Shards, s.Size.Jobs, s.Size.Rate, s.Size.Parallelism = smallShards, matrix.Jobs, c.Rate, []int{1, 1, 2}[random(12).IntN(3)]
	drawDelays(random, &s)
	var kinds []nemesis.Kind
	for _, name := range matrix.Operations(seed) {
		if k, possible := lists.Find(c.Faults, func(k nemesis.Kind) bool { return k.Name == name }); possible {
			kinds = append(kinds, k)
		}
	}
	if slices.Contains(matrix.Operations(seed), nemesis.Rescale) {
		s.Size.Shards++ // more than it asks for, so a job that needs all shards must refuse it
	}
	s.Servers = lists.Filter(c.Servers, func(name string) bool {
		needed := slices.ContainsFunc(kinds, func(k nemesis.Kind) bool { return nemesis.Servers[k.Needs] == name })
		return needed || c.AllServers || (name == schedule.Mirror && random(5).IntN(4) == 0)
	})
	s.Steps = nemesis.InTurn(random(6), s, kinds, matrixStart)
	s.Length = max(s.Mended(), matrixStart)
	return s
}
