package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/pipe"
)

// pipeTasks are the sources of a pipe that a feeder works.
type pipeTasks struct {
	mu sync.Mutex
	of map[Source]*pipeTask

	canary pipe.Canary
}

// list returns them in the order of their sources.
func (all *pipeTasks) list() []*pipeTask {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.SortedFunc(maps.Values(all.of), func(a, b *pipeTask) int { return crdt.CompareSources(a.ID, b.ID) })
}

// runPipe works the sources of a pipe until ctx ends. A new assignment does not disturb the sources that stay: the function would be asked again.
func (f *feeder) runPipe(ctx context.Context) {
	all := &pipeTasks{of: make(map[Source]*pipeTask)}
	f.tasks.Go(func() { f.watchPipe(ctx, all) })
	for shard := range f.w.config.Shards {
		f.tasks.Go(func() {
			published := make(crdt.Frontier)
			for clock.Sleep(ctx, f.w.config.EmptyInterval) {
				f.publishPoints(ctx, shard, all.list(), published)
			}
		})
	}
	for {
		list, changed := f.work()
		all.mu.Lock()
		for s, p := range all.of {
			if !slices.Contains(list, s) {
				p.stop()
				delete(all.of, s)
			}
		}
		for _, s := range list {
			if all.of[s] == nil {
				p := f.newPipeTask(s, &all.canary)
				working, stop := context.WithCancel(ctx)
				all.of[s], p.stop = p, stop
				f.tasks.Go(func() { p.run(working) })
			}
		}
		all.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// watchPipe asks for the ends of the logs, and notes for the reports how the sources stand.
func (f *feeder) watchPipe(ctx context.Context, all *pipeTasks) {
	defer f.w.metrics.pipeWaits.DeleteLabelValues(f.job.Name)
	for n := 1; clock.Sleep(ctx, endsInterval); n++ {
		list := all.list()
		partitions := make([]log.Partition, len(list))
		for i, p := range list {
			partitions[i] = partition(p.ID)
		}
		asking, cancel := context.WithTimeout(ctx, endsWithin)
		asked := time.Now()
		ends, _ := f.log.Ends(asking, partitions...) // without its end a source is not idle, and says so
		cancel()
		waiting := 0
		for _, p := range list {
			end, known := ends[partition(p.ID)]
			if p.note(asked, end, known) {
				waiting++
			}
		}
		f.w.metrics.pipeWaits.WithLabelValues(f.job.Name).Set(float64(waiting))
		if n%5 == 0 {
			f.commitLag(ctx)
		}
	}
}

// note takes the log's answer about its end, and records how the source stands. It reports whether the source fails.
func (p *pipeTask) note(asked time.Time, end log.End, known bool) bool {
	p.mu.Lock()
	now := time.Now()
	p.mu.answer(asked, end, known)
	at := sourceProgress{offset: p.mu.point.Offset, read: EmptyRange{p.mu.point.Offset, p.mu.taken}, end: p.mu.end.Committed, waits: p.mu.failure}
	reads, fails := p.mu.reads, p.mu.failure != ""
	switch {
	case fails:
		at.unanswered, at.fails = p.mu.unanswered, true
	case reads:
		at.idle, at.waits = p.mu.activityAt(now) == idle, cmp.Or(p.slow(), p.mu.waits(now))
	default:
		at.waits = "its cursor is being read"
	}
	p.mu.Unlock()
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	if _, ours := p.f.mu.sources[p.ID]; ours {
		p.f.mu.at[p.ID], p.f.mu.reads[p.ID] = at, reads && !fails && p.f.mu.stopped[p.ID] == nil
	}
	return fails
}

// furthest returns the furthest point of a source in the shards that answer.
func (f *feeder) furthest(ctx context.Context, s crdt.Source) (crdt.Point, error) {
	ctx, cancel := context.WithTimeout(ctx, f.w.config.ParkAfter)
	defer cancel()
	byShard, errs := make([]Progress, f.w.config.Shards), make([]error, f.w.config.Shards)
	var asking sync.WaitGroup
	for shard := range byShard {
		asking.Go(func() { byShard[shard], errs[shard] = f.w.region.Points(ctx, shard, f.id) })
	}
	asking.Wait()
	furthest := crdt.Point{Offset: -1}
	for _, progress := range byShard {
		if p, ok := progress.Points[s]; ok && p.Offset > furthest.Offset {
			furthest = p
		}
	}
	if furthest.Offset >= 0 {
		return furthest, nil
	}
	if err := errors.Join(errs...); err != nil {
		return furthest, fmt.Errorf("no shard reports the pipe's progress: %w", err)
	}
	return furthest, errors.New("the job's progress in this partition is not known, because no shard has registered the partition yet; this is retried")
}

// publishAll tells every shard once about the committed points of sources.
func (f *feeder) publishAll(ctx context.Context, list []*pipeTask) {
	var publishing sync.WaitGroup
	for shard := range f.w.config.Shards {
		publishing.Go(func() { f.publishPoints(ctx, shard, list, make(crdt.Frontier)) })
	}
	publishing.Wait()
}

// publishPoints moves a shard to the committed points of sources, by Advances without cells. told has the points that the shard is known to have
// reached. What fails is left to the next call: no row depends on it.
func (f *feeder) publishPoints(ctx context.Context, shard int, list []*pipeTask, published crdt.Frontier) {
	if !slices.ContainsFunc(list, func(p *pipeTask) bool { return p.point().Offset > max(p.First.Offset, published[p.ID].Offset) }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	progress, err := f.w.region.Points(ctx, shard, f.id)
	if err != nil {
		return
	}
	var ranges []crdt.Range
	for _, p := range list {
		from, known := progress.Points[p.ID]
		if to := p.point(); known && to.Offset > from.Offset {
			ranges = append(ranges, crdt.Range{Source: p.ID, From: from.Mark(), To: to})
		}
		published[p.ID] = from
	}
	send := func(ranges []crdt.Range) (refused bool) {
		reply, _, err := f.w.region.Advance(ctx, shard, &crdt.Advance{Generation: f.id, Origin: f.origin, Ranges: ranges})
		if err != nil || reply != Accepted {
			return err == nil
		}
		for _, r := range ranges {
			published[r.Source] = r.To
		}
		return false
	}
	if len(ranges) > 0 && send(ranges) && len(ranges) > 1 { // one source that is being sealed must not hold up the others
		for i := range ranges {
			send(ranges[i : i+1])
		}
	}
}
