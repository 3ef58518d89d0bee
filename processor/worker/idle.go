package worker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// endsInterval is how often the logs are asked for their ends. endsWithin bounds the wait for an answer, and sideCallWithin
	// the wait for anything else that is asked at the same time. Together they are shorter than freshFor, so that only the
	// logs decide which sources are idle.
	endsInterval, endsWithin, sideCallWithin = time.Second, 2 * time.Second, 500 * time.Millisecond
	// reflagAfter is how long a shard is not told again that a source is idle. Shards forget it when their region was away.
	reflagAfter = 5 * time.Second
)

// ends is what the logs answered, and when they were asked. A partition that did not answer is missing.
type ends struct {
	asked    time.Time
	of       map[log.Partition]log.End
	upstream map[crdt.Source][]Upstream // as it was known before they were asked
	horizons map[int]int64              // of shards that this node has no copy of, if the job needs them
	awaits   string                     // see awaitedPartition
}

// watchEnds asks for the ends of the logs until ctx ends, and sometimes commits the lag.
func (t *task) watchEnds(ctx context.Context) {
	const seldomEvery = 5 * endsInterval
	var waited time.Duration // since the last seldom round
	for pause := endsInterval; clock.Sleep(ctx, pause); {
		waited += pause
		seldom := waited >= seldomEvery
		var horizons map[int]int64
		if seldom {
			waited = 0
			horizons = t.askHorizons(ctx)
		}
		e := t.askEnds(ctx)
		e.horizons = horizons
		select {
		case t.ends <- e:
		case <-ctx.Done():
			return
		}
		if seldom && t.only < 0 && t.number == 0 {
			t.f.commitLag(ctx)
		}
		pause = t.endsPause(time.Now())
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
		return ends{asked: asked, upstream: upstream}
	}
	return ends{asked: asked, of: of, upstream: upstream, awaits: t.awaitedPartition(ctx, asked)}
}

// askHorizons returns the horizons of shards that this node has no copy of. Records below them are counted as expired.
func (t *task) askHorizons(ctx context.Context) map[int]int64 {
	out := map[int]int64{}
	ctx, cancel := context.WithTimeout(ctx, sideCallWithin)
	defer cancel()
	for shard := range t.f.shards.End() {
		if _, here := t.f.w.region.Horizon(shard, t.f.id); here || t.skips(shard) {
			continue
		}
		if progress, err := t.f.w.region.Points(ctx, shard, t.f.id); err == nil {
			out[shard] = progress.Horizon
		}
	}
	return out
}

// expire gives the feed the shards' horizons, before records are judged or sent. It returns errRestart if records have expired in a batch. Those
// that expire later make the shard refuse their Advance.
func (t *task) expire() error {
	for _, to := range t.targets {
		if h, here := t.f.w.region.Horizon(to.shard, t.f.id); here {
			to.horizon = max(to.horizon, h)
		}
		if !t.feed.Expire(to.shard, to.horizon, to.inFlight != nil) {
			return errRestart
		}
	}
	return nil
}

// ended takes the logs' ends and the shards' horizons.
func (t *task) ended(e ends) {
	for shard, h := range e.horizons {
		t.target(shard).horizon = max(t.target(shard).horizon, h)
	}
	for _, s := range t.sources {
		end, ok := e.of[partition(s.ID)]
		s.answer(e.asked, end, ok)
		s.awaits = cmp.Or(awaited(e.upstream[s.ID], e.of), e.awaits)
	}
	t.measureLink()
	t.detectIdle(time.Now())
}

// detectIdle finds out which sources are idle. A source is idle only if its log is known to be the one that was read before. A
// source that is read from a copy is never idle: its region can't be reached, and may have written more.
func (t *task) detectIdle(now time.Time) {
	t.idleChecked = now
	for _, s := range t.sources {
		was := s.state
		s.state = s.activityAt(now)
		switch {
		case t.f.copied():
			s.state = awake
		case s.state == idle && !s.open:
			s.state = quiet
		case s.state == quiet && s.open && t.outwaited(s):
			s.state = idle
		}
		if s.state == idle && was != idle {
			for _, to := range t.targets { // a shard must stand at the point before it takes the flag
				to.idles = to.idles || !t.feed.Parked(to.shard) && t.lacks(to, s)
			}
		}
	}
	t.passTime(now)
}

// lacks reports whether records of a source were read that no Advance has told a shard of.
func (t *task) lacks(to *target, s *source) bool {
	p, _ := t.feed.Point(s.ID)
	sent, _ := t.feed.Sent(to.shard, s.ID)
	return sent < p.Offset
}

// clearsFlags removes the idle flags of sources that are awake from a shard, before the shard hears of anything that advances
// time: otherwise their next records would be late. It reports whether the shard has to do so first.
func (t *task) clearsFlags(ctx context.Context, group *errgroup.Group, to *target) bool {
	if len(to.flags) == 0 {
		return false
	}
	at := make(map[crdt.Source]crdt.Mark)
	for s, m := range to.flags {
		if x := t.inputs[key{int(s.Input), partition(s)}]; x != nil && x.state == awake {
			at[s] = m
		}
	}
	if len(at) > 0 && !to.flagging {
		t.sendFlags(ctx, group, to, at, false)
	}
	return len(at) > 0
}

// tellIdle tells the shards which sources are idle.
func (t *task) tellIdle(ctx context.Context, group *errgroup.Group) {
	t.noteIdle()
	for _, to := range t.targets {
		t.flagIdle(ctx, group, to)
	}
}

// noteIdle notes which sources are idle, and at which marks. Only if that has changed need flagIdle compare them with each shard's flags.
func (t *task) noteIdle() {
	marks := map[crdt.Source]crdt.Mark{}
	for _, s := range t.sources {
		if s.state == idle {
			p, _ := t.feed.Point(s.ID)
			marks[s.ID] = p.Mark()
		}
	}
	t.idleUpTo = t.idleThrough()
	if !maps.Equal(marks, t.idleMarks) {
		t.idleMarks = marks
		for _, to := range t.targets {
			to.flaggedAll = false
		}
	}
}

// flagIdle tells a shard which sources are idle, once the shard has reached their points. It waits while the shard may take a source
// for idle that has woken: time would pass that one.
func (t *task) flagIdle(ctx context.Context, group *errgroup.Group, to *target) {
	if to.flagging || to.inFlight != nil || t.feed.Parked(to.shard) || to.idles {
		return
	}
	again := time.Since(to.flaggedAt) >= reflagAfter || t.passesClock(to)
	if to.flaggedAll && !again {
		return
	}
	at, moved := t.idleMarks, t.feed.Moved(to.shard)
	to.flaggedAll = true
	if moved || !again {
		at = maps.Clone(at)
		maps.DeleteFunc(at, func(s crdt.Source, m crdt.Mark) bool {
			sent, _ := t.feed.Sent(to.shard, s)
			to.flaggedAll = to.flaggedAll && sent >= m.Offset
			return sent < m.Offset || !again && to.flags[s] == m
		})
	}
	if again {
		to.flaggedAt, to.flaggedTo = time.Now(), t.idleUpTo
	}
	if len(at) > 0 {
		t.sendFlags(ctx, group, to, at, true)
	}
}

// flagResult is the result of telling a shard.
type flagResult struct {
	shard int
	at    map[crdt.Source]crdt.Mark
	idle  bool
	done  bool
	err   error
}

// sendFlags sets or removes idle flags. A shard that does not answer may have applied them.
func (t *task) sendFlags(ctx context.Context, group *errgroup.Group, to *target, at map[crdt.Source]crdt.Mark, idle bool) {
	to.flagging = true
	through := t.idleUpTo
	if idle {
		for s, m := range at {
			to.flags[s] = m
		}
	}
	group.Go(func() error {
		x := flagResult{shard: to.shard, at: at, idle: idle}
		for began := time.Now(); ; {
			trying, cancel := context.WithTimeout(ctx, t.f.w.config.ParkAfter)
			if idle {
				x.done, x.err = t.f.w.region.Idle(trying, to.shard, t.f.id, at, through)
			} else {
				x.err = t.f.w.region.Awake(trying, to.shard, t.f.id, at)
			}
			cancel()
			if idle || x.err == nil || time.Since(began) >= stallFactor*t.f.w.config.ParkAfter || !clock.Sleep(ctx, retryPause) {
				break
			}
		}
		select {
		case t.flagResults <- x:
		case <-ctx.Done():
		}
		return nil
	})
}

// flagsAnswered handles a shard's answer. A shard that can't remove its idle flags because it takes no writes is left behind, as if
// it took no records.
func (t *task) flagsAnswered(x flagResult) error {
	to := t.target(x.shard)
	to.flagging = false
	switch {
	case x.err != nil && !x.idle:
		return t.park(x.shard, fmt.Errorf("%w: %w", errParked, x.err))
	case x.idle && (x.done || x.err != nil):
		return nil
	}
	to.flaggedAll = false
	for s, m := range x.at { // the shard is at another point, or has dropped the flags
		if to.flags[s] == m {
			delete(to.flags, s)
		}
	}
	return nil
}
