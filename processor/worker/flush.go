package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/stack"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/meter"
)

const (
	// minBatch is the smallest bound on a shard's batch: what is still too large at this size would not fit at any other.
	minBatch = 64 << 10
	// maxBatch is how large a shard's batch may grow in memory while its last Advance is in progress.
	maxBatch = flush.MaxWindow
	// retryPause is the pause between two tries of an Advance whose outcome is unknown.
	retryPause = 50 * time.Millisecond
	// maxTry is the longest that one try may take.
	maxTry = 10 * time.Second
)

// reply is a shard's answer to an Advance.
type reply struct {
	shard     int
	reply     Reply
	misfits   []crdt.Source
	sources   []crdt.Source // of the Advance
	throttled int           // how often, before it was accepted
	err       error         // the shard took no writes for too long, or refuses this Advance for good
}

var errParked = errors.New("the shard is not accepting writes for now; this is retried")

// flushed reports whether all shards, except those left behind, have taken what was read.
func (t *task) flushed() bool {
	return !slices.ContainsFunc(t.targets, func(to *target) bool { return to.inFlight != nil || t.feed.Moved(to.shard) })
}

// note records how long a flush took.
func (to *target) note(took time.Duration) { to.took, to.before = took, to.took }

// recentFlushTime returns how long flushes take: the shorter of the last two. One long flush says nothing about the next. If its
// duration counted, a single hiccup of a disk would make the shard pass for a slow one.
func (to *target) recentFlushTime() time.Duration {
	return min(to.took, to.before)
}

// send flushes one shard. Records for side outputs are written before the points move over them.
func (t *task) send(ctx context.Context, group *errgroup.Group, to *target, now time.Time) {
	size := t.feed.BatchSize(to.shard)
	before := t.meters[0].Set(meter.Read)
	a := t.feed.Flush(to.shard)
	t.meters[0].Set(before)
	if a == nil {
		clock.BurstOf(ctx).Arrive(nil)
		return
	}
	if t.f.job.Needs().Queries && !to.arrived.IsZero() {
		a.Arrived = to.arrived.UnixMilli()
	}
	passesTime := !to.keyless && (to.passes || t.f.passesTimeAnywhere())
	to.window.Sent(now, size, t.live(to))
	to.inFlight, to.gathering, to.flushed, to.ranges, to.bytes = a, gathering{}, now, len(a.Ranges), int64(size)
	sideWritten := t.side.flush(ctx, group)
	trying, abandon := context.WithCancel(ctx)
	to.abandon = abandon
	group.Go(func() error {
		stack.Grow()
		defer abandon()
		select {
		case <-sideWritten:
		case <-ctx.Done():
			return nil
		}
		r := reply{shard: to.shard, err: errParked}
		if !passesTime || t.f.awaitPartitions(trying, now, to.shard) {
			r = t.advance(trying, to.shard, a)
		}
		select {
		case t.replies <- r:
		case <-ctx.Done():
		}
		return nil
	})
}

// advance proposes a until its outcome is known, or until ctx ends and the shard is given up. Trying again is safe, since what
// was applied already is a duplicate. It costs the shard as much as the first time, so each try may take longer than the one
// before.
func (t *task) advance(ctx context.Context, shard int, a *crdt.Advance) reply {
	throttled := 0
	for within := t.f.w.config.ParkAfter + timeForLargest(a); ; within = min(2*within, maxTry) {
		trying, cancel := context.WithTimeout(ctx, within)
		r, misfits, err := t.f.w.region.Advance(trying, shard, a)
		cancel()
		if err == nil {
			return reply{shard: shard, reply: r, misfits: misfits, throttled: throttled}
		}
		if errors.Is(err, ErrTooLarge) || errors.Is(err, ErrInvalid) {
			return reply{shard: shard, err: err, sources: sourcesOf(a)}
		}
		pause := retryPause
		var later interface{ RetryAfter() time.Duration }
		if errors.As(err, &later) {
			pause = max(pause, later.RetryAfter())
			throttled++
			t.f.w.metrics.throttled.Inc()
		}
		if !clock.Sleep(ctx, pause) {
			return reply{shard: shard, err: errors.Join(errParked, err)}
		}
	}
}

// timeForLargest returns how much longer the first try of an Advance may take for its largest row, which no smaller batch would avoid.
func timeForLargest(a *crdt.Advance) time.Duration {
	const perMiB = 500 * time.Millisecond
	largest := 0
	for i := range a.Deltas {
		largest = max(largest, len(a.Deltas[i].Cell))
	}
	return time.Duration(largest>>20) * perMiB
}

func sourcesOf(a *crdt.Advance) (out []crdt.Source) {
	for _, r := range a.Ranges {
		out = append(out, r.Source)
	}
	return out
}

// replied handles a shard's answer.
func (t *task) replied(r reply) error {
	to := t.target(r.shard)
	to.inFlight, to.bytes = nil, 0
	to.note(time.Since(to.flushed))
	to.window.Answered(r.throttled, t.f.w.config.Memory)
	t.updateMemory()
	switch {
	case errors.Is(r.err, ErrTooLarge) && t.f.shrink():
		return errRestart
	case errors.Is(r.err, ErrTooLarge), errors.Is(r.err, ErrInvalid):
		for _, s := range r.sources {
			t.f.stopSource(s, fmt.Errorf("shard %d rejected the partition's records: %w", r.shard, r.err))
		}
		return errRestart
	case r.err != nil:
		return t.park(r.shard, r.err)
	case r.reply == Accepted:
		t.f.w.metrics.flushes.Inc()
		return nil
	case r.reply == Misfit:
		t.f.w.metrics.refused.Inc()
		for _, s := range r.misfits {
			if t.callers[int(s.Input)] != nil { // another worker's function may have answered differently; the next task compares
				t.f.suspendForAnswers(s.Input, batcher.ErrAnswers)
				continue
			}
			t.f.stopSource(s, errors.New("the job stops reading this partition, because a shard has already processed different records at the same offsets: check whether the topic was truncated or recreated, and see \"A partition is stopped\" in the runbook"))
		}
		return errRestart
	}
	t.f.w.metrics.refused.Inc()
	return errRestart
}

// park leaves behind a shard that takes nothing. A task that feeds only this shard begins again.
func (t *task) park(shard int, err error) error {
	if t.only >= 0 {
		return err
	}
	t.feed.Park(shard)
	t.updateMemory() // what it had gathered is gone: else reading might wait for memory that nobody uses
	t.f.park(shard)
	return nil
}
