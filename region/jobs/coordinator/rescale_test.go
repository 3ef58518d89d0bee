package coordinator

import (
	"maps"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestARescaleWritesSideOutputsOnTheOldGenerationsWorkerAndFromItsOffset(t *testing.T) {
	f := newStamped(t)
	from := f.begin(catalog.Generation{Start: crdt.MinTime}, "window:", "side_outputs: {late: {topic: late}}\nwindow:")
	e, _ := f.c.catalog().Job("toy")
	both, other := crdt.Source{Region: "a", Topic: "events"}, crdt.Source{Region: "a", Topic: "events", Partition: 1}
	f.must(&shard.AddGeneration{ID: from, Name: e.Name, File: e.File, Meaning: e.Meaning, Pinned: e.Pinned})
	f.must(&shard.AddSources{Generation: from, Origin: "a", Sources: []crdt.SourcePoint{{Source: both, Point: crdt.FirstPoint(both, 50)}}})

	l, _ := f.c.catalog().Lineage("toy")
	l.Generations = append(l.Generations, catalog.Generation{Name: "toy-v2", Number: 2, Rate: catalog.Unlimited, Start: crdt.MinTime})
	l.Rescale = &catalog.Rescale{From: from, FromShards: keyspace.AllShards(1), ToShards: keyspace.AllShards(2), Phase: catalog.Copying}
	apply := catalog.JobApply{Epoch: epoch, Name: "toy-v2", File: e.File, Meaning: e.Meaning, Pinned: e.Pinned}
	to := f.must(&catalog.JobBegin{JobApplyTagged: catalog.JobApplyTagged{JobApply: apply, Tag: catalog.Tag{2}}, Lineage: l}).Generation

	st, reg := f.shards.State(0), f.c.catalog()
	old, next, alone := Task{from, both}, Task{to, both}, Task{to, other}
	free, paired := pairSideWriters(st, reg, []Task{old, next, alone})
	if !slices.Equal(free, []Task{old, alone}) || !maps.Equal(paired, map[Task]Task{next: old}) {
		t.Errorf("%v are free, and %v paired", free, paired)
	}
	if a, b := sidesFrom(st, reg, old), sidesFrom(st, reg, next); a != 0 || b != 50 {
		t.Errorf("the old generation writes from offset %d, and the new one from %d", a, b)
	}
	if got := originalOf(reg, to, 2); got.GetSuffix() != e.Tag.Suffix() {
		t.Errorf("the new one writes as %v", got)
	}
}
