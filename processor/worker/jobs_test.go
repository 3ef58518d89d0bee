package worker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// manyJobs is a region with several jobs, numbered by the first byte of their generations. Each has the shards of a fakeRegion.
type manyJobs struct {
	*fakeRegion      // for the session
	jobs             []*fakeRegion
	advances, ranges atomic.Int64
}

func (r *manyJobs) Points(ctx context.Context, shard int, g crdt.GenerationID) (Progress, error) {
	return r.jobs[g[0]].Points(ctx, shard, generation)
}

func (r *manyJobs) Advance(ctx context.Context, shard int, a *crdt.Advance) (Reply, []crdt.Source, error) {
	r.advances.Add(1)
	r.ranges.Add(int64(len(a.Ranges)))
	return r.jobs[a.Generation[0]].Advance(ctx, shard, a)
}

// startJobs runs a job for each file, on the same sources. None of these falls idle.
func (b *bench) startJobs(files ...string) *manyJobs {
	r := &manyJobs{fakeRegion: b.region}
	var all []Assigned
	for i, file := range files {
		r.jobs = append(r.jobs, newFakeRegion(len(b.region.shards), b.sources))
		all = append(all, Assigned{Generation: crdt.GenerationID{byte(i), 1}, Origin: "here", Pinned: ofNewJob, Sources: b.sources,
			File: []byte(strings.Replace(file, "idle_after: 1s", "idle_after: 1h", 1))})
	}
	b.configure = func(c *Config) { c.Region.Link, c.Followed = r, func() bool { return false } }
	b.start(func(a *Assigned) { a.Sources = nil })
	b.t.Cleanup(b.stop)
	b.region.take <- all
	return r
}

// awaitJobs waits until jobs have counted so many records each.
func (b *bench) awaitJobs(jobs []*fakeRegion, n uint64) {
	b.t.Helper()
	for i, r := range jobs {
		(&bench{t: b.t, region: r}).await(fmt.Sprintf("job %d has %d records", i, n), func() bool { return (&bench{region: r}).counted() == n })
	}
}

func keyed(i int) string { return fmt.Sprintf(`{"ts":1000,"k":"key %d"}`, i) }

func TestJobsThatAreStuckStopNoOther(t *testing.T) {
	t.Parallel()
	b := newBench(t, 2)
	b.memory, b.functions = 64<<10, &twice{calls: 1, gate: make(chan struct{})}
	r := b.startJobs(jobFile, jobFile, jobFile, askingJob) // the function of the last one hangs
	stuck := r.jobs[2]
	stuck.mu.Lock()
	stuck.full = true
	stuck.mu.Unlock()
	b.produce(4000, keyed)
	b.await("the job without room has taken all the memory that it may", func() bool { return b.worker.Used() >= b.memory })
	b.produce(4000, keyed)
	b.awaitJobs(r.jobs[:2], 8000)
	stuck.mu.Lock()
	stuck.full = false
	stuck.mu.Unlock()
	b.awaitJobs(r.jobs[:3], 8000)
}

// Nothing else would be flushed for a year, and the budget has no room for so many Advances.
func TestTheWindowsOfAllJobsCloseAtOnce(t *testing.T) {
	t.Parallel()
	const jobs, shards = 20, 32
	b := newBench(t, shards)
	b.flush, b.empty = 10_000*time.Hour, 10_000*time.Hour
	r := b.startJobs(slices.Repeat([]string{jobFile + "emit: {from: owner, sinks: [{kafka: {topic: rows}}]}\n"}, jobs)...)
	b.produce(2, event)
	b.awaitJobs(r.jobs, 2)
	b.await("all shards have heard", func() bool { return r.ranges.Load() == 2*jobs*shards })
	if n := r.advances.Load(); n != jobs*shards {
		t.Errorf("%d Advances for %d jobs and %d shards", n, jobs, shards)
	}
}

// BenchmarkSmallLoads counts the bookkeeping that 512 events in every 200 ms cause. Run it with -benchtime 60x.
func BenchmarkSmallLoads(tb *testing.B) {
	for _, c := range []struct{ jobs, partitions, shards int }{{1, 4, 8}, {100, 4, 8}, {1, 512, 64}} {
		tb.Run(fmt.Sprintf("%+v", c), func(tb *testing.B) {
			b := newBenchOf(tb, c.partitions, c.shards)
			b.empty = time.Second
			files := slices.Repeat([]string{strings.Replace(jobFile, "tumbling: 1s", "tumbling: 1m", 1)}, c.jobs)
			r, tick := b.startJobs(files...), time.NewTicker(200*time.Millisecond)
			defer tick.Stop()
			for tb.Loop() {
				b.produce(512, keyed)
				<-tick.C
			}
			tb.ReportMetric(float64(r.advances.Load())/tb.Elapsed().Seconds(), "Advances/s")
			tb.ReportMetric(float64(r.ranges.Load())/tb.Elapsed().Seconds(), "ranges/s")
		})
	}
}
