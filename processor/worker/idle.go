package worker

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/log"
)

const (
	// endsInterval is how often the logs are asked for their ends. endsWithin bounds the wait for an answer, and besideWithin
	// the wait for anything else that is asked at the same time. Together they are shorter than freshFor, so that only the
	// logs decide which sources are idle.
	endsInterval, endsWithin, besideWithin = time.Second, 2 * time.Second, 500 * time.Millisecond
	// toldFor is how long a shard is not told again that a source is idle. Shards forget it when their region was away.
	toldFor = 5 * time.Second
)

// ends is what the logs answered, and when they were asked. A partition that did not answer is missing.
type ends struct {
	asked    time.Time
	of       map[log.Partition]log.End
	upstream map[crdt.Source][]Upstream // as it was known before they were asked
	horizons map[int]int64              // of shards that this node has no copy of, if the job needs them
}

// watchEnds asks for the ends of the logs until ctx ends, and sometimes commits the lag.
func (t *task) watchEnds(ctx context.Context) {
	for n := 0; clock.Sleep(ctx, endsInterval); n++ {
		var horizons map[int]int64
		if n%5 == 4 {
			horizons = t.askHorizons(ctx)
		}
		e := t.askEnds(ctx)
		e.horizons = horizons
		select {
		case t.ends <- e:
		case <-ctx.Done():
			return
		}
		if n%5 == 4 && t.only < 0 {
			t.f.commitLag(ctx)
		}
	}
}

func (t *task) askEnds(ctx context.Context) ends {
	partitions, upstream := make([]log.Partition, 0, len(t.sources)), t.f.upstream()
	for _, s := range t.sources {
		partitions = append(partitions, partition(s.ID))
		for _, u := range upstream[s.ID] {
			if u.Through >= 0 { // else its topic may not exist
				partitions = append(partitions, u.Partition)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, endsWithin)
	defer cancel()
	asked := time.Now()
	of, err := t.f.log.Ends(ctx, partitions...)
	if err != nil {
		t.logger.Debug("the logs' ends are not known", "error", err)
		of = nil
	}
	return ends{asked: asked, of: of, upstream: upstream}
}

// askHorizons returns the horizons of shards that this node has no copy of. Records below them are counted as expired.
func (t *task) askHorizons(ctx context.Context) map[int]int64 {
	out := map[int]int64{}
	ctx, cancel := context.WithTimeout(ctx, besideWithin)
	defer cancel()
	for shard := range t.f.w.config.Shards {
		if _, here := t.f.w.region.Horizon(shard, t.f.id); here || t.skips(shard) {
			continue
		}
		if stand, err := t.f.w.region.Points(ctx, shard, t.f.id); err == nil {
			out[shard] = stand.Horizon
		}
	}
	return out
}

// expire gives the feed the shards' horizons, before records are judged or sent. It returns errAgain if records have expired in a batch. Those
// that expire later make the shard refuse their Advance.
func (t *task) expire() error {
	for _, to := range t.targets {
		if h, here := t.f.w.region.Horizon(to.shard, t.f.id); here {
			to.horizon = max(to.horizon, h)
		}
		if !t.feed.Expire(to.shard, to.horizon, to.flying != nil) {
			return errAgain
		}
	}
	return nil
}

// ended takes the logs' ends and the shards' horizons.
func (t *task) ended(e ends) {
	for shard, h := range e.horizons {
		t.targets[shard].horizon = max(t.targets[shard].horizon, h)
	}
	for _, s := range t.sources {
		end, ok := e.of[partition(s.ID)]
		s.answer(e.asked, end, ok)
		s.awaits = awaited(e.upstream[s.ID], e.of)
	}
	t.judge(time.Now())
}

// judge finds out which sources are idle. A source is idle only if its log is known to be the one that was read before. A
// source that is read from a copy is never idle: its region can't be reached, and may have written more.
func (t *task) judge(now time.Time) {
	t.judged = now
	for _, s := range t.sources {
		was := s.state
		s.state = s.rest(now)
		switch {
		case t.f.copied():
			s.state = awake
		case s.state == idle && !s.open && !mutant.On("unread-is-idle"):
			s.state = quiet
		}
		if s.state == idle && was != idle {
			t.hurry() // the shards must stand at the point before they take the flag
		}
	}
}

// wakes removes the idle flags of sources that are awake from a shard, before the shard hears of anything that advances
// time: otherwise their next records would be late. It reports whether the shard has to do so first.
func (t *task) wakes(ctx context.Context, group *errgroup.Group, to *target) bool {
	at := make(map[crdt.Source]crdt.Mark)
	for s, m := range to.flags {
		if x := t.inputs[key{int(s.Input), partition(s)}]; x != nil && x.state == awake && !mutant.On("idle-kept-when-unread") {
			at[s] = m
		}
	}
	if len(at) > 0 && !to.telling {
		t.tell(ctx, group, to, at, false)
	}
	return len(at) > 0
}

// tellIdle tells a shard which sources are idle, once the shard has reached their points.
func (t *task) tellIdle(ctx context.Context, group *errgroup.Group, to *target) {
	if to.telling || to.flying != nil || t.feed.Parked(to.shard) || t.feed.Moved(to.shard) {
		return
	}
	again := time.Since(to.toldAt) >= toldFor
	at := make(map[crdt.Source]crdt.Mark)
	for _, s := range t.sources {
		p, _ := t.feed.Point(s.ID)
		if m := p.Mark(); s.state == idle && (again || to.flags[s.ID] != m) {
			at[s.ID] = m
		}
	}
	if again {
		to.toldAt = time.Now()
	}
	if len(at) > 0 {
		t.tell(ctx, group, to, at, true)
	}
}

// told is the result of telling a shard.
type told struct {
	shard int
	at    map[crdt.Source]crdt.Mark
	idle  bool
	done  bool
	err   error
}

// tell sets or removes idle flags. A shard that does not answer may have applied them.
func (t *task) tell(ctx context.Context, group *errgroup.Group, to *target, at map[crdt.Source]crdt.Mark, idle bool) {
	to.telling = true
	if idle {
		for s, m := range at {
			to.flags[s] = m
		}
	}
	group.Go(func() error {
		x := told{shard: to.shard, at: at, idle: idle}
		for began := time.Now(); ; {
			trying, cancel := context.WithTimeout(ctx, t.f.w.config.ParkAfter)
			if idle {
				x.done, x.err = t.f.w.region.Idle(trying, to.shard, t.f.id, at)
			} else {
				x.err = t.f.w.region.Awake(trying, to.shard, t.f.id, at)
			}
			cancel()
			if idle || x.err == nil || time.Since(began) >= hiccups*t.f.w.config.ParkAfter || !clock.Sleep(ctx, retryPause) {
				break
			}
		}
		select {
		case t.tolds <- x:
		case <-ctx.Done():
		}
		return nil
	})
}

// wasTold handles a shard's answer. A shard that can't remove its idle flags because it takes no writes is left behind, as if
// it took no records.
func (t *task) wasTold(x told) error {
	to := t.targets[x.shard]
	to.telling = false
	switch {
	case x.err != nil && !x.idle:
		return t.leave(x.shard, fmt.Errorf("%w: %w", errParked, x.err))
	case x.idle && (x.done || x.err != nil):
		return nil
	}
	for s, m := range x.at { // the shard is at another point, or has dropped the flags
		if to.flags[s] == m {
			delete(to.flags, s)
		}
	}
	return nil
}
