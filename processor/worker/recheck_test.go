package worker

import (
	"errors"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
)

// A stopped source continues by itself when its log fits again, but only if it fits the most advanced shard.
func TestAStoppedSourceResumesWhenItsLogFitsTheFurthestShard(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	source, other := b.sources[0].ID, b.sources[1].ID
	b.start()
	var at []crdt.Point // the source's point after three records, and after seven
	for _, n := range []int64{3, 7} {
		b.produce(6+2*len(at), event)
		b.await("the records are taken", func() bool { return b.everywhereAt(n) })
		at = append(at, b.region.shards[0].points[source])
	}
	b.stop()
	b.produce(6, event)
	stand := func(shard int, p crdt.Point) {
		b.region.mu.Lock()
		defer b.region.mu.Unlock()
		b.region.shards[shard].points[source] = p
	}
	near, far := at[0], at[1]
	lost := crdt.FirstPoint(source, 0).After(6, crdt.Hash{1}, 5, crdt.Counted)
	stand(0, near)
	stand(1, lost)
	b.again = 20 * time.Millisecond
	b.start()
	defer func() { b.stop() }()
	stopped := func() bool {
		for _, r := range b.region.reports {
			if r.Source == source && r.Stopped != "" {
				return !r.Reads
			}
		}
		return false
	}
	b.await("the source is stopped, and the other one read", func() bool {
		return stopped() && b.region.shards[0].points[other].Offset == 10
	})
	stand(0, lost)
	stand(1, near)
	b.region.mu.Lock()
	looked := b.region.asked
	b.region.mu.Unlock()
	b.await("it was looked at again", func() bool { return b.region.asked >= looked+6 })
	b.region.mu.Lock()
	if !stopped() {
		t.Error("it goes on where one shard's point fits, and that of the furthest does not")
	}
	b.region.mu.Unlock()
	stand(0, far)
	b.await("it is read to its end", func() bool { return b.everywhereAt(10) })
	b.await("the coordinator is told that it is read", func() bool {
		for _, r := range b.region.reports {
			if r.Source == source {
				return r.Reads && r.Stopped == ""
			}
		}
		return false
	})
}

// The log has to fit the least and the most advanced shard: otherwise its source would continue, and be stopped again at once.
func TestASourceStaysStoppedUnlessItsLogFitsAllShards(t *testing.T) {
	t.Parallel()
	b := newBench(t, 2)
	b.produce(10, event)
	s := b.sources[0]
	record, err := b.client.At(t.Context(), partition(s.ID), 4)
	if err != nil {
		t.Fatal(err)
	}
	b.region.shards[0].points[s.ID] = s.First.After(4, record.Hash(new(crdt.Hasher)), 5, crdt.Counted)
	w, err := New(Config{Region: RegionConfig{"here", b.region}, Cluster: b.client, Shards: 2})
	if err != nil {
		t.Fatal(err)
	}
	j, err := job.LoadJob("job", []byte(b.file))
	if err != nil {
		t.Fatal(err)
	}
	f := newFeeder(w, j, Assigned{Generation: generation, Origin: "here", File: []byte(b.file), Sources: b.sources})
	if err := f.fits(t.Context(), b.client, s); err != nil {
		t.Errorf("it fits both shards: %v", err)
	}
	fitting := b.region.shards[0].points[s.ID]
	for name, points := range map[string][]crdt.Point{
		"least": {fitting, s.First.After(2, crdt.Hash{1}, 5, crdt.Counted)},
		"most":  {s.First, s.First.After(4, crdt.Hash{1}, 5, crdt.Counted)},
	} {
		for shard, point := range points {
			b.region.shards[shard].points[s.ID] = point
		}
		if err := f.fits(t.Context(), b.client, s); !errors.Is(err, log.ErrRewritten) {
			t.Errorf("the %s advanced shard has read another record: got %v, want %v", name, err, log.ErrRewritten)
		}
	}
}
