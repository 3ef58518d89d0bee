package coordinator

import (
	"testing"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const ownersEpoch = 1<<16 | 1

// newFixedEpochFixture returns a region whose catalog has a job that every region emits. No shard has heard of the job. A shard that
// a test leaves behind stands for one in a region that is cut off, since all regions get the same catalog.
func newFixedEpochFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.send(0, f.emittedFrom("every-region", ""))
	return f
}

func (f *fixture) send(id keyspace.ShardID, commands ...shard.Command) {
	f.t.Helper()
	for _, c := range commands {
		if res, err := f.shards.Propose(f.t.Context(), id, c); err != nil || !res.Code.Accepted() {
			f.t.Fatalf("%T on shard %d: %+v, %v", c, id, res, err)
		}
	}
}

func (f *fixture) emittedFrom(from, extra string) *catalog.JobApply {
	f.t.Helper()
	j, err := job.LoadEither("toy", jobFile(extra+"emit: {from: "+from+", sinks: [{kafka: {topic: out}}]}\n"))
	if err != nil {
		f.t.Fatal(err)
	}
	return &catalog.JobApply{Epoch: ownersEpoch, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
}

func (f *fixture) beginReplay(name string, number uint32, from string) {
	f.t.Helper()
	l, _ := f.c.catalog().Lineage("toy")
	l = l.Clone()
	l.Generations = append(l.Generations, catalog.Generation{Number: number, Name: name, Rate: catalog.Unlimited})
	begin := &catalog.JobBegin{Lineage: l}
	begin.JobApply, begin.Tag = *f.emittedFrom(from, ""), catalog.Tag{1}
	begin.Name = name
	f.send(0, begin)
}

func (f *fixture) deleteReplay(name string) {
	f.t.Helper()
	e, _ := f.c.catalog().Job(name)
	f.send(0, &catalog.SetLineage{Epoch: ownersEpoch, Lineage: f.c.catalog().LineageOf(e).Without(e.Generation)})
}

// wantFixedEpoch brings shards up to date with a catalog, and checks all their generations.
func (f *fixture) wantFixedEpoch(want bool, reg *catalog.Catalog, shards ...keyspace.ShardID) {
	f.t.Helper()
	for _, id := range shards {
		f.send(id, Lacking(reg, f.shards.State(id), "a")...)
		state := f.shards.State(id)
		for _, e := range reg.Jobs() {
			if got := catalog.HasFixedEpoch(state.Generation(e.Generation).Pinned); got != want {
				f.t.Errorf("at entry %d, %s has a fixed epoch on shard %d: %t", reg.Position(), e.Name, id, got)
			}
		}
		if Settled(reg, []*shard.State{state}) != reg.Position() {
			f.t.Errorf("at entry %d, shard %d stays behind", reg.Position(), id)
		}
	}
}

func TestAShardThatMissedTheFileOfAnOwnerLosesTheFixedEpoch(t *testing.T) {
	f := newFixedEpochFixture(t)
	f.wantFixedEpoch(true, f.c.catalog(), 0, 1, 2)
	f.send(0, f.emittedFrom("every-region", "retention: 2h\n"))
	f.wantFixedEpoch(true, f.c.catalog(), 0, 1, 2)

	f.send(0, f.emittedFrom("owner", "retention: 2h\n"))
	f.wantFixedEpoch(false, f.c.catalog(), 0)
	f.send(0, f.emittedFrom("every-region", "retention: 2h\n"))
	if Settled(f.c.catalog(), []*shard.State{f.shards.State(1)}) != 0 {
		t.Error("a shard that still has the fixed epoch counts as up to date")
	}
	f.wantFixedEpoch(false, f.c.catalog(), 0, 1)

	f.send(2, Everything(f.c.catalog(), 2, "a")...)
	if todo := Lacking(f.c.catalog(), f.shards.State(2), "a"); len(todo) > 0 {
		t.Errorf("a shard without a copy here still lacks a %T", todo[0])
	}
}

func TestAReplayThatAnOwnerEmitsUnfixesTheEpochOfTheWholeJob(t *testing.T) {
	const cutOff, added = 1, 2
	f := newFixedEpochFixture(t)
	f.beginReplay("toy-v2", 2, "every-region")
	f.wantFixedEpoch(true, f.c.catalog(), 0, cutOff)
	f.deleteReplay("toy-v2")

	f.beginReplay("toy-v3", 3, "owner")
	f.wantFixedEpoch(false, f.c.catalog(), 0)
	f.deleteReplay("toy-v3")
	f.wantFixedEpoch(false, f.c.catalog(), 0, cutOff, added)

	f.beginReplay("toy-v4", 4, "every-region")
	f.wantFixedEpoch(false, f.c.catalog(), 0, cutOff, added)
}

// The other regions never hear of the file, and keep the fixed epoch.
func TestTheFixedEpochReturnsWhenTheFileOfAnOwnerIsRolledBack(t *testing.T) {
	f := newFixedEpochFixture(t)
	before := f.c.catalog()
	f.send(0, f.emittedFrom("owner", ""))
	reg := f.c.catalog()
	f.wantFixedEpoch(true, before, 1)
	f.wantFixedEpoch(false, reg, 1)
	f.wantFixedEpoch(true, before, 1)
}
