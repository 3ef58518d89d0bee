package worker

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// openers is how many logs a task checks at the same time. openWithin is how long a silent log keeps its place before the
	// next one gets it.
	openers, openWithin = 16, 10 * time.Second
	// reopenPause is how long a log is left alone after its reader gave it up.
	reopenPause = time.Second
)

// openAll opens a reader for each input, and each log as soon as it is known to fit.
func (t *task) openAll(ctx context.Context, group *errgroup.Group) error {
	t.openers = make(chan struct{}, openers)
	for _, s := range t.sources {
		input := int(s.ID.Input)
		if t.readers[input] == nil {
			r, err := t.f.log.Open(t.f.logger)
			if err != nil {
				return fmt.Errorf("read input %d: %w", input, err)
			}
			t.readers[input] = r
			calls, err := t.newCaller(s)
			if err != nil {
				return fmt.Errorf("read input %d: %w", input, err)
			}
			t.callers[input] = calls
			group.Go(func() error {
				if calls != nil {
					calls.work = t.f.w.config.Meter.Task(t.f.meterKey(input))
					defer calls.work.Close()
				}
				t.fail(t.noteSuspect(input, readInput(ctx, r, input, calls, &t.f.limiter, t.fetched)))
				return nil
			})
		}
	}
	t.reopenWhen = func(s *source, ready func(context.Context) bool) {
		s.open = false
		positions := t.positions(s)
		group.Go(func() error {
			if ready(ctx) {
				t.open(ctx, s, positions)
			}
			return nil
		})
	}
	for _, s := range t.sources {
		if !t.halted(s) {
			t.reopen(s, t.readDelay(s.ID))
		}
	}
	return nil
}

// reopen reads a source's log again after a pause.
func (t *task) reopen(s *source, after time.Duration) {
	t.reopenWhen(s, func(ctx context.Context) bool { return clock.Sleep(ctx, after) })
}

// positions returns the positions that a source's log must fit: the furthest point of any shard, and then the one to read
// from. Reading alone would not show that the log has lost records that some shard has taken, and new records would pass for
// old ones. For a copy, its mirror makes this comparison.
func (t *task) positions(s *source) []log.Position {
	at := func(p crdt.Point) log.Position {
		pos := t.f.position(&s.Source, p)
		if here, _ := t.feed.Point(s.ID); here.Offset == p.Offset {
			pos.Read = max(pos.Read, s.taken)
		}
		return pos
	}
	here, _ := t.feed.Point(s.ID)
	if t.f.copied() || s.furthest.Offset <= here.Offset {
		return []log.Position{at(here)}
	}
	return []log.Position{at(s.furthest), at(here)}
}

// open starts reading a log that fits its source, and stops the source if the log proves to be another one. Until the log says
// either, open asks again, without holding up other logs.
func (t *task) open(ctx context.Context, s *source, positions []log.Position) {
	backoff, warned := clock.Backoff{First: firstPause, Last: maxPause}, time.Now()
	for {
		err := t.tryOpen(ctx, s, positions)
		switch {
		case ctx.Err() != nil:
			return
		case !t.sendOpened(ctx, opened{s, err}) || err == nil || log.Unfit(err):
			return
		case time.Since(warned) >= warnEvery:
			warned = time.Now()
			t.logger.Warn("a source's log can't be read; retrying", "source", s.ID, "error", err)
		default:
			t.logger.Debug("a source's log can't be read yet", "source", s.ID, "error", err)
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

func (t *task) tryOpen(ctx context.Context, s *source, positions []log.Position) error {
	if err := t.f.w.config.permit(t.f.job); err != nil && !t.f.copied() {
		return err
	}
	select {
	case t.openers <- struct{}{}:
		defer func() { <-t.openers }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	last := len(positions) - 1
	if c, ok := t.f.log.(log.Cluster); ok {
		for _, at := range positions[:last] {
			if _, err := c.Check(ctx, at); err != nil {
				return err
			}
		}
	}
	return t.readers[int(s.ID.Input)].Assign(ctx, positions[last])[0]
}

// opened says that a log is being read, or why it can't be read yet or at all.
type opened struct {
	source *source
	why    error
}

// sendOpened tells the task's loop the result of opening a log. It returns false when ctx has ended.
func (t *task) sendOpened(ctx context.Context, o opened) bool {
	select {
	case t.opened <- o:
		return true
	case <-ctx.Done():
		return false
	}
}

// wasOpened handles the result of opening a log.
func (t *task) wasOpened(o opened) {
	switch {
	case o.why == nil:
		o.source.open, o.source.openError = true, ""
	case log.Unfit(o.why):
		t.stopAfterFlush(o.source, o.why)
	default:
		o.source.openError = o.why.Error()
	}
}

// stopAfterFlush stops a source once the shards have taken what was read so far: it may be impossible to read that again.
func (t *task) stopAfterFlush(s *source, why error) {
	t.broken = append(t.broken, stoppedSource{s.ID, why})
	t.end(errRestart)
}
