package emission

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/income"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// runner writes one generation's rows to one outlet, while this node leads the shard. It loops over three calls: observe gathers a
// situation, decide chooses an action, and step does the I/O. Nothing in it is durable: a new leader starts from the outbox and from
// the cursor in the sink.
type runner struct {
	// These never change.
	e *Emission
	outletID
	job      string // the name of the job
	volatile bool   // see probe.go
	logger   hclog.Logger
	wake     chan struct{} // ends a wait
	work     *meter.Task

	// Other goroutines use these too.
	steps        stall.Steps            // within the open batch
	fencedUnder  atomic.Uint64          // the epoch under which it last fenced the outlet
	foundEpoch   atomic.Uint64          // the highest one in the cursors that it has read
	lastTick     atomic.Uint64          // see tick
	throttle     atomic.Int64           // see lastThrottle
	finishing    atomic.Bool            // it is closing the batch of an ownership that has ended
	sharesTarget atomic.Bool            // another region has a cursor there
	report       atomic.Pointer[Report] // never nil
	progress     atomic.Pointer[progress]
	summary      atomic.Pointer[cursorSummary]
	watchers     watchers
	orders       orders
	rejected     rejections

	outlet   transaction.Writer[rows.Row, string]
	detector backlog.Detector
	measured uint64             // see measuredUpTo
	held     budget.Reservation // see charge
	memory
	shortcuts
	repairing
	takingOver
	appended appendIndex
	exchange exchange
	upserted upsertIndex
	guessing
	trouble
	ended bool              // the region does not emit the job, and nothing of it is on its way
	seen  *shard.Generation // as it was when a change last woke the runner
	// foundNewer says that the last claim met a newer epoch. That may be of a rescale which this region's catalog has forgotten, and a
	// raised epoch would then lock out the successor.
	foundNewer bool
}

// memory is what a runner's decisions need of its earlier steps. The zero value is that of a new leader.
type memory struct {
	// While the outlet is open, spec is what it was opened with, and cursor names the last batch of which the sink lacks no row.
	// While it is closed, they say nothing.
	spec   emit.Spec
	cursor cursor
	// stored is the last cursor that the runner has seen committed. It is behind cursor after a batch without rows.
	stored cursor
	// exposed is the number of a batch that readers may have seen although it does not stand, since the sink keeps no cursor.
	exposed uint64
	// overtaking is the number of the last plan that went ahead of windows that are being completed.
	overtaking uint64
	// prematureAfter is the number of the last batch before a pass that has found premature rows, or 0.
	prematureAfter uint64
	// extentLags says that the sink's cursor lacks the extent of its last rows.
	extentLags bool

	calendar calendar
	heldBack heldBack

	// throttledUntil is when the node's quota of transactions allows the next batch.
	throttledUntil time.Time

	// The rest only paces.
	restating  restating
	hold       backpressure.Hold
	beat       beat.Pace // of a Prompt outlet
	committed  time.Time // when the cursor was last written or read
	planned    time.Time // when the last plan was made
	batchBegan time.Time
	closed     time.Time     // and the last one that closes windows; not after planned
	nextPass   time.Time     // no pass begins before it
	scanning   time.Duration // what the last search for sessions took
	rest       backlog.Rest  // after the last batch
	lastWindow int           // rows of the last window that was sent
	cut        bool          // the last plan had no room for all windows
	completing bool          // and has left some that were sent partial
}

// shortcuts let a runner skip rows that it knows the sink has when the cursors are rewound. Losing them only causes repeats.
type shortcuts struct {
	last lastBatch // that this runner has made
	own  sent      // the most that it has seen sent
}

// repairing is a runner's work on the pending repair. All that the next leader needs is in the outbox.
type repairing struct {
	pass     *pass    // nil, or for the present pending repair, epoch and job
	attempts attempts // for the present pending repair
	raises   int      // since a pass last ended
	returns  int      // repairs in a row that have failed to read a healthy region's target
	lastWhy  string   // what the last pass could not read
	chase    chase
	replay   replay
}

// guessing is the state for retracting rows from a sink that can't be read, such as a webhook.
type guessing struct {
	retracted  *retractions    // what was retracted under the cursor's epoch; nil where this runner does not know all of it
	retracting retractProgress // the progress of retractHidden
	lost       lostOwners
}

// trouble is what a runner remembers of failures, for its reports.
type trouble struct {
	warned     time.Time
	failing    atomic.Bool // the sink has failed, whereas other waits end by themselves
	waitReason string      // the reason under which the metrics say that nothing can be sent
	fenced     int         // how often the right to write was taken from a leader that led on
	fencedAt   time.Time   // the last time
}

// sent is the window end up to which the region has written every row, with the shard's source offsets at that time. It is valid only
// under the same terms, since another region or generation may otherwise have written versions that rank higher.
type sent struct {
	terms terms
	end   int64
	at    crdt.Frontier
}

// terms are the conditions that determine the rank of written rows, and which generation writes them.
type terms struct {
	epoch       election.Epoch
	timeline    uint64
	corrections outbox.Corrections
}

func termsOf(st *shard.State, g *shard.OutletView) terms {
	return terms{st.Epoch(), g.Outbox.Share.Digest(), g.Outbox.Corrections}
}

func (e *Emission) newRunner(n outletID, job string) *runner {
	r := &runner{e: e, outletID: n, job: job, volatile: sinks.KindOf(n.sink).Volatile, logger: e.c.Logger.With("sink", n.sink), wake: make(chan struct{}, 1)}
	r.own.end = crdt.MinTime
	r.beat = beat.Pace{Pacer: e.c.Pacer, Job: income.Job(n.id)}
	r.hold = e.c.Gate.For(backpressure.Input{Generation: n.id, Shard: e.c.Replica.State().Shard}, n.sink)
	r.calendar.memory = budget.In(e.c.CalendarMemory)
	r.heldBack.HeldBack = shard.NewHeldBack(e.c.SinkMemory)
	r.held = budget.In(e.c.SinkMemory)
	r.report.Store(&noReport)
	return r
}

// start makes the runner of an outlet for the supervisor.
func (e *Emission) start(ctx context.Context, n outletID) (*runner, func()) {
	g := n.in(e.c.Replica.State())
	if g == nil {
		return nil, nil
	}
	r := e.newRunner(n, g.Plan.Name)
	if g.Outbox.Last > 0 {
		r.rest.Resume()
	}
	e.c.Metrics.begin(r.job, r.sink)
	r.work = e.c.Meter.Task(meter.Key{Generation: g.ID, Stage: g.Stages() - 1, Shard: uint32(e.c.Replica.State().Shard), Sink: r.sink})
	return r, func() {
		r.run(ctx)
		r.work.Close()
		r.outlet.Close()
		r.orders.close()
		r.dropPass()
		r.dropIndexes()
		_ = r.withSnapshot(func(snap *shard.Snapshot, g *shard.OutletView) error { // a replica that has closed caches nothing
			snap.Release(g)
			return nil
		})
		r.publish(nil)
		r.setWaitReason(nil)
		st := e.c.Replica.State()
		e.c.Metrics.end(r.job, r.sink, st.Generation(r.id) == nil, r.in(st) == nil)
	}
}

func (r *runner) run(ctx context.Context) {
	defer r.calendar.reset()
	defer r.heldBack.Clear()
	defer r.held.Release()
	defer r.hold.Release()
	backoff := clock.Backoff{First: firstPause, Last: maxPause}
	for ctx.Err() == nil {
		r.work.SetBlocked(r.waitReason != "")
		changed := r.e.c.Replica.Changed()
		st := r.e.c.Replica.State()
		g := r.in(st)
		if g == nil || !st.Emits(g) {
			if !r.end(ctx, g) || !awaitChange(ctx, changed) {
				return
			}
			continue
		}
		s := r.observe(st, g)
		r.publishProgress(s)
		a := s.decide()
		if a.verb == wait {
			if s.isCalm() {
				r.measured = st.Index
			}
			r.idle(ctx, changed, a.pause)
			continue
		}
		err := r.step(ctx, st, g, a)
		if errors.Is(err, errRenewed) {
			continue
		}
		if err == nil {
			if g.Outbox.Open == nil || r.written(g) { // a sink that opens may still refuse the batch
				r.setWaitReason(r.foreignWriter(nil))
				backoff.Reset()
			}
			continue
		}
		if errors.Is(err, errReplaying) {
			r.setWaitReason(err)
			clock.Sleep(ctx, othersEvery)
			continue
		}
		if ctx.Err() == nil {
			if errors.Is(err, emit.ErrFenced) && r.e.c.Replica.Linearizable(ctx) == nil {
				r.fenced, r.fencedAt = r.fenced+1, time.Now()
			}
			err = r.foreignWriter(err)
			r.setWaitReason(err)
			r.warn(err)
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// note brings what the runner remembers up to date with a state in which the region emits.
func (r *runner) note(st *shard.State, g *shard.OutletView) {
	if r.fenced > 0 && time.Since(r.fencedAt) > foreignWriterFor {
		r.fenced = 0
		r.setWaitReason(nil)
	}
	r.ended = false
	if now := termsOf(st, g); g.Outbox.Sent() > r.own.end || r.own.terms != now {
		r.own = sent{now, g.Outbox.Sent(), g.Points()}
	}
}

// observe gathers what the next step depends on, in a state in which the region emits.
func (r *runner) observe(st *shard.State, g *shard.OutletView) *situation {
	r.note(st, g)
	r.notePass(st, g)
	now := r.e.now()
	regions := r.observeRegions(st, g, now)
	r.publish(g)
	s := &situation{
		memory: &r.memory, st: st, g: g, now: now, regions: regions, epoch: r.epoch(st, g),
		open: r.outlet.IsOpen(), renewEvery: r.renewEvery(st, g), mustFence: r.mustFence(st, g), awaitsSibling: r.awaitsSibling(st, g),
		othersSentMore: r.othersSentMore(g), mayRetract: g.Outbox.Pending < r.e.retractBatch/2 && !g.Outbox.Compares(),
		returned: r.returned(st, g), others: r.standing(st, g, now), pass: r.pass.phase(), ordered: r.orders.waiting(),
	}
	s.cursorOutdated = r.summarizeCursor(st, g)
	s.awaitsIndex = r.awaitsIndex(g)
	r.charge()
	s.ahead, s.behind = r.lookAhead(st, g, now)
	if paced, ok := r.outlet.Sink().(emit.MinInterval); ok {
		s.minInterval = paced.MinInterval()
	}
	if watched, ok := r.outlet.Sink().(emit.Watched); ok {
		s.lostRows = watched.Lost()
	}
	return s
}

// foreignWriter adds ErrForeignWriter to the error of a step, or to none, if another writer uses this outlet's name. The two keep
// fencing each other, so each seems to make progress now and then.
func (r *runner) foreignWriter(err error) error {
	switch {
	case r.fenced < foreignWriterAfter:
		return err
	case err == nil:
		return ErrForeignWriter
	}
	return fmt.Errorf("%w: %w", ErrForeignWriter, err)
}

// end releases the outlet of a generation that this region no longer emits. First it makes sure that no other node of the region can
// write, and finds out whether the last batch was written.
func (r *runner) end(ctx context.Context, g *shard.OutletView) bool {
	r.finishing.Store(!r.ended)
	defer r.finishing.Store(false)
	backoff := clock.Backoff{First: firstPause, Last: maxPause}
	for !r.ended && g != nil && g.Outbox.Role != outbox.Standby { // else its successors do
		err := r.finish(ctx, g)
		if err == nil {
			break
		}
		r.warn(err)
		if !backoff.Sleep(ctx) {
			return false
		}
	}
	r.ended = true
	r.dropPass()
	r.dropIndexes()
	r.charge()
	r.outlet.Close()
	return true
}

// finish resolves the batch that was in doubt when the region lost the shard. After fencing, the sink's cursor says whether it was
// committed. The next owner's handover depends on that answer.
func (r *runner) finish(ctx context.Context, g *shard.OutletView) error {
	if !r.outlet.IsOpen() {
		if err := r.fence(ctx, g, 0); err != nil {
			return err
		}
		r.cursor = cursor{}
	}
	if err := r.e.c.Replica.Linearizable(ctx); err != nil {
		return err
	}
	st := r.e.c.Replica.State()
	g = r.in(st)
	if g == nil || st.Emits(g) || g.Outbox.Open == nil {
		return nil
	}
	if r.cursor.N != g.Outbox.Last {
		found, err := r.outlet.Cursors(ctx)
		if err != nil {
			return err
		}
		r.cursor, _, err = resumePoint(st, g, found)
		if err != nil {
			return err
		}
	}
	if r.cursor.N != g.Outbox.Last {
		return r.propose(ctx, &outbox.Unsent{Generation: r.id, N: g.Outbox.Last})
	}
	return r.recordDone(ctx)
}

// othersSentMore reports whether another region may have sent more than this one knows.
func (r *runner) othersSentMore(g *shard.OutletView) bool {
	return !g.EveryRegion() && r.peers().Shown(g.Generation) > g.Outbox.Theirs
}

// idle waits for a change.
func (r *runner) idle(ctx context.Context, changed <-chan struct{}, most time.Duration) {
	look := time.NewTimer(most)
	defer look.Stop()
	select {
	case <-ctx.Done():
	case <-r.wake:
	case <-look.C:
	case <-changed:
		if g := r.e.c.Replica.State().Generation(r.id); g != r.seen { // it may have closed a window
			r.seen = g
			return
		}
	}
	clock.Sleep(ctx, minCheckInterval)
}
