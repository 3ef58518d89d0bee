package worker

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/income"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/plan"
)

// gathering is what has happened to a shard's batch since its last flush, beside getting cells.
type gathering struct {
	moved  bool // a source has; without this the batch is empty
	read   bool // a read waits for it
	passes bool // it moves the shard's time past the end of a window
	closes bool // that window's rows go to a sink
	idles  bool // a source of it has fallen idle, or is no longer so
	// arrived is when the record was read that its rows wait for: the first one that is news, or the one that has closed a window.
	arrived time.Time
}

// flushDue sends the batches that are due. Each shard has one Advance in progress, while its next one gathers.
func (t *task) flushDue(ctx context.Context, group *errgroup.Group) {
	now := time.Now()
	if since(t.idleChecked, now) >= 2*tickInterval { // the process was suspended or busy: what is known of idle sources may be out of date
		t.detectIdle(now)
	}
	t.abandonSlowFlushes(now)
	if t.remainder == nil && t.ending == nil && !t.full() && t.replaying() && !t.atStops() {
		return // the next records come before the timer would
	}
	t.ready = t.ready[:0]
	for _, to := range t.targets {
		if to.moved && !t.feed.Moved(to.shard) { // it is ahead of what was read, or left behind
			to.gathering = gathering{}
		}
		if to.moved && to.inFlight == nil && !t.clearsFlags(ctx, group, to) {
			t.noteWanted(to)
			t.ready = append(t.ready, to)
		}
	}
	if len(t.ready) == 0 {
		return
	}
	due, urgent, next := t.payForDue(now)
	if len(due) > 0 {
		burst := clock.NewBurst(len(due))
		burst.Urgent = urgent
		together := clock.WithBurst(ctx, burst)
		for _, to := range due {
			t.send(together, group, to, now)
		}
	}
	if !next.IsZero() {
		t.flush.Reset(next.Sub(now))
	}
}

// payForDue returns those of the ready batches that are due and paid for, whether somebody waits for one at this moment, and when the
// next of the others is due.
func (t *task) payForDue(now time.Time) (due []*target, urgent bool, next time.Time) {
	w, tight := t.f.w, t.tightBatch()
	followed, stopped := w.config.Followed(), t.atStops()
	w.rule.Lock()
	defer w.rule.Unlock()
	for _, to := range t.ready {
		b, large := t.batchOf(to, now), min(tight, t.bound(to)/2)
		b.Pressing, b.Followed = b.Pressing || stopped || t.feed.BatchSize(to.shard) >= large, b.Followed || followed
		at, waiter := w.rule.Due(b)
		if at.After(now) {
			if next.IsZero() || at.Before(next) {
				next = at
			}
			continue
		}
		to.waiter = waiter
		due, urgent = append(due, to), urgent || to.closes || to.read
	}
	for place, to := range due { // only now, or the debt of the first shards would put the others off to a moment of their own
		w.rule.Pay(now, to.waiter, flush.Advance{
			Job: income.Job(t.f.id), Ranges: t.feed.Ranges(to.shard), Place: place, Gathered: now.Sub(to.flushed), Replicated: w.config.Replicated,
		})
	}
	return due, urgent, next
}

// due asks the worker's rule about a batch.
func (w *Worker) due(b flush.Batch) (time.Time, flush.Waiter) {
	w.rule.Lock()
	defer w.rule.Unlock()
	return w.rule.Due(b)
}

// batchOf describes a shard's batch to the rule, but for what concerns the whole task.
func (t *task) batchOf(to *target, now time.Time) flush.Batch {
	live, replicated := t.live(to), t.f.w.config.Replicated
	holdsCut := t.f.job.Consistent && !to.keyless // a cut has only the records that all shards have heard of
	return flush.Batch{
		Job:     income.Job(t.f.id),
		Flushed: to.flushed, Ranges: to.ranges, Live: live, News: t.feed.BatchLen(to.shard) > 0 || to.passes || to.idles || holdsCut,
		Pressing: t.ending != nil || (to.closes && live),
		Read:     to.read, Watched: t.acts || to.idles || now.Before(to.watched),
		Followed: to.passes || replicated && (t.writes || now.Before(to.followed)), Replicated: replicated,
	}
}

// actsOnRecords reports whether the job itself waits for each record. Folds and triggers do, and any record may end a session whose
// row is to be sent.
func (f *feeder) actsOnRecords() bool {
	return f.job.Needs().Prompt || (f.job.SessionGap() > 0 && len(f.job.Emit.Sinks) > 0)
}

// hasOutputs reports whether the job has consumers that send no demands. Any record can matter to them: a late one corrects a row, and
// a side output gets its records with a flush.
func (f *feeder) hasOutputs() bool {
	return len(f.job.Emit.Sinks) > 0 || f.job.SideOutputs != plan.SideOutputs{}
}

// live reports whether a poll has reached the end of its log since the shard's last flush. That a log brings nothing for a moment means
// nothing: a fetch takes its time.
func (t *task) live(to *target) bool {
	at := t.reached.Load()
	return at != nil && !at.Before(to.flushed)
}

// passTime notes when the least watermark of the task's active sources has passed a milestone: no shard's does before. At the end of a
// window a sink gets its flush at once, but at most once in a flush interval, however short the windows are.
func (t *task) passTime(now time.Time) {
	least := int64(crdt.MaxTime)
	for _, s := range t.sources {
		if s.state != idle && !t.f.job.Sources()[s.ID.Input].Clock {
			least = min(least, s.watch)
		}
	}
	if least == crdt.MaxTime {
		return
	}
	passes, ends := least > t.passed, t.f.job.LastEnd(least) > t.f.job.LastEnd(t.passed)
	t.passed = least
	if !passes {
		return
	}
	closes := ends && len(t.f.job.Emit.Sinks) > 0 && now.Sub(t.closed) >= t.f.w.config.FlushInterval
	if closes {
		t.closed = now
	}
	for _, to := range t.targets {
		if to.keyless {
			continue
		}
		if to.moved && !to.passes && (!t.acts || to.arrived.IsZero()) {
			to.arrived = now
		}
		if to.moved {
			to.passes, to.closes = true, to.closes || closes
		}
	}
}
