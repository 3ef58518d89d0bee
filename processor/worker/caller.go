package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

const (
	// maxCallPause is the longest pause before a function that has not answered, or not as before, is asked again.
	maxCallPause = 10 * time.Second
	// backoffResetAfter is how long after such a pause the next one is short again.
	backoffResetAfter = 5 * time.Minute
	// maxAnswered is about how many bytes the answer to a poll may take, rowBytes what a row takes beside its values. firstPoll is for the first
	// poll, of which nobody knows how many rows it will give.
	maxAnswered, rowBytes, firstPoll = 32 << 20, 200, 256
	// tightAnswered takes the place of maxAnswered while the node's memory has no room.
	tightAnswered = 1 << 20
)

var errNoFunctions = errors.New("the job calls a UDF, but this node has no UDF servers: add processors to its configuration")

// caller asks an input's function about the records of each poll, before the task takes them. What waits for an answer was not taken: its
// sources are not idle, and no point moves.
type caller struct {
	functions    processor.Functions // nil: none
	process      *plan.Process       // nil if only schemas are asked for
	schemas      *schemas            // nil if records name none
	preEvaluator *evaluator.PreEvaluator
	passed       map[log.Partition][]int64 // offsets of records that it is not asked about
	logger       hclog.Logger
	metrics      *Metrics
	work         *meter.Task
	until        time.Time                           // it is not called before this time
	limit        int                                 // of records in the next poll
	answered     func(p log.Partition, offset int64) // nil, or hears how far the function has come within a poll
	callTimer
	held    callMemory
	failure atomic.Pointer[string] // why there is no answer, nil while there are answers
}

// calls knows since when a call is under way. A function that hangs fails only after several deadlines, and people ask sooner.
type callTimer struct{ began atomic.Pointer[time.Time] }

// slowAfter is how long a call may take before its sources say that they wait for it.
const slowAfter = 2 * time.Second

// slow returns for how long a call has had no answer, or "" if that is not worth saying.
func (u *callTimer) slow() string {
	began := u.began.Load()
	if began == nil || time.Since(*began) < slowAfter {
		return ""
	}
	return fmt.Sprintf("its function has not answered a batch for %v", time.Since(*began).Round(time.Second))
}

func (t *task) newCaller(s *source) (*caller, error) {
	in := &t.f.job.Sources()[s.ID.Input]
	schemas := schemasOf(in, s.ID.Region, t.f.w.config.Catalogs)
	if in.Process == nil && schemas == nil {
		return nil, nil
	}
	preEvaluator, err := s.reader.PreEvaluator()
	if err != nil {
		return nil, err
	}
	a := &caller{functions: t.f.w.config.Functions, process: in.Process, schemas: schemas, preEvaluator: preEvaluator, metrics: t.f.w.metrics, limit: pollLimit,
		passed: t.f.passedOf(s.ID.Input), logger: t.logger}
	a.held.Reservation = budget.In(t.f.w.config.Buffers)
	a.answered = func(p log.Partition, offset int64) { t.f.answeredUpTo(s.ID.Input, p, offset) }
	if in.Process != nil {
		a.limit, a.logger = firstPoll, t.logger.With("function", in.Process.Call())
	}
	if left := t.f.suspensionOf(s.ID.Input); time.Now().Before(left.until) {
		a.until = left.until
		a.failure.Store(&left.why)
	}
	return a, nil
}

// awaitResume waits until the function may be asked. It returns false when ctx has ended.
func (a *caller) awaitResume(ctx context.Context) bool {
	if a == nil || a.until.IsZero() {
		return true
	}
	defer a.failure.Store(nil)
	if a.process == nil {
		defer a.waitsForSchema()()
	}
	return clock.Sleep(ctx, time.Until(a.until))
}

// prepare looks at the records of a poll, and asks until the function has answered. It fails when ctx ends, or with a suspect. Without a function it
// only looks up their schemas, and returns nil.
func (a *caller) prepare(ctx context.Context, batches []log.Batch) (*evaluator.Results, error) {
	if err := a.lookUp(ctx, batches); err != nil {
		return nil, err
	}
	return a.ask(ctx, batches)
}

// ask is prepare for records whose schemas are known.
func (a *caller) ask(ctx context.Context, batches []log.Batch) (*evaluator.Results, error) {
	if a.process == nil || ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var records []log.Record
	a.preEvaluator.Partitions = nil
	for _, b := range batches {
		records = append(records, b.Records...)
		a.preEvaluator.Partitions = append(a.preEvaluator.Partitions, slices.Repeat([]int32{b.Index}, len(b.Records))...)
	}
	evaluated := new(evaluator.Results)
	evaluated.PassOver(passedIn(batches, a.passed))
	a.preEvaluator.Evaluate(records, evaluated)
	asked := evaluated.Asked()
	if asked == nil {
		return evaluated, nil
	}
	a.held.asking(asked)
	asked.Answered = func(rows int) {
		if p, offset, ok := recordAt(batches, evaluated.Record(rows-1)); ok && a.answered != nil {
			a.answered(p, offset+1)
		}
	}
	backoff := clock.Backoff{First: firstPause, Last: maxCallPause}
	for {
		began := time.Now()
		answer, err := a.call(ctx, a.functions, a.process, asked, a.metrics)
		if err == nil {
			a.failure.Store(nil)
			a.held.answered(asked, answer)
			a.adjustPollSize(answer)
			a.preEvaluator.Answer(evaluated, answer)
			return evaluated, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if x := suspectOf(err, evaluated, batches); x != nil {
			x.took = time.Since(began)
			return nil, x
		}
		why := fmt.Sprintf("its function has not answered: %v", err)
		if was := a.failure.Swap(&why); was == nil || *was != why {
			a.logger.Warn("a function does not answer; its sources wait", "error", phrases.ForLog(a.logger, err))
		}
		if !backoff.Sleep(ctx) {
			return nil, ctx.Err()
		}
	}
}

// answeredUpTo notes for the reports that a function has answered the records of a source below an offset. A slow function takes
// long for a poll, and no point moves meanwhile.
func (f *feeder) answeredUpTo(input uint16, p log.Partition, offset int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.answered[key{int(input), p}] = offset
}

// call asks a function once, and counts what came of it. functions may be nil.
func (u *callTimer) call(ctx context.Context, functions processor.Functions, process *plan.Process, asked *sheet.Sheet, m *Metrics) (answer *sheet.Answer, err error) {
	name, began := process.Call(), time.Now()
	u.began.Store(&began)
	defer u.began.Store(nil)
	m.calls.WithLabelValues(name).Inc()
	defer m.calls.WithLabelValues(name).Dec()
	if err = errNoFunctions; functions != nil {
		answer, err = functions.Call(ctx, process, asked)
	}
	m.asking.WithLabelValues(name).Add(time.Since(began).Seconds())
	switch {
	case err == nil:
		m.answered.WithLabelValues(name).Add(float64(asked.Rows))
		m.polls.WithLabelValues(name).Inc()
		m.refusals.WithLabelValues(name).Add(float64(answer.Refusals()))
		m.waiting.WithLabelValues(name).Set(0)
	case ctx.Err() == nil:
		m.unanswered.WithLabelValues(name).Inc()
		m.waiting.WithLabelValues(name).Set(1)
	}
	return answer, err
}

// pollSize returns how many records to read at once: a function may make many large rows of each.
func (a *caller) pollSize() int {
	if a == nil {
		return pollLimit
	}
	return a.limit
}

// adjustPollSize has the next poll bring as many records as are likely to be answered within bounds.
func (a *caller) adjustPollSize(answer *sheet.Answer) { a.limit = a.held.nextPoll(a.limit, answer) }

// callMemory counts a poll's arguments for a function, and their answer, until it is released.
type callMemory struct {
	budget.Reservation
	tight bool // the last answer has found no room
}

func (m *callMemory) asking(asked *sheet.Sheet) { m.Hold(asked.Size()) }

func (m *callMemory) answered(asked *sheet.Sheet, answer *sheet.Answer) {
	m.tight = !m.Insist(asked.Size() + sizeOfAnswer(answer))
}

func sizeOfAnswer(answer *sheet.Answer) int {
	bytes, rows := answer.Size()
	return bytes + rowBytes*rows
}

// release says that the task has taken the last poll, or never will.
func (a *caller) release() {
	if a != nil {
		a.held.Release()
	}
}

// nextPoll returns the limit of the poll after one that had a limit and got an answer.
func (m *callMemory) nextPoll(limit int, answer *sheet.Answer) int {
	most := maxAnswered
	if m.tight {
		most = tightAnswered
	}
	fits := most * answer.Records() / max(1, sizeOfAnswer(answer))
	return max(1, min(fits, 4*limit, sheet.MaxBatch))
}

// waits says why the function has not answered, or "" if it has.
func (a *caller) waits() string {
	if a == nil {
		return ""
	}
	if why := a.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// replaying reports whether batches hold records that some shard has taken, and that the function was asked about again.
// Nothing is flushed until its answers are known to be the same: otherwise a function that answers differently would do
// harm before it is detected.
func (t *task) replaying() bool {
	return slices.ContainsFunc(t.sources, t.unverified)
}

// unverified reports whether batches hold a source's records as replaying says. Where the log ends before the shard's point, nothing can be compared.
func (t *task) unverified(s *source) bool {
	a := t.callers[int(s.ID.Input)]
	if a == nil || s.taken >= s.end.Committed && s.end.Committed >= 0 {
		return false
	}
	p, _ := t.feed.Point(s.ID)
	return p.Offset < s.furthest.Offset && t.feed.Unsent(s.ID)
}

// abandonReplay drops the batches if the rest of the records to compare does not arrive: the function has stopped answering, its
// log can't be read further, or the task ends. Otherwise other sources would wait. Everything is flushed only if the log
// can't be read again.
func (t *task) abandonReplay() error {
	if len(t.broken) > 0 {
		return nil
	}
	for _, s := range t.sources {
		why := t.unanswered(s)
		if why == "" && s.open && t.ending == nil || !t.unverified(s) {
			continue
		}
		if why != "" {
			t.f.suspend(s.ID.Input, why)
		}
		return errRestart
	}
	return nil
}

// suspensionOf says why an input's function is not called for a while.
type suspension struct {
	why   string
	until time.Time
	pause time.Duration // up to until
}

func (f *feeder) suspensionOf(input uint16) suspension {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.suspended[input]
}

// suspend makes the next tasks skip an input for a while, and for longer each time. Nothing is decided about its sources:
// the function may answer as before when it is asked again.
func (f *feeder) suspend(input uint16, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	in := &f.job.Sources()[input]
	was, pause := f.mu.suspended[input], firstPause
	if in.Process == nil {
		f.logger.Error("a topic's sources wait", "topic", in.Topic, "why", phrases.ForLog(f.logger, why))
	} else if f.w.metrics.waiting.WithLabelValues(in.Process.Call()).Set(1); was.why != why {
		f.logger.Error("a function's sources wait", "function", in.Process.Call(), "why", phrases.ForLog(f.logger, why))
	}
	if time.Since(was.until) < backoffResetAfter {
		pause = min(2*was.pause, maxCallPause)
	}
	f.mu.suspended[input] = suspension{why, time.Now().Add(pause), pause}
}
