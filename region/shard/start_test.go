package shard

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestAGenerationsStartAndFromWhenItIsWholeOutlastARestore(t *testing.T) {
	m := openMachine(t, twoRegions(), vfs.NewMem())
	defer closeMachine(t, m)
	file, id := jobFile("{hopping: 30ms, every: 10ms}"), catalog.GenerationOf(1, 1)
	l := catalog.PlainLineage("count", id)
	l.Generations[0].Start = 100
	for i, x := range []struct {
		Command
		want Code
	}{
		{&catalog.TellLineages{At: id, Lineages: []catalog.Lineage{l}}, Applied},
		{&AddGeneration{ID: id, Name: "count", File: file, Meaning: mustJob(t, file).Meaning()}, Applied},
		{&WholeFrom{id, 150}, Applied},
		{&WholeFrom{id, 140}, Duplicate},
	} {
		if res, ok := m.Apply(uint64(i+1), Encode(x.Command)).(Result); !ok || res.Code != x.want {
			t.Fatalf("%T: %+v", x.Command, res)
		}
	}
	if _, err := m.Checkpoint("checkpoint"); err != nil {
		t.Fatal(err)
	}
	if err := m.Restore("checkpoint"); err != nil {
		t.Fatal(err)
	}
	g := m.State().Generation(id)
	whole, _ := m.State().Catalog().WholeFrom(id)
	if first := m.State().Started(g).First().FirstEvent(); first != 100 || g.Horizon != 120 || whole != 150 {
		t.Errorf("it takes events from %d on, its horizon is %d, and it is whole from %d on", first, g.Horizon, whole)
	}
}
