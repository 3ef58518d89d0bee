package coordinator

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func pipeOf(t *testing.T, id byte, from, to string, partitions int32) livePipe {
	t.Helper()
	j, err := job.LoadPipe("p.yaml", fmt.Appendf(nil, `{name: %s-%s, from: {topic: %[1]s, format: json}, to: {topic: %[2]s},
process: {call: a.b, version: 1, takes: {n: int}, gives: {m: int}}}`, from, to))
	if err != nil {
		t.Fatal(err)
	}
	p := livePipe{id: crdt.GenerationID{id}, job: j, to: to}
	for i := range partitions {
		p.sources = append(p.sources, catalog.Decided{SourcePoint: crdt.SourcePoint{Source: crdt.Source{Topic: from, Partition: i}}})
	}
	return p
}

// A job's source waits for every pipe on the way to its partition, and for no other.
func TestASourceWaitsOnlyForThePipesUpstreamOfIt(t *testing.T) {
	pipes := []livePipe{pipeOf(t, 1, "a", "b", 1), pipeOf(t, 2, "b", "c", 2), pipeOf(t, 3, "new", "d", 0)}
	of := func(id byte, topic string, partition int32) Task {
		return Task{crdt.GenerationID{id}, crdt.Source{Topic: topic, Partition: partition}}
	}
	reported := map[Task]SourceStatus{of(1, "a", 0): {Read: 5}, of(2, "b", 0): {Read: 7, Idle: true}, of(2, "b", 1): {Idle: true}}
	for task, want := range map[Task]string{
		of(9, "c", 0): "[{b-c {b 0} 7} {a-b {a 0} -1}]",
		of(9, "c", 1): "[{b-c {b 1} 0}]",
		of(9, "c", 2): "[]",
		of(9, "a", 0): "[]",
		of(9, "d", 4): "[{new-d {new 4} -1}]",
	} {
		if got := fmt.Sprint(upstreams(pipes, []Task{task}, reported)[task]); got != want {
			t.Errorf("%v waits for %s, want %s", task.Source, got, want)
		}
	}
	if way := cycle(pipeOf(t, 4, "c", "a", 1).job, pipes); !slices.Equal(way, []string{"c-a", "a-b", "b-c"}) {
		t.Errorf("the circle is %q", way)
	}
	if way := cycle(pipeOf(t, 4, "a", "c", 1).job, pipes); way != nil {
		t.Errorf("a second way to a topic is a circle: %q", way)
	}
}

// Of a lost region's sources only those of jobs are continued.
func TestALostRegionsPipesAreNotTakenOver(t *testing.T) {
	f, p := newFixture(t, "b"), pipeOf(t, 1, "events", "out", 0)
	id, source := f.apply(""), crdt.Source{Region: "b", Topic: "events"}
	f.propose(&shard.AddGeneration{ID: id, Name: "toy", File: jobFile("")})
	f.propose(&shard.AddGeneration{ID: p.id, Name: p.job.Name, File: p.job.File, Pinned: job.PinsOf(p.job)})
	for _, g := range []crdt.GenerationID{id, p.id} {
		f.propose(&shard.AddSources{Generation: g, Origin: "b", Sources: []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}})
	}
	f.propose(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
	at := takeoverCandidates(f.shards.State(0), nil, f.c.o.Unreadable)
	if _, ofTheJob := at[Task{id, source}]; !ofTheJob || len(at) != 1 {
		t.Errorf("the orphans are %v", at)
	}
}
