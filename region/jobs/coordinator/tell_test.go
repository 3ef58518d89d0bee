package coordinator

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// elsewhere hides the states of all shards but the first, and counts what shard 1 is sent.
type elsewhere struct {
	*fakeShards
	sent int
	mute bool // shard 1 applies commands, and its answers are lost
}

func (e *elsewhere) State(id keyspace.ShardID) *shard.State {
	if id > 0 {
		return nil
	}
	return e.fakeShards.State(id)
}

func (e *elsewhere) Propose(ctx context.Context, id keyspace.ShardID, c shard.Command) (shard.Result, error) {
	result, err := e.fakeShards.Propose(ctx, id, c)
	if id != 1 {
		return result, err
	}
	e.sent++
	if e.mute && result.Code == shard.Applied {
		return shard.Result{}, errNotLeader
	}
	return result, err
}

func withShardsElsewhere(t *testing.T) (*fixture, *elsewhere) {
	f := newFixture(t)
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
	e := &elsewhere{fakeShards: f.shards}
	f.c.o.Shards = e
	f.c.warnings.clear()
	f.c.told = make([]told, e.Shards())
	f.c.level = make([]upToDate, e.Shards())
	return f, e
}

func TestEachJobCostsAShardElsewhereAsManyCommands(t *testing.T) {
	f, e := withShardsElsewhere(t)
	for i := range 10 {
		j, err := job.LoadJob("job.yaml", bytes.Replace(jobFile(""), []byte("toy"), fmt.Append(nil, "toy", i), 1))
		if err != nil {
			t.Fatal(err)
		}
		id := f.propose(&catalog.JobApply{Epoch: 1<<16 | 1, Name: j.Name, File: j.File, Meaning: j.Meaning()}).Generation
		e.sent = 0
		f.c.reconcile(t.Context())
		if e.sent != 3 || f.sources(id) != 2 || !f.settled() {
			t.Fatalf("job %d took %d commands, and has %d sources", i, e.sent, f.sources(id))
		}
	}
}

func TestAShardElsewhereGetsAFileThatComesBack(t *testing.T) {
	for _, mute := range []bool{false, true} {
		f, e := withShardsElsewhere(t)
		for i, extra := range []string{"", "retention: 2h\n", ""} {
			e.mute = mute && i == 1
			f.apply(extra)
			f.c.reconcile(t.Context())
			if !f.settled() {
				t.Errorf("with a lost answer %t: file %d has not arrived", mute, i)
			}
		}
	}
}

func TestAShardElsewhereKeepsADeletedJobUntilThePurgeAndGetsItBack(t *testing.T) {
	f, _ := withShardsElsewhere(t)
	for _, m := range f.shards.machines {
		m.Apply(m.AppliedIndex()+1, shard.Encode(&shard.Raise{Format: shard.Format}))
	}
	j, err := job.LoadJob("job.yaml", jobFile(""))
	if err != nil {
		t.Fatal(err)
	}
	// enter decides a command against one side of a fork, and checks how many generations shard 1 then has.
	enter := func(side *catalog.Catalog, c catalog.Command, live, shelved int) {
		t.Helper()
		entries, _, err := catalog.Writer{Nonce: 1}.Decide(c, side, catalog.Deployment{Shards: 3})
		if err != nil {
			t.Fatal(err)
		}
		f.propose(&catalog.Merge{Entries: entries})
		for range 2 { // a generation that comes back gets its file in the second round
			f.c.reconcile(t.Context())
		}
		if st := f.shards.State(1); len(st.Generations()) != live || len(st.Shelved()) != shelved || !f.settled() {
			t.Fatalf("after %T, shard 1 has %d live generations and %d shelved ones", c, len(st.Generations()), len(st.Shelved()))
		}
	}
	enter(f.c.catalog(), &catalog.JobApply{Epoch: 1, Name: j.Name, File: j.File, Meaning: j.Meaning()}, 1, 0)
	before := f.c.catalog()
	enter(before, &catalog.JobDelete{Epoch: 1, Name: j.Name}, 0, 1)
	enter(before, &catalog.JobApply{Epoch: 2, Name: j.Name, File: jobFile("retention: 2h\n"), Meaning: j.Meaning()}, 1, 0)
	enter(f.c.catalog(), &catalog.JobDelete{Epoch: 2, Name: j.Name}, 0, 1)
	enter(f.c.catalog(), &catalog.Agree{Epoch: 2, Agreement: f.c.catalog().Unagreed()}, 0, 0)
}
