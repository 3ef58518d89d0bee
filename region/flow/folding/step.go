package folding

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

const (
	// A step ends early once it has stepBytes of events or stepKeys keys with timers. A step that can't be split by time is
	// split by keys, at twice as many bytes.
	stepBytes = 16 << 20
	stepKeys  = 50_000
	// firstSpan is the most event time that a step covers: timers that set themselves produce rows throughout. While the
	// fold is behind and steps produce fewer than fewRows, the span grows, up to lastSpan.
	firstSpan = 60_000
	lastSpan  = 1 << 48
	fewRows   = 10_000
	// maxWaiting is how many bytes of rows may wait for the sinks before folding pauses.
	maxWaiting = 256 << 20
	// othersWithin is how long a step waits for other regions to hold its events.
	othersWithin = 5 * time.Second
	// sealedWithin is how long steps wait for the rest of a sealed log.
	sealedWithin = time.Minute
	// pauseFactor sets the pause between steps that do not advance time, as a multiple of the time that the last such step
	// took to gather.
	pauseFactor = 4

	stepping = "the fold"
)

// stepper folds one generation.
type stepper struct {
	*runner
	work     *meter.Task
	span     int64
	caughtUp bool          // the last step has reached the watermark,
	end      int64         // which was this
	done     fold.Progress // of the last step that it knows of
	// notBefore is the earliest time for the next step that does not advance time. Such a step scans all slots since its
	// sources' last records.
	notBefore time.Time
	sealed    time.Time // since when it waits for the rest of a sealed log
}

func (s *stepper) run(ctx context.Context) {
	s.work = s.c.Meter.Task(meter.Key{Generation: s.id})
	defer s.work.Close()
	every, failing := time.Duration(s.job.Fold.Every)*time.Millisecond, time.Duration(0)
	for pause := time.Duration(0); clock.Sleep(ctx, pause); {
		began := time.Now()
		if err := s.step(ctx); err != nil {
			if ctx.Err() != nil {
				return
			}
			failing = s.failed(stepping, err, failing)
			s.caughtUp, pause = false, failing
			continue
		}
		s.setWaitReason(stepping, nil)
		if failing, pause = 0, 0; s.caughtUp {
			pause = every - time.Since(began)
		}
	}
}

// step makes the next step, or the rest of a partly written one.
func (s *stepper) step(ctx context.Context) error {
	if g := s.c.Replica.State().Generation(s.id); g == nil || s.caughtUp && g.Partial <= s.end && !s.lags(g) {
		s.caughtUp = true
		return nil
	}
	if _, err := s.confirmed(); err != nil { // a region that others may have left behind calls nothing
		return err
	}
	var step *fold.Step
	var expect ownedtable.Expect
	err := s.withSnapshot(func(snap *shard.Snapshot) error {
		v, err := snap.Fold(s.id, logEnd)
		if err == nil {
			expect = v.Expect
			step, err = s.plan(snap, v)
		}
		return err
	})
	if err != nil || step == nil {
		return err
	}
	memory := budget.In(s.c.Memory)
	memory.Hold(step.Bytes)
	defer memory.Release()
	s.awaitOthers(ctx, step.To)
	rows := 0
	for work, first := step.Work(), true; first || len(work) > 0; first = false {
		batch, err := s.fold(ctx, work, step, expect)
		if err != nil {
			return err
		}
		if err := s.setAside(ctx, batch.Work); err != nil {
			return err
		}
		if expect, err = s.logBatch(ctx, batch, expect); err != nil {
			return err
		}
		rows += s.count(batch.Work)
		clear(batch.Work)
		work = work[len(batch.Work):]
	}
	if step.Limit == nil {
		s.done = step.To
	}
	s.c.Metrics.events.WithLabelValues(s.job.Name).Add(float64(step.Events))
	s.caughtUp = s.caughtUp && step.Limit == nil
	if s.caughtUp || rows >= fewRows {
		s.span = firstSpan
	} else {
		s.span = min(4*s.span, lastSpan)
	}
	return nil
}

// lags reports whether a step is due although time has not advanced: a source that time did not wait for has delivered
// records.
func (s *stepper) lags(g *shard.Generation) bool {
	return time.Now().After(s.notBefore) && s.done.Lags(g.Points())
}

// plan gathers the next step; nil if there is nothing to do.
func (s *stepper) plan(snap *shard.Snapshot, v *foldlog.View) (*fold.Step, error) {
	g := snap.Generation(s.id)
	if g == nil {
		return nil, nil
	}
	s.end, s.span, s.done = min(g.Partial, fold.LastTime+1), max(s.span, firstSpan), v.Done
	s.caughtUp = v.Open == nil && s.end <= v.Done.End
	if s.caughtUp {
		if !s.lags(g) {
			return nil, nil
		}
		defer func(began time.Time) { s.notBefore = time.Now().Add(pauseFactor * time.Since(began)) }(time.Now())
	}
	if err := s.awaitSealed(snap.State, g); err != nil {
		return nil, err
	}
	sent, err := v.Sent()
	if err != nil {
		return nil, err
	}
	if waiting := v.Written.Bytes - sent.Least(s.job.FoldOutlets()).Bytes; waiting > maxWaiting {
		return nil, fmt.Errorf("%w: the stateful UDF pauses until its sinks catch up: %d MiB of its rows are waiting to be written", errTransient, waiting>>20)
	}
	step := &fold.Step{From: v.Done, First: v.Next, MaxBytes: 2 * stepBytes}
	if v.Open != nil {
		step.To = *v.Open
	} else {
		step.To = v.Done.To(g.Points(), s.end)
	}
	for _, source := range s.awaited(snap.State, g, step.To) {
		if at, _ := g.Point(source); at.Offset < step.To.Sources[source].Offset {
			return nil, fmt.Errorf("%w: the stateful UDF waits for input after a failover: this region has partition %s only up to offset %d, and the previous region had processed it up to %d", errTransient, source, at.Offset,
				step.To.Sources[source].Offset)
		}
	}
	if v.Open == nil {
		if err := s.shorten(snap, g, v, step); err != nil {
			return nil, err
		}
	}
	if err := gather(snap, g, v, step); err != nil {
		return nil, err
	}
	s.caughtUp = step.To.End >= s.end
	return step, nil
}

// awaited lists the sources of a progress that may deliver more. A seal or the removal of a region may have ended the
// others before the point up to which they were folded.
func (s *stepper) awaited(st *shard.State, g *shard.Generation, p fold.Progress) (list []crdt.Source) {
	members := st.Members(s.c.Replica.Config())
	for source := range p.Sources {
		at, _ := g.Point(source)
		ended := st.Seals().Sealed(catalog.LogOf(source)) && !st.Seals().HasRecordsLeft(s.id, source, at.Offset)
		if !ended && !g.Superseded(source) && slices.Contains(members, source.Region) {
			list = append(list, source)
		}
	}
	slices.SortFunc(list, crdt.CompareSources)
	return list
}

// awaitSealed fails for a while where a shard has yet to get the last records of a sealed log. The watermark does not wait for them, and they
// would be late. They may never come, if the only region that has them is lost.
func (s *stepper) awaitSealed(st *shard.State, g *shard.Generation) error {
	if !st.Seals().Any() {
		return nil
	}
	for source, at := range g.Points() {
		if at.Watermark < s.done.End || at.Watermark >= s.end || !g.Superseded(source) || !st.Seals().HasRecordsLeft(s.id, source, at.Offset) {
			continue
		}
		if s.sealed.IsZero() {
			s.sealed = time.Now()
		}
		if time.Since(s.sealed) > sealedWithin {
			return nil
		}
		return fmt.Errorf("%w: the stateful UDF waits for the last records of partition %s: the partition has ended, but this region has received it only up to offset %d", errTransient, source, at.Offset)
	}
	s.sealed = time.Time{}
	return nil
}

// shorten keeps a new step within the span, and within the bound on keys with timers.
func (s *stepper) shorten(snap *shard.Snapshot, g *shard.Generation, v *foldlog.View, step *fold.Step) error {
	begin := step.From.End
	if begin == crdt.MinTime {
		begin = step.To.End
		err := snap.Cells(g.First(), crdt.MinTime, step.To.End, func(slot crdt.Slot, _ []byte) (bool, error) {
			begin = slot.Time
			return false, nil
		})
		if err != nil {
			return err
		}
	}
	step.To.End = min(step.To.End, begin+s.span)
	keys := 0
	return v.Due(step.To.End, func(at int64, _ []byte) bool {
		if keys++; keys > stepKeys {
			step.To.End = at + 1
		}
		return keys <= stepKeys
	})
}

// gather fills a step with its events, and with the keys that are due. A new step ends earlier if it would have too many
// events.
func gather(snap *shard.Snapshot, g *shard.Generation, v *foldlog.View, step *fold.Step) error {
	last := crdt.MinTime
	err := snap.Cells(g.First(), max(step.From.Needs(step.To), g.Horizon)+1, step.To.End+plan.FoldSlot-1, func(slot crdt.Slot, cell []byte) (bool, error) {
		if v.Open == nil && slot.Time > last && last > step.From.End && (step.Bytes >= stepBytes || step.Limit != nil) {
			step.To.End = last
			return false, nil
		}
		last = slot.Time
		return true, step.Add(slot.Key, cell)
	})
	if err != nil {
		return err
	}
	return v.Due(step.To.End, func(_ int64, key []byte) bool {
		step.Due(key)
		return true
	})
}

// awaitOthers waits a little until the regions that can be reached hold a step's events. Only a job that continues without a lost region
// needs that: an owner that lacks what its predecessor has folded must wait for it.
func (s *stepper) awaitOthers(ctx context.Context, to fold.Progress) {
	if !s.job.Emit.Partial {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, othersWithin)
	defer cancel()
	lacking := func() bool {
		st := s.c.Replica.State()
		g := st.Generation(s.id)
		for region, points := range s.c.Told(s.id) {
			if g != nil && !slices.Contains(st.Unreachable, region) && slices.ContainsFunc(s.awaited(st, g, to), func(source crdt.Source) bool {
				return points[source].Offset < to.Sources[source].Offset
			}) {
				return true
			}
		}
		return false
	}
	for lacking() && clock.Sleep(ctx, checkEvery) {
	}
}

// fold folds the first keys of what is left of a step. It retries until it has all answers, and requests none twice, unless
// only a step of a different length can succeed.
func (s *stepper) fold(ctx context.Context, work []*fold.Work, step *fold.Step, expect ownedtable.Expect) (batch *foldlog.Batch, err error) {
	begun := false // a part of the step is logged, so its end is fixed
	err = s.withView(logEnd, func(v *foldlog.View) (err error) {
		if begun = v.Open != nil; v.Expect.Version != expect.Version {
			return errStale
		}
		batch, err = v.Load(work, step.To, step.Limit)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.steps[stepping].Begin(uint64(expect.Version.Position))
	folder := &fold.Folder{Job: s.job, Functions: countingFunctions{s.c.Functions, s.steps[stepping], s.work}, CrashIsolator: s.c.CrashIsolator, MaxBytes: s.maxRows, Warn: s.warn,
		Unanswered: func(err error) { s.setWaitReason(stepping, err) }}
	for pause := time.Duration(0); ; {
		if err = folder.Fold(ctx, batch.Work, step.To.End); err == nil {
			s.setWaitReason(stepping, nil)
			return batch, nil
		}
		switch {
		case ctx.Err() != nil:
			return nil, err
		case begun:
		case errors.Is(err, fold.ErrTooMany) && s.span > firstSpan:
			s.span = firstSpan
			return nil, fmt.Errorf("%w: %w", errTransient, err)
		case errors.Is(err, fold.ErrNoCanary):
			s.span = min(4*s.span, lastSpan)
			return nil, err
		}
		folder.Unanswered = nil // err says more
		if pause = s.failed(stepping, err, pause); !clock.Sleep(ctx, pause) {
			return nil, errors.Join(err, ctx.Err())
		}
	}
}

// logBatch logs a batch, and returns what the next one must expect. It returns when all of it is confirmed.
func (s *stepper) logBatch(ctx context.Context, batch *foldlog.Batch, expect ownedtable.Expect) (ownedtable.Expect, error) {
	entries, err := batch.Entries(s.job)
	if err != nil {
		return expect, err
	}
	for i, op := range entries {
		op.Expect = expect
		at, err := s.write(ctx, op, i == len(entries)-1)
		if err != nil {
			return expect, err
		}
		expect = ownedtable.Expect{Kind: ownedtable.AtVersion, Version: at}
	}
	for _, to := range s.senders {
		clock.Wake(to.wake)
	}
	return expect, nil
}

// count counts the refusals of keys that have been logged, and returns how many rows those keys produced.
func (s *stepper) count(work []*fold.Work) (rows int) {
	for _, w := range work {
		if rows += len(w.Rows); len(w.Refusals) == 0 {
			continue
		}
		s.c.Metrics.refused.WithLabelValues(s.job.Name).Add(float64(len(w.Refusals)))
		if s.logLimit.Due("refusals") {
			s.c.Warn(s.id, s.job.Fold.Call()+" raised an error for "+w.Refusals[0].String())
			s.logRefusal(w.Refusals[0])
		}
	}
	return rows
}
