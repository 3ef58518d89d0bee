package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/loan"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/pipe"
	"github.com/watershed-db/watershed/processor/sheet"
)

const (
	// pipePace is about how long the function should take for the records of one transaction: after a crash it is asked about them again.
	// firstPipePoll is the number of records in the first one.
	pipePace, firstPipePoll = time.Second, 16
	// cursorEvery is how often a cursor is committed that has moved over records without rows.
	cursorEvery = time.Second
	// Without a function a poll has up to plainPoll records, and a transaction takes polls for catchUpFor while the log has more:
	// a commit costs several round trips, in which nothing is read.
	plainPoll, catchUpFor = 4096, 500 * time.Millisecond
)

// renewEvery is how often a cursor is committed that has not moved. Kafka forgets it after offsets.retention.minutes, by default 7 days.
// Tests shorten it.
var renewEvery = time.Hour

var errUnanswered = errors.New("the job can't process this partition, because its function has not answered; the call to the UDF is retried")

// pipeTask works one source of a pipe: it reads, asks and writes, and has connections of its own, so that it waits for no other source. It begins at
// the cursor in Kafka. The shards learn of its points afterwards.
type pipeTask struct {
	Source
	callTimer
	f        *feeder
	logger   hclog.Logger
	stop     context.CancelFunc
	limit    int       // of records in the next poll
	written  time.Time // when the last cursor was committed
	retrier  *pipe.Retrier
	passed   map[int64]string // see pipe.Maker.Passed
	diverted int              // rows of the open transaction; see divertOversized
	// hasRejectedTopic says that the dead-letter topic was found since the writer was opened.
	hasRejectedTopic bool

	calling callMemory
	writing writeMemory

	mu struct {
		sync.Mutex
		idleDetector            // counts only what is committed as taken
		point        crdt.Point // committed; First until a cursor was read
		reads        bool
		failure      string // why it does not continue
		unanswered   bool   // the failure is its function
	}
}

func (f *feeder) newPipeTask(s Source, canary *pipe.Canary) *pipeTask {
	p := &pipeTask{Source: s, f: f, logger: f.logger.With("source", s.ID.String()), limit: firstPipePoll, passed: make(map[int64]string)}
	p.calling.Reservation, p.writing.held = budget.In(f.w.config.Buffers), budget.In(f.w.config.Buffers)
	p.retrier = p.newRetrier(canary)
	if f.job.Sources()[0].Process == nil {
		p.limit = plainPoll
	}
	p.mu.point = s.First
	p.mu.idleDetector = idleDetector{after: time.Duration(f.job.Sources()[0].IdleAfter) * time.Millisecond, heard: time.Now(),
		end: log.End{Committed: -1, Written: log.UnknownEnd}}
	return p
}

// run works until ctx ends or the log proves to be a different one.
func (p *pipeTask) run(ctx context.Context) {
	backoff := clock.Backoff{First: firstPause, Last: maxCallPause}
	for {
		before := p.point()
		err := p.work(ctx)
		if ctx.Err() != nil {
			return
		}
		if log.Unfit(err) {
			p.f.publishAll(ctx, []*pipeTask{p}) // a seal ends the source where the shards stand
			p.f.stopSource(p.ID, err)
			return
		}
		p.waitsFor(err)
		if p.point() != before {
			backoff.Reset()
		}
		pause := backoff.Next()
		if errors.Is(err, log.ErrFenced) { // two workers that take turns at once would both get nowhere
			pause = pipePace + rand.N(4*pipePace)
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

func (p *pipeTask) point() crdt.Point {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.point
}

// waitsFor notes why the source does not continue.
func (p *pipeTask) waitsFor(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if why := err.Error(); why != p.mu.failure {
		p.mu.failure = why
		p.logger.Warn("a pipe's source waits; retrying", "error", phrases.ForLog(p.logger, err))
	}
	p.mu.reads, p.mu.unanswered = false, errors.Is(err, errUnanswered)
}

// work continues from the cursor until something fails.
func (p *pipeTask) work(ctx context.Context) error {
	if err := p.f.w.config.permit(p.f.job); err != nil {
		return err
	}
	maker, err := pipe.NewMaker(p.f.job, p.ID)
	if err != nil {
		return err
	}
	p.diverted, p.hasRejectedTopic = 0, false
	w, err := p.openWriter(ctx)
	if err != nil {
		return err
	}
	defer p.calling.Release()
	defer p.writing.release()
	defer w.Close()
	maps.DeleteFunc(p.passed, func(offset int64, _ string) bool { return offset < w.Point().Offset })
	maker.ForwardDuplicates(p.f.w.config.Deployment)
	maker.Passed = p.passed
	if fieldStats := maker.FieldStats(); fieldStats != nil {
		fieldStats.Whole = w.Point() == p.First
		p.f.observe(p.ID, fieldStats)
	}
	maker.Invalid = func(offset int64, why error) { p.f.omit(p.ID, offset, crdt.Invalid, why.Error(), why) }
	r, err := p.f.log.Open(p.logger)
	if err != nil {
		return err
	}
	defer r.Close()
	from := p.f.position(&p.Source, w.Point())
	p.committed(w.Point(), from.Read, false)
	opening, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	if err := r.Assign(opening, from)[0]; err != nil {
		return unread(err)
	}
	p.mu.Lock()
	p.mu.reads = true
	p.mu.Unlock()
	return p.pump(ctx, r, maker, w)
}

// unread returns why a log can't be read. The text of a proof against the log stays as it is.
func unread(err error) error {
	if log.Unfit(err) {
		return err
	}
	return fmt.Errorf("its log can't be read: %w", err)
}

// openWriter takes the right to write the source. It asks the shards first: what they hold was committed before, and a node that is cut off
// from them takes the right from nobody.
func (p *pipeTask) openWriter(ctx context.Context) (*pipe.Writer, error) {
	known, err := p.f.furthest(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	id := fmt.Sprintf("%s-%x%s-%s", p.f.w.config.Group, p.f.id[:], p.f.suffix, p.ID)
	w, err := pipe.Open(ctx, p.f.w.config.Cluster, id, p.f.job, pipe.Start{Source: p.ID, First: p.First, Known: known}, p.logger)
	if err == nil && time.Since(p.written) >= renewEvery { // also while the function does not answer
		err = p.commit(ctx, w, 0, w.Point())
	}
	return w, err
}

// write adds a part of a poll's messages to the transaction. Only those that a function has made take memory of their own worth counting:
// a select passes on little at a time, and a copy shares the bytes of the fetched records.
func (p *pipeTask) write(ctx context.Context, w *pipe.Writer, part []log.Message, made bool) error {
	if err := p.divertOversized(ctx, part); err != nil {
		return err
	}
	if err := p.createRejectedTopic(ctx, part); err != nil {
		return err
	}
	size := sizeOfAll(part)
	p.writing.add(size)
	if made {
		held := budget.In(p.f.w.config.Buffers)
		held.Hold(size)
		defer held.Release()
	}
	return w.Write(ctx, part)
}

// commit commits the given number of written messages, and the point that they lead to.
func (p *pipeTask) commit(ctx context.Context, w *pipe.Writer, messages int, to crdt.Point) error {
	from := w.Point()
	if err := w.Commit(ctx, to); err != nil {
		return fmt.Errorf("the pipe can't commit its output rows: %w", err)
	}
	p.writing.release()
	p.written = time.Now()
	p.reportDiverted(from.Offset)
	for o, n := range to.Counts {
		p.f.w.metrics.records[o].Add(float64(n - from.Counts[o]))
	}
	p.f.w.metrics.piped.WithLabelValues(p.f.job.Name).Add(float64(messages))
	return nil
}

// committed notes that everything is written up to a point, and that the log has no record from there up to read. With goesOn the source has
// no failure any more.
func (p *pipeTask) committed(at crdt.Point, read int64, goesOn bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at != p.mu.point {
		p.mu.point, p.mu.heard = at, time.Now()
	}
	p.mu.take(max(at.Offset, read))
	if goesOn {
		p.mu.failure = ""
	}
}

// pump writes one transaction for each poll that gives rows, or for several while a pipe without a function catches up. The transaction
// begins when the function has answered.
func (p *pipeTask) pump(ctx context.Context, r log.Consumer, maker *pipe.Maker, w *pipe.Writer) error {
	at, read, messages := w.Point(), int64(0), 0 // messages counts those of the open transaction
	var records []log.Record
	if p.f.job.Sources()[0].Process != nil { // the function may hang
		ctx = loan.Long(ctx)
	}
	work := p.f.w.config.Meter.Task(p.f.meterKey(0))
	defer work.Close()
	for {
		work.Set(meter.Idle)
		polling, cancel := context.WithTimeout(ctx, cursorEvery)
		batches, err := r.Poll(polling, p.f.limiter.pollSize(p.limit, pipePace/4))
		cancel()
		if err != nil && (ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded)) {
			return unread(err)
		}
		var broken error
		behind := false
		clear(records)
		records = records[:0]
		for _, b := range batches {
			if broken = b.Err; broken != nil {
				break
			}
			records, read, behind = append(records, b.Records...), b.Next, b.Next < b.End
		}
		if len(records) > 0 && !p.f.limiter.wait(ctx, len(records)) {
			return ctx.Err()
		}
		work.Set(preparation(p.f.job.Sources()[0].Process))
		poll := maker.Look(records)
		answer, err := p.ask(ctx, poll)
		if err != nil {
			return fmt.Errorf("%w: %w", errUnanswered, err)
		}
		work.Set(meter.Read)
		if at, err = maker.Make(at, poll, answer, func(part []log.Message) error {
			defer work.Set(work.Set(meter.Blocked))
			messages += len(part)
			return p.write(ctx, w, part, maker.Calls())
		}); err != nil {
			return fmt.Errorf("the pipe can't write its output rows: %w", err)
		}
		p.calling.Release()
		p.f.keepFieldStats(p.ID, maker.FieldStats())
		age := time.Since(p.written)
		if behind && broken == nil && age < catchUpFor && !maker.Calls() {
			continue
		}
		if messages > 0 || at != w.Point() && (age >= cursorEvery || broken != nil) || age >= renewEvery {
			work.Set(meter.Blocked)
			if err := p.commit(ctx, w, messages, at); err != nil {
				return err
			}
			messages = 0
		}
		if at == w.Point() {
			p.committed(at, read, true)
		}
		if broken != nil {
			return unread(broken)
		}
	}
}

// ask returns the function's answer to a poll, nil if there is nothing to ask. It fits the size of the next poll to this one's time and size.
func (p *pipeTask) ask(ctx context.Context, poll *pipe.Poll) (*sheet.Answer, error) {
	asked := poll.Asked()
	if asked == nil {
		p.limit = min(2*p.limit, max(p.limit, firstPoll))
		return nil, nil
	}
	p.calling.asking(asked)
	began := time.Now()
	answer, err := p.call(ctx, p.f.w.config.Functions, p.f.job.Sources()[0].Process, asked, p.f.w.metrics)
	took := time.Since(began)
	if err == nil {
		answer, err = p.retrier.Retry(ctx, began, poll, answer)
	}
	if fault, ok := errors.AsType[*sheet.Fault](err); ok {
		// The next try commits the records before it, so that they are not sent to the function repeatedly. The records
		// after it then serve as its canaries.
		p.limit = cmp.Or(fault.Record, firstPipePoll)
		offset := poll.Offset(fault.Record)
		if fault.Proved { // the transaction is the verdict: no other region asks about the record
			p.passed[offset] = "it ends its processor, and is passed over: " + fault.What
			p.logger.Error("a record ends its processor, and is passed over", "offset", offset, "error", phrases.ForLog(p.logger, err))
		}
		return nil, fmt.Errorf("record %s@%d: %w", partition(p.ID), offset, err)
	}
	if err != nil {
		return nil, err
	}
	p.calling.answered(asked, answer)
	inTime := int(float64(asked.Rows) * float64(pipePace) / float64(max(took, time.Microsecond)))
	p.limit = max(1, min(inTime, p.calling.nextPoll(p.limit, answer)))
	return answer, nil
}
