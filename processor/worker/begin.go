package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
)

// begin asks the shards for their points and creates the feed.
func (t *task) begin(ctx context.Context, list []Source) error {
	t.feed = batcher.NewForRange(t.f.job, t.f.id, t.f.origin, t.f.shards)
	if t.f.job.Consistent {
		t.feed.StampRecords()
	}
	byShard, err := t.points(ctx)
	if err != nil {
		return err
	}
	list, t.waiting = t.f.splitDeferred(time.Now(), list, byShard)
	for _, id := range t.f.shards.Trackers() {
		to := &target{shard: int(id), keyless: !t.f.shards.Has(id), horizon: crdt.MinTime, flushed: time.Now(),
			flags: make(map[crdt.Source]crdt.Mark), wanted: make(map[crdt.Source]int64)}
		if byShard[id] == nil {
			t.feed.Park(to.shard)
		} else {
			to.horizon = byShard[id].Horizon
			t.f.noteRegistered(to.shard, byShard[id].Points)
		}
		t.targets = append(t.targets, to)
	}
	now := time.Now()
	t.passed = crdt.MaxTime
	for _, s := range list {
		at := make([]crdt.Point, len(byShard))
		for shard, progress := range byShard {
			if progress == nil {
				continue
			}
			var ok bool
			if at[shard], ok = progress.Points[s.ID]; !ok {
				err := fmt.Errorf("shard %d has not registered partition %s yet; this is retried", shard, s.ID)
				if t.f.copied() { // its region is lost and may stay silent for long: the other sources continue without it
					t.f.stopSource(s.ID, err)
				}
				return err
			}
		}
		if _, err := t.feed.Add(s.ID, layoutOf(t.f.w.config.Deployment, t.f.job, s.ID, t.f.w.config.Catalogs), at); err != nil {
			t.f.stopSource(s.ID, err)
			return err
		}
		r, err := t.feed.Reader(s.ID)
		if err != nil {
			return err
		}
		p, _ := t.feed.Point(s.ID)
		x := &source{Source: s, reader: r, watch: t.f.job.Milestone(p.Watermark)}
		r.Guard(t.gate(ctx, x))
		if t.only < 0 {
			x.fieldStats = t.f.observe(s.ID, r.Observe())
		}
		x.after = time.Duration(t.f.job.Sources()[s.ID.Input].IdleAfter) * time.Millisecond
		x.end = log.End{Committed: -1, Written: log.UnknownEnd}
		x.heard = t.f.heard(now, s.ID, p.Offset)
		x.take(t.f.position(&s, p).Read)
		x.least = x.taken // a log that ends below it was cut: what comes after the cut is new
		for _, p := range at {
			if p.Offset > x.furthest.Offset {
				x.furthest = p
			}
		}
		t.sources, t.passed = append(t.sources, x), min(t.passed, x.watch)
		t.inputs[key{int(s.ID.Input), partition(s.ID)}] = x
	}
	t.findFlags(byShard)
	return nil
}

// findFlags notes which of the task's sources the shards hold as idle. Idle flags for sources of an unreachable region don't
// count.
func (t *task) findFlags(byShard []*Progress) {
	for shard, progress := range byShard {
		if progress == nil || t.f.copied() {
			continue
		}
		for _, s := range progress.Idle {
			if t.inputs[key{int(s.Input), partition(s)}] != nil {
				t.target(shard).flags[s] = progress.Points[s].Mark()
			}
		}
	}
}

// points asks the task's shards for their points. The main task parks shards that do not answer in time, and leaves their places in the
// result nil.
func (t *task) points(ctx context.Context) ([]*Progress, error) {
	out := make([]*Progress, t.f.shards.End())
	errs := make([]error, len(out))
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan int, len(out))
	began, asked := time.Now(), 0
	for shard := range out {
		if t.skips(shard) {
			continue
		}
		asked++
		go func() {
			progress, err := t.f.w.region.Points(asking, shard, t.f.id)
			if errs[shard] = err; err == nil {
				out[shard] = &progress
			}
			answers <- shard
		}()
	}
	t.awaitAnswers(asked, answers, began, cancel)
	answered := 0
	for shard, err := range errs {
		switch {
		case out[shard] != nil && !out[shard].Known:
			return nil, fmt.Errorf("shard %d has not registered the job yet, or is still copying the job's state; this is retried", shard)
		case out[shard] != nil:
			answered++
		case err != nil && t.only >= 0:
			return nil, err
		}
	}
	if answered == 0 {
		return nil, fmt.Errorf("no shard responds: %w", errors.Join(errs...))
	}
	for shard, err := range errs {
		if err != nil && ctx.Err() == nil {
			t.f.park(shard)
		}
	}
	return out, nil
}

// awaitAnswers returns when all shards that were asked have answered. It gives up those that take much longer than the others.
func (t *task) awaitAnswers(asked int, answers <-chan int, began time.Time, abandon func()) {
	least := t.f.w.config.ParkAfter
	look := time.NewTimer(least)
	defer look.Stop()
	var took []time.Duration
	for len(took) < asked {
		select {
		case <-answers:
			took = append(took, time.Since(began))
		case <-look.C:
			silent := time.Since(began)
			others := append(slices.Clone(took), slices.Repeat([]time.Duration{silent}, asked-len(took)-1)...)
			if silent >= min(parkTimeout(least, others), 10*least) {
				abandon()
			} else {
				look.Reset(least / 4)
			}
		}
	}
}

// skips reports whether another task feeds the shard, or none has to.
func (t *task) skips(shard int) bool {
	if t.only >= 0 {
		return shard != t.only
	}
	return !t.f.shards.Tracks(keyspace.ShardID(shard)) || t.f.isParked(shard)
}

// target returns that of a shard, or nil if the shard does not track the generation.
func (t *task) target(shard int) *target {
	if i, ok := slices.BinarySearchFunc(t.targets, shard, func(to *target, shard int) int { return to.shard - shard }); ok {
		return t.targets[i]
	}
	return nil
}

// awaitPeers waits until a source that another region was ahead in can be worked, and then returns errRestart.
func (t *task) awaitPeers(ctx context.Context) error {
	for clock.Sleep(ctx, peerCheckEvery) {
		byShard, err := t.points(ctx)
		if err != nil {
			continue // the loop finds out what is wrong with the shards
		}
		sources := make([]Source, len(t.waiting))
		for i, s := range t.waiting {
			sources[i].ID = s
		}
		if free, _ := t.f.splitDeferred(time.Now(), sources, byShard); len(free) > 0 {
			return errRestart
		}
	}
	return nil
}
