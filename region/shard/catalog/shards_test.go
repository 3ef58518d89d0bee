package catalog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
)

const deployedShards = 32

func askingFor(name string, count int) *JobApply {
	return &JobApply{Epoch: 1, Name: name, File: fmt.Append(nil, count), Pinned: job.WithShards(nil, keyspace.ShardRange{Count: count})}
}

// placed enters a command as another region would get it, and returns the range of its generation.
func placed(t *testing.T, r *Catalog, c Command) keyspace.ShardRange {
	t.Helper()
	e, err := c.Entry(r, Deployment{Shards: deployedShards})
	if err == nil {
		e, err = DecodeEntry(e.AppendTo(nil))
	}
	if err != nil {
		t.Fatal(err)
	}
	r.Enter(e)
	shards := r.ShardsOf(e.Generation, deployedShards)
	if shards != job.ShardsOf(e.Pinned, deployedShards) || shards.Narrow() != (FormatOf(e.Pinned) == 18) {
		t.Fatalf("a generation on %v has the pins %v", shards, e.Pinned)
	}
	return shards
}

func TestJobsAreSpreadEvenlyOverTheShardsAfterTheFirst(t *testing.T) {
	for _, count := range []int{1, 2, 3, 4, 8} {
		r, jobs := New(), make([]int, deployedShards)
		for n := 1; n <= 100; n++ {
			for _, id := range placed(t, r, askingFor(fmt.Sprint("job", n), count)).IDs() {
				jobs[id]++
			}
			sideBySide := (deployedShards - 1) / count
			if most := (n + sideBySide - 1) / sideBySide; jobs[0] > 0 || slices.Max(jobs) > most {
				t.Fatalf("%d jobs of %d shards lie as %v, want at most %d on a shard", n, count, jobs, most)
			}
		}
	}
}

func TestAJobKeepsItsShardsUnlessANewGenerationAsksForOthers(t *testing.T) {
	all, second := keyspace.AllShards(deployedShards), keyspace.ShardRange{First: 5, Count: 4}
	for _, c := range []struct {
		first, later int
		begins, ends keyspace.ShardRange
	}{
		{0, 0, all, all}, {32, 0, all, all}, {99, 0, all, all}, {4, 0, second, second}, {4, 4, second, second},
		{4, 8, second, keyspace.ShardRange{First: 1, Count: 8}}, {4, 32, second, all},
	} {
		r := New()
		placed(t, r, askingFor("other", 4))
		begins := placed(t, r, askingFor("a", c.first))
		placed(t, r, &JobDelete{Epoch: 1, Name: "other"})
		updated := placed(t, r, askingFor("a", 2))
		l, _ := r.Lineage("a")
		l.Generations = append(l.Generations, Generation{Number: 2, Name: "a-v2", Rate: Unlimited, Start: crdt.MinTime})
		ends := placed(t, r, &JobBegin{JobApplyTagged{JobApply: *askingFor("a-v2", c.later)}, l})
		if begins != c.begins || updated != c.begins || ends != c.ends {
			t.Errorf("%v: the job begins on %v, is updated on %v, and replayed on %v", c, begins, updated, ends)
		}
	}
}

func TestASealCoversShardZeroButLosesNothingWithIt(t *testing.T) {
	for keyless, want := range map[int64]int64{5: 20, 30: 30} {
		var answer []ShardPoint
		for id, offset := range map[keyspace.ShardID]int64{0: keyless, 3: 10, 4: 20} {
			answer = append(answer, ShardPoint{Shard: id, SourcePoint: crdt.SourcePoint{Point: crdt.Point{Offset: offset}}})
		}
		var b Ballot
		b.Add(answer)
		ends, whole := b.Ends(func(crdt.GenerationID) keyspace.ShardRange { return keyspace.ShardRange{First: 3, Count: 2} })
		if ends[0].Point.Offset != want || whole != 10 {
			t.Errorf("with shard 0 at %d the log ends at %d, and is whole below %d", keyless, ends[0].Point.Offset, whole)
		}
	}
}
