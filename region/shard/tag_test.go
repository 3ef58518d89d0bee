package shard

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/crashfs"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A job's tag is that of the command which began it, whatever becomes of the job, and stands in the store.
func TestAJobKeepsTheTagOfTheCommandThatBeganIt(t *testing.T) {
	cfg, fs := Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1, Owner: true}, crashfs.New()
	m := openMachine(t, cfg, fs)
	index, epoch := uint64(0), uint64(m.State().Epoch())
	do := func(c Command) Result {
		t.Helper()
		index++
		res := m.Apply(index, Encode(c)).(Result)
		if res.Code != Applied {
			t.Fatalf("%T: %v: %s", c, res.Code, res.Reason)
		}
		return res
	}
	apply := func(name, more string) catalog.JobApply {
		file := jobFile("{tumbling: 10ms}", withSink, more)
		return catalog.JobApply{Epoch: epoch, Name: name, File: file, Meaning: mustJob(t, file).Meaning()}
	}
	old := apply("old", "")
	untagged := do(&old).Generation
	tagged := do(&catalog.JobApplyTagged{JobApply: apply("new", ""), Tag: catalog.Tag{1}}).Generation
	do(&catalog.JobApplyTagged{JobApply: apply("new", "retention: 1h"), Tag: catalog.Tag{2}})
	do(&catalog.JobApplyTagged{JobApply: apply("old", "retention: 1h"), Tag: catalog.Tag{3}})
	do(&catalog.JobDelete{Epoch: epoch, Name: "new"})
	closeMachine(t, m)
	m = openMachine(t, cfg, fs)
	defer closeMachine(t, m)
	if at := m.AppliedIndex(); at < index {
		t.Fatalf("the store holds the commands up to %d of %d", at, index)
	}
	r := m.State().Catalog()
	if tag, known := r.Tag(tagged); !known || tag != (catalog.Tag{1}) {
		t.Errorf("the tag is %x, known: %v", tag, known)
	}
	if tag, known := r.Tag(untagged); !known || tag != (catalog.Tag{}) {
		t.Errorf("a job that was applied without a tag has %x, known: %v", tag, known)
	}
	if _, known := r.Tag(catalog.GenerationOf(epoch, 99)); known {
		t.Error("a generation that was never heard of has a tag")
	}
	for _, e := range r.After(0) {
		if want := map[crdt.GenerationID]catalog.Tag{tagged: {1}}[e.Generation]; e.Tag != want {
			t.Errorf("entry %d has the tag %x, want %x", e.Position, e.Tag, want)
		}
	}
}
