package catalog

import (
	"reflect"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
)

func TestAnUpstreamStaysUntilItIsCopied(t *testing.T) {
	r := New()
	enter := func(c Command) error {
		head, rest, err := Entries(c, r, Deployment{Shards: 4})
		if err == nil {
			for _, e := range append([]Entry{head}, rest...) {
				r.Enter(e)
			}
		}
		return err
	}
	// begin adds a job on one shard, which copies a generation unless that is zero.
	begin := func(name string, upstream crdt.GenerationID) (Entry, error) {
		j := JobBegin{Lineage: Lineage{Job: name, Generations: []Generation{{Number: 1, Name: name, Rate: Unlimited, Start: crdt.MinTime}}}}
		j.JobApply = JobApply{Name: name, File: []byte(name), Pinned: job.WithShards(nil, keyspace.ShardRange{Count: 1})}
		if upstream != (crdt.GenerationID{}) {
			j.CopyFrom(Generation{CopyOf: upstream, Start: crdt.MinTime}, Inheritance{Inputs: []InheritedInput{{Converted: true}}, Copiers: []Copier{{Origin: "a", By: "a"}}})
		}
		err := enter(&JobBatch{Epoch: 1, Jobs: []JobBegin{j}})
		e, _ := r.Serving(name)
		return e, err
	}
	release := func(name string) {
		l, _ := r.Lineage(name)
		l.Upstream = crdt.GenerationID{}
		if err := enter(&SetLineage{Epoch: 1, Lineage: l}); err != nil {
			t.Fatal(err)
		}
	}
	base, _ := begin("base", crdt.GenerationID{})
	middle, _ := begin("middle", base.Generation)
	top, err := begin("top", middle.Generation)
	if err != nil || job.PinnedShards(top.Pinned) != job.PinnedShards(base.Pinned) {
		t.Fatalf("a copy runs on %v, and its original on %v: %v", job.PinnedShards(top.Pinned), job.PinnedShards(base.Pinned), err)
	}
	if all := r.Ancestors(top.Generation); len(all) != 2 || string(all[0].Entry.File) != "middle" || string(all[1].Entry.File) != "base" {
		t.Errorf("records before the cutovers would be evaluated by %+v", all)
	}
	l, _ := r.Lineage("middle")
	reader := Reader{Reader: wire.Reader{B: l.AppendTo(nil)}}
	if got := reader.Lineage(); reader.Done() != nil || !reflect.DeepEqual(got.Generations, l.Generations) || got.Upstream != base.Generation || l.Format() != 19 {
		t.Errorf("the lineage is read as %+v: %v", got, reader.Err)
	}

	if err := enter(&JobDelete{Epoch: 1, Name: "base"}); err == nil || !strings.Contains(err.Error(), "job middle is still copying") {
		t.Fatalf("the deletion of a job that is being copied: %v", err)
	}
	release("middle")
	if l, _ := r.Lineage("middle"); l.HasOriginal(middle.Generation) || r.OriginalOf(middle.Generation) != (crdt.GenerationID{}) {
		t.Error("a job may take state of an upstream that it has released")
	}
	if err := enter(&JobDelete{Epoch: 1, Name: "base"}); err != nil {
		t.Fatal(err)
	}
	if _, err := begin("late", base.Generation); err == nil || !strings.Contains(err.Error(), "deleted meanwhile") {
		t.Errorf("a copy of a deleted job: %v", err)
	}
}
