package coordinator

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/stall"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// The fixture's logs begin at offset 100.
func TestAnUncheckedRegionBeginsATableOverATrimmedTopicOnlyOnceThatIsAccepted(t *testing.T) {
	const epoch = 1<<16 | 1
	f := newFixture(t)
	f.logs.set("users", log.Topic{Partitions: 1})
	j := tableJob(t, "topic: users, envelope: upsert, key: [id]")
	begin := registry.JobBegin{Lineage: registry.Lineage{Job: j.Name, Unchecked: []crdt.RegionID{"a"},
		Generations: []registry.Generation{{Number: 1, Name: j.Name, Rate: registry.Unlimited, Start: crdt.MinTime}}}}
	begin.JobApply = registry.JobApply{Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.BuiltinsOf(j)}
	f.must(&registry.JobBatch{Epoch: epoch, Jobs: []registry.JobBegin{begin}})
	l, _ := f.c.registry().Lineage(j.Name)
	id := l.Serving().ID
	f.run()

	f.await("a stall that names the remedy", func() bool {
		return slices.ContainsFunc(f.c.Due(t.Context()), func(o stall.Observation) bool {
			return o.Fails && strings.Contains(o.Cause, "a/users/0 before offset 100") && strings.Contains(o.Cause, "--accept-missing-history")
		})
	})
	if decided := f.c.registry().Decided(id); len(decided) > 0 {
		t.Fatalf("the job begins at %v", decided)
	}

	l.Unchecked = nil
	f.must(&registry.SetLineage{Epoch: epoch, Lineage: l})
	f.await("the job begins", func() bool { return f.sources(id) == 1 })
}
