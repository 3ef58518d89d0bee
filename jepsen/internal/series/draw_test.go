package series

import (
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/recording"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

func TestSeedsGivePlayableSchedulesThatCoverEverything(t *testing.T) {
	c := Choices{Topologies: schedule.Topologies, Faults: nemesis.Kinds, Length: 20 * time.Second, Rate: 40}
	drawn := map[string]bool{}
	for seed := range uint64(1056) {
		c.Upgrade, c.AllServers, c.Servers = seed%10 == 0, seed%10 == 1, []string{schedule.Kafka, schedule.Postgres, schedule.S3, schedule.Valkey,
			schedule.Mirror, schedule.Archive}
		if c.AllServers {
			c.Servers = schedule.Servers
		}
		c.Small = seed%10 == 2 || seed%100 == 9
		c.Rescale = seed%50 == 3
		c.Matrix = seed >= 1000 && !c.AllServers // enough for each of its operations
		c.Recordings = nil
		if seed%50 == 4 {
			recorded := schedule.Schedule{Topology: "2x3w", Workloads: []string{workload.Random}, Size: schedule.Usual}
			c.Recordings = []recording.Recording{{Name: "any", Manifest: &recording.Manifest{Schedule: recorded}}}
		}
		s := c.Draw(seed)
		read, err := schedule.Parse([]byte(s.String()))
		if err == nil {
			err = nemesis.Check(read)
		}
		if err != nil || read.String() != s.String() || c.Draw(seed).String() != s.String() || len(s.Steps) == 0 {
			t.Fatalf("%v:\n%s", err, s)
		}
		for _, k := range workload.Kinds {
			if k.NeedsKafka && slices.Contains(s.Workloads, k.Name) && slices.Contains(s.Servers, schedule.Pulsar) {
				t.Errorf("seed %d draws %s beside Pulsar", seed, k.Name)
			}
		}
		if (s.RunsMirrors() || nemesis.Reshapes(s)) && !workload.AreElastic(s.Workloads) {
			t.Errorf("a workload can't follow this:\n%s", s)
		}
		for _, name := range append(s.Workloads, append(s.Servers, string(s.Topology))...) {
			drawn[name] = true
		}
		for _, step := range s.Steps {
			drawn[step.Fault] = true
		}
	}
	if want := len(nemesis.Kinds) + len(append(workload.Names(), workload.Changes, workload.Matrix)) + len(schedule.Servers) + len(schedule.Topologies); len(drawn) != want {
		t.Errorf("%d of %d faults, workloads, servers and topologies are drawn: %v", len(drawn), want, drawn)
	}
}
