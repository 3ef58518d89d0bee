package coordinator

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// acceptLoss lets a job's tables begin with the fixture's logs, whose first records have offset 100.
func (f *fixture) acceptLoss(name string) {
	l, _ := f.c.catalog().Lineage(name)
	l.AcceptsLoss = true
	f.must(&catalog.SetLineage{Epoch: 1<<16 | 1, Lineage: l})
}

func TestARegionBeginsATableOverATrimmedTopicOnlyOnceThatIsAccepted(t *testing.T) {
	f := newFixture(t)
	f.logs.set("users", log.Topic{Partitions: 1})
	j := tableJob(t, "topic: users, envelope: upsert, key: [id]")
	id := f.enter(j)
	f.run()

	f.await("a stall that names the remedy", func() bool {
		return slices.ContainsFunc(f.c.Due(t.Context()), func(o stall.Observation) bool {
			return o.Fails && strings.Contains(o.Cause, "a/users/0 before offset 100") && strings.Contains(o.Cause, "--accept-missing-history")
		})
	})
	if decided := f.c.catalog().Decided(id); len(decided) > 0 {
		t.Fatalf("the job begins at %v", decided)
	}

	f.acceptLoss(j.Name)
	f.await("the job begins", func() bool { return f.sources(id) == 1 })
}

func TestARestoredRegionGoesOnWithATableThatItHadBegunWhole(t *testing.T) {
	f := newFixture(t, "b")
	f.logs.set("users", log.Topic{Partitions: 1})
	source := crdt.Source{Region: "a", Topic: "users"}
	f.c.o.Holders = func(crdt.GenerationID, []crdt.Source) ([]crdt.RegionID, bool) { return []crdt.RegionID{"b"}, true }
	f.c.o.FirstPointsIn = func(context.Context, []crdt.RegionID, crdt.GenerationID) (crdt.Frontier, error) {
		return crdt.Frontier{source: crdt.FirstPoint(source, 0)}, nil
	}
	id := f.enter(tableJob(t, "topic: users, envelope: upsert, key: [id]"))
	f.run()
	f.await("the job goes on", func() bool { return f.sources(id) == 1 })
}
