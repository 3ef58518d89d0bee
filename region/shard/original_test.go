package shard

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A region was restored to a moment at which one partition had passed its cutover and another had not. The original is deleted.
func TestNoPartitionIsReadWhileAnotherIsStranded(t *testing.T) {
	cfg, st := &Config{Self: "a", Regions: []crdt.RegionID{"a", "b"}, Shards: 1}, newState()
	id, behind, beyond := catalog.GenerationOf(1, 2), sourceOf("a", 0), sourceOf("a", 1)
	step := func(c Command) {
		t.Helper()
		next, _, res, _ := apply(cfg, st, nil, st.Index+1, Encode(c), c)
		if st = next; res.Code != Applied {
			t.Fatalf("a %T: %v %s", c, res.Code, res.Reason)
		}
	}
	tellCutover := func(position uint64, offset int64) {
		l := catalog.PlainLineage("count", id)
		l.At, l.Generations[0].CopyOf = catalog.GenerationOf(1, position), catalog.GenerationOf(1, 1)
		l.Inheritances = []catalog.Inheritance{{Generation: id, Inputs: []catalog.InheritedInput{{Converted: true}},
			Cutover: catalog.Offsets{{Log: catalog.LogOf(behind), Offset: offset}, {Log: catalog.LogOf(beyond), Offset: 7}}}}
		step(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
	}
	step(&AddGeneration{ID: id, Name: "count", File: jobFile("{tumbling: 10ms}")})
	step(&AddSources{id, "a", []crdt.SourcePoint{
		{Source: behind, Point: crdt.FirstPoint(behind, 8)}, {Source: beyond, Point: crdt.FirstPoint(beyond, 7)}}})

	tellCutover(3, 8)
	if !st.Readable(cfg, st.Generation(id)) {
		t.Error("workers wait although each partition has reached its cutover")
	}
	tellCutover(4, 9)
	if st.Readable(cfg, st.Generation(id)) {
		t.Error("workers read on, and overtake the state that could replace this one")
	}
	alone := &Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1}
	if !st.Readable(alone, st.Generation(id)) {
		t.Error("workers wait for another region's state, and there is no other region")
	}
}
