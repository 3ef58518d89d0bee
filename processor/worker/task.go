package worker

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/outcome"
)

var (
	// errDone ends a task for good: the next task group takes over its work.
	errDone = errors.New("done")
	// errRestart makes a task begin again at the shards' points.
	errRestart = errors.New("begin again")
)

// tickInterval is how often a task looks for idle sources and notes how far it has come.
const tickInterval = time.Second

// task reads sources and feeds shards: a main task feeds all that are not parked, with its part of the sources. A catch-up task
// feeds a single parked shard, with all sources. It runs in one goroutine.
type task struct {
	f         *feeder
	only      int        // the parked shard that this task catches up; -1 for a main task
	taskGroup *taskGroup // of a main task
	number    int        // in its task group
	logger    hclog.Logger
	meters    inputMeters

	feed        *batcher.Batcher
	sources     []*source
	inputs      map[key]*source
	waiting     []crdt.Source // left out for now: another region is ahead in them
	targets     []*target     // of the shards that track the generation, in order
	side        side
	stops       stops
	batch       int                       // bytes that a shard's batch may grow to
	remainder   *fetched                  // the rest of a poll that filled a batch; nil for none
	held, over  int64                     // bytes that this task holds of the worker's memory, and holds above its share
	ending      error                     // if not nil, nothing more is read, and the task ends with it when the shards have taken what was read
	broken      []stoppedSource           // logs that can't be read on: their sources stop when the task ends so
	idleChecked time.Time                 // when idle sources were last looked for
	idleMarks   map[crdt.Source]crdt.Mark // of the idle sources, as of the last tick; replaced, never changed
	idleUpTo    int64                     // the idleThrough of the same tick
	arrival     arrivalClock
	passed      int64     // the last milestone that all its active sources had passed; see plan.Plan.Milestone
	closed      time.Time // when shards were last flushed because a window closed
	acts        bool      // see feeder.actsOnRecords
	writes      bool      // see feeder.hasOutputs
	ready       []*target // scratch space: those with a batch that could be sent

	reached  atomic.Pointer[time.Time] // when a poll last reached the end of its log; nil before the first
	clockLag atomic.Int64              // arrival.lag, for watchEnds

	readers    map[int]log.Consumer // by input
	callers    map[int]*caller      // by input; nil for one without a function
	reopenWhen func(s *source, ready func(context.Context) bool)
	openers    chan struct{} // holds one value for each log that is being checked

	fetched     chan fetched
	demands     chan demand
	replies     chan reply
	ends        chan ends
	opened      chan opened
	flagResults chan flagResult
	failed      chan error
	flush       *time.Timer // for the next flush that is due
}

// key identifies the source of a batch.
type key struct {
	input     int
	partition log.Partition
}

// source is what the task knows of one source.
type source struct {
	Source
	reader      batcher.Reader
	fieldStats  *fieldstats.Stats // nil in a catch-up task
	furthest    crdt.Point        // of any shard, when the task began
	open        bool              // its log is being read
	openError   string            // why its log can't be opened
	readError   string            // why its log could not be read on, until records come again
	lacksSchema string            // the same, for a record with an unknown schema id
	watch       int64             // the last milestone that its watermark has passed
	skips       bool              // it has dropped records beyond its stop, so that the other sources of its reader can reach theirs
	resumed     time.Time         // see source.hear
	idleDetector
	state activity // as of task.judged
}

// target is what the task knows of a shard that it feeds.
type target struct {
	shard    int
	keyless  bool  // it only keeps the points, so no row waits for it
	horizon  int64 // as last heard of
	flushed  time.Time
	took     time.Duration         // of the last flush
	before   time.Duration         // of the one before
	inFlight *crdt.Advance         // the Advance in progress; nil for none
	wanted   map[crdt.Source]int64 // offsets below which somebody waits for records
	abandon  func()                // cancels the Advance, so that the shard is left behind
	watched  time.Time             // until when
	followed time.Time             // until when
	ranges   int                   // of the last Advance
	gathering
	bytes      int64
	flags      map[crdt.Source]crdt.Mark // idle flags that the shard may hold
	flaggedAt  time.Time                 // when it was last told of all idle sources
	flaggedTo  int64                     // the last idleThrough that it was told
	flaggedAll bool                      // it was told of all task.idleMarks
	flagging   bool
	waiter     flush.Waiter // of its last batch
	window     flush.Window
}

type stoppedSource struct {
	source crdt.Source
	why    error
}

func newTask(f *feeder, only int) *task {
	t := &task{f: f, batch: f.batchBytes(), only: only, logger: f.logger, inputs: make(map[key]*source), readers: make(map[int]log.Consumer), callers: make(map[int]*caller),
		acts: f.actsOnRecords(), writes: f.hasOutputs(),
		demands: make(chan demand, maxDemands+f.w.config.Shards), fetched: make(chan fetched), replies: make(chan reply, 4*f.w.config.Shards),
		ends: make(chan ends), opened: make(chan opened),
		meters: make(inputMeters, len(f.job.Sources())), flagResults: make(chan flagResult), failed: make(chan error, 1)}
	t.arrival.prompt = only < 0 && f.closesPromptly()
	t.clockLag.Store(int64(t.arrival.lag()))
	return t
}

// run works until ctx ends or the task has to begin again. The error says why.
func (t *task) run(ctx context.Context) error {
	list, changed := t.f.work()
	var ended <-chan struct{}
	if t.only < 0 {
		list, ended = t.taskGroup.part(list, t.number), t.taskGroup.ended
	}
	if len(list) == 0 {
		select {
		case <-ended:
		case <-ctx.Done():
		case <-changed:
		}
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	t.f.w.countTask(1)
	defer func() {
		cancel()
		_ = group.Wait() // the goroutines return nil
		for _, r := range t.readers {
			r.Close()
		}
		t.account(0)
		t.f.w.countTask(-1)
	}()
	if err := t.begin(ctx, list); err != nil {
		return err
	}
	t.f.w.metrics.resumed.Inc()
	t.side.start(t.f)
	if slices.ContainsFunc(t.targets, func(to *target) bool { return len(to.flags) > 0 }) {
		t.ended(t.askEnds(ctx)) // before anything advances time
	}
	if err := t.openAll(ctx, group); err != nil {
		return err
	}
	group.Go(func() error { t.watchEnds(ctx); return nil })
	if len(t.waiting) > 0 {
		group.Go(func() error { t.fail(t.awaitPeers(ctx)); return nil })
	}
	return t.loop(ctx, group, changed, ended)
}

// fail makes the task begin again. Only the first error counts.
func (t *task) fail(err error) {
	if err != nil {
		select {
		case t.failed <- err:
		default:
		}
	}
}

// loop handles everything that the task's other goroutines send. While its memory is full, it takes nothing from the
// inputs.
func (t *task) loop(ctx context.Context, group *errgroup.Group, changed, ended <-chan struct{}) error {
	t.flush = time.NewTimer(time.Hour)
	defer t.flush.Stop()
	slow := time.NewTicker(min(t.f.w.config.EmptyInterval, tickInterval))
	defer slow.Stop()
	if t.only >= 0 {
		t.tick(ctx, group) // it may have nothing to do
	} else {
		defer t.f.w.takeDemands(t)()
	}
	t.meters = t.f.newInputMeters()
	defer t.meters.close()
	t.followStops()
	for {
		in := t.fetched
		if t.full() || t.remainder != nil {
			in = nil
		}
		t.meters.setBlocked(in == nil)
		var written <-chan struct{}
		if size := t.side.bytes.Load(); t.side.gathered >= sideBatch || size > 0 && t.full() {
			written = t.side.flush(ctx, group)
		}
		var err error
		select {
		case <-ctx.Done():
			return nil
		case <-written:
			t.updateMemory()
		case <-changed:
			return nil
		case <-ended:
			ended = nil
			t.end(errDone)
		case <-t.stops.replaced:
			t.followStops()
		case d := <-t.demands:
			if !t.demanded(d, time.Now()) {
				continue
			}
		case err := <-t.failed:
			return err
		case o := <-t.opened:
			t.wasOpened(o)
		case f := <-in:
			t.remainder = &f
		case r := <-t.replies:
			err = t.takeReplies(ctx, group, r)
		case ends := <-t.ends:
			if t.ended(ends); t.only < 0 && t.f.awaitsIdleness() {
				t.tellIdle(ctx, group)
			}
		case x := <-t.flagResults:
			err = t.flagsAnswered(x)
		case <-t.flush.C:
		case <-slow.C:
			t.tick(ctx, group)
		}
		if err == nil {
			err = t.proceed()
		}
		if err != nil {
			return err
		}
		t.flushDue(ctx, group)
	}
}

// takeReplies handles a reply and those that wait behind it: proceed looks at every shard, so it runs once for all of them.
func (t *task) takeReplies(ctx context.Context, group *errgroup.Group, first reply) error {
	err := t.replied(first)
	for err == nil && len(t.replies) > 0 {
		err = t.replied(<-t.replies)
	}
	if err == nil && t.arrival.prompt && len(t.idleMarks) > 0 { // a shard may only now stand where its flags belong
		t.detectIdle(time.Now())
		t.tellIdle(ctx, group)
	}
	return err
}

// proceed does what any event may have made possible, except flushing.
func (t *task) proceed() error {
	err := t.expire()
	if err == nil {
		err = t.take()
	}
	if err == nil {
		err = t.abandonReplay()
	}
	if err == nil && t.ending != nil && t.flushed() {
		err = t.finish()
	}
	return err
}

// end makes the task stop reading, and end with err when the shards have taken what was read: it costs less to wait for
// them than to read all of that again.
func (t *task) end(err error) { t.ending = err }

// finish ends a task that has nothing left to flush.
func (t *task) finish() error {
	for _, h := range t.broken {
		t.f.stopSource(h.source, h.why)
	}
	if t.ending == errDone && t.only >= 0 {
		t.f.rejoin(t.only)
	}
	return t.ending
}

// lookEvery is the number of records after which a task checks whether a batch is full.
const lookEvery = 64

// take folds the records of a poll until a batch is full.
func (t *task) take() error {
	if t.remainder == nil || t.ending != nil || t.atStops() {
		return nil
	}
	defer t.updateMemory()
	every := lookEvery
	if t.batch < maxBatch { // a shard refused an Advance as too large, so the limit is near
		every = 1
	}
	f, now, n := t.remainder, time.Now(), 0
	defer func() { t.took(n, now) }()
	defer t.meters[f.input].Set(t.meters[f.input].Set(meter.Read))
	for ; len(f.batches) > 0; f.batches = f.batches[1:] {
		b := &f.batches[0]
		s := t.inputs[key{f.input, b.Partition}]
		if s == nil {
			f.next += len(b.Records)
			continue
		}
		if b.Err != nil {
			f.next += len(b.Records)
			if log.Unfit(b.Err) {
				t.stopAfterFlush(s, b.Err)
				return nil
			}
			if lack, ok := errors.AsType[*unknownSchema](b.Err); ok {
				t.reopenWithSchema(s, lack)
				continue
			}
			t.logger.Warn("reading a source's log failed; reopening it", "source", s.ID, "error", b.Err)
			s.readError = b.Err.Error()
			t.reopen(s, reopenPause)
			continue
		}
		polled, had := b.Records, len(b.Records)
		beyond := had - len(t.beforeStop(s, b.Records))
		for len(b.Records) > beyond && (n%every != 0 || !t.full()) {
			some := b.Records[:min(every-n%every, len(b.Records)-beyond)]
			n += len(some)
			if err := t.fold(s, f, some); err != nil || t.ending != nil {
				return err
			}
			b.Records = b.Records[len(some):]
		}
		if had > len(b.Records) {
			t.moved(s, now, polled[0].Timestamp)
		}
		if len(b.Records) > beyond || (beyond > 0 && t.atStops()) {
			return nil
		}
		if beyond > 0 || s.skips {
			s.skips = true
			f.next += beyond
			continue
		}
		s.take(b.Next) // transaction markers may follow its last record
		s.readError, s.lacksSchema = "", ""
		if b.Next >= b.End {
			t.reached.Store(&now)
		}
	}
	close(f.ack)
	t.remainder = nil
	return nil
}

// fold handles a source's next records. At one that halts the source, it makes the task end.
func (t *task) fold(s *source, f *fetched, records []log.Record) error {
	var counts crdt.Counts
	defer t.f.w.metrics.count(&counts)
	var last lastOmitted
	defer last.report(t.f, s.ID)
	done := func(r *log.Record, v outcome.Decision) {
		if !v.Expired {
			counts[v.Outcome]++
		}
		if v.Reason != "" && t.only < 0 {
			if v.Outcome == crdt.Counted || v.Outcome == crdt.Filtered {
				t.f.w.metrics.doubtful.Inc()
				if was := last[v.Outcome]; was.Reason != "" && was.Reason != v.Reason { // one doubt must not hide another
					t.f.omit(s.ID, was.offset, crdt.Counted, was.Reason, nil)
				}
			}
			last[v.Outcome].offset, last[v.Outcome].Decision = r.Offset, v
			if v.Outcome == crdt.Invalid && s.fieldStats != nil {
				last[v.Outcome].cause = s.fieldStats.Cause
			}
		}
		if s.fieldStats != nil {
			s.fieldStats.Sample(r)
		}
		t.side.add(t.feed, s.ID, r, v)
	}
	if tracer := t.f.w.config.Tracer; tracer != nil {
		done = tracer.Reading(t.f.id, t.f.job.Name, s.ID, records, done)
	}
	var err error
	if f.evaluated == nil {
		err = s.reader.ReadAll(records, done)
	} else {
		err = s.reader.TakeAll(records, f.evaluated, f.next, done)
		f.next += len(records)
	}
	switch h, halts := errors.AsType[*outcome.Halt](err); {
	case halts:
		t.f.keepFieldStats(s.ID, s.fieldStats)
		t.haltAt(s, h)
	case errors.Is(err, batcher.ErrAnswers):
		t.f.suspendForAnswers(s.ID.Input, err)
		return errRestart
	case err != nil:
		t.f.stopSource(s.ID, err)
		return errRestart
	}
	return nil
}

// moved notes that a source has delivered records, and the timestamp of the first.
func (t *task) moved(s *source, now time.Time, first int64) {
	p, _ := t.feed.Point(s.ID)
	if in := &t.f.job.Sources()[s.ID.Input]; in.ProcessingTime && s.wasAtEnd() && p.Watermark != crdt.MinTime {
		t.arrival.arrived(now, first, p.Watermark+in.Bound)
		t.clockLag.Store(int64(t.arrival.lag()))
	}
	s.hear(now)
	s.watch = t.f.job.Milestone(p.Watermark)
	s.take(p.Offset)
	t.f.keepFieldStats(s.ID, s.fieldStats)
	for _, to := range t.targets {
		if _, flagged := to.flags[s.ID]; flagged {
			delete(to.flags, s.ID) // the next Advance removes the flag. Until then time goes on without the source.
			to.idles = true
		}
	}
}

// took notes that n records were folded from now on.
func (t *task) took(n int, now time.Time) {
	if n == 0 {
		return
	}
	if t.taskGroup != nil {
		t.taskGroup.busy.Add(int64(time.Since(now)))
	}
	for _, to := range t.targets {
		to.moved = true
		if to.arrived.IsZero() && t.feed.BatchLen(to.shard) > 0 {
			to.arrived = now
		}
	}
	t.passTime(now)
}

// tick runs about once a second. It tells the shards which sources have fallen idle, commits the lag, and lets a catch-up
// task check whether it is done.
func (t *task) tick(ctx context.Context, group *errgroup.Group) {
	t.updateMemory() // its share may have changed
	t.detectIdle(time.Now())
	anyAwake := slices.ContainsFunc(t.sources, func(s *source) bool { return s.state == awake })
	for _, to := range t.targets {
		if anyAwake && !t.feed.Parked(to.shard) {
			t.clearsFlags(ctx, group, to)
		}
	}
	offsets := make(map[crdt.Source]int64, len(t.sources))
	for _, s := range t.sources {
		p, _ := t.feed.Point(s.ID)
		offsets[s.ID] = p.Offset
	}
	if t.only >= 0 {
		if t.ending == nil && t.f.caughtUp(offsets, t.target(t.only).took > 0) {
			t.end(errDone)
		}
		return
	}
	t.note(offsets)
	t.followParking()
	t.tellIdle(ctx, group)
}
