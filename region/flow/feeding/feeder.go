package feeding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/income"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/stack"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	// minLook bounds how often a feeder looks at a shard that keeps changing.
	minLook = 5 * time.Millisecond
	// Pauses between tries that fail.
	firstPause, maxPause = 20 * time.Millisecond, 2 * time.Second
	// hastyPoll takes the place of firstPoll while a generation that may be switched to has progress to tell.
	hastyPoll = 2
	// warnAfter is how long tries fail before that is logged, and how long it takes until it is logged again.
	warnAfter = time.Minute
	// maxOpenCost bounds what a round counts as when the next one that shows open windows is put off. It stays below the time of a stall.
	maxOpenCost = 500 * time.Millisecond
	// maxIdle bounds how long a feeder waits for a change.
	maxIdle = 5 * time.Minute
)

// feeder feeds along one edge from this shard. It knows shards by their indexes in the generation's range, as Feeds and slots do.
type feeder struct {
	*Feeding
	feederID
	edge   int // its number
	shards keyspace.ShardRange
	logger hclog.Logger
	series series
	work   *meter.Task // charged to the stage whose rows it makes

	schedule schedule
	targets  []target // by shard
	known    bool     // the targets' cursors are
	queried  bool     // its last poll has told all shards that the job is
	skipped  bool     // the last round has told some shards nothing
	turn     turn
	parts    *partCache
	release  func()       // ends the present round's Courier.hold
	sent     atomic.Int64 // Feeds that it has proposed in the present round
	calm     uint64       // the last index at which it had nothing to pass on
	inline   inlining
	suspects shard.Suspects // the rows that the last round has withheld
	breaks   breakCheck

	// What Due reads.
	steps stall.Steps
	cause atomic.Pointer[error] // why the last try failed; nil if it did not
	rest  atomic.Int64          // how long the last round makes the next one wait, at most
}

// target is what a feeder knows of the stage on one shard.
type target struct {
	at       shard.FeedCursor // as the shard has it
	floor    int64
	told     shard.Caveats  // by this feeder
	withheld shard.Withheld // as the shard has it
}

func (e *Feeding) newFeeder(id feederID, g *shard.OutletView) *feeder {
	shards, edge := g.Shards.Count, g.Outbox.Feeds
	name := stageName(g.Stage(g.Edge(edge).To))
	f := &feeder{Feeding: e, feederID: id, edge: edge, shards: g.Shards, logger: e.c.Logger.With("job", g.Plan.Name, "stage", name),
		series: e.c.Metrics.begin(g.Plan.Name, name), schedule: newSchedule(shards, beat.Pace{Pacer: e.c.Pacer, Job: income.Job(id.generation)}),
		targets: make([]target, shards), turn: turn{of: e.c.Memory, job: id.generation}, parts: newPartCache(e.c.Cache), release: func() {},
		work: e.c.Meter.Task(meter.Key{Generation: g.ID, Stage: g.Spec.Original().Number, Shard: uint32(e.c.Replica.State().Shard)})}
	f.schedule.hold = e.c.Gate.For(backpressure.Input{Generation: id.generation, Shard: e.c.Replica.State().Shard}, id.outlet)
	if g.Outbox.Last > 0 {
		f.schedule.rest.Resume()
	}
	return f
}

// dropCaches frees what the replica caches for the feeder. A replica that has closed has done that itself.
func (f *feeder) dropCaches() {
	if g := f.in(f.c.Replica.State()); g != nil {
		if snap, err := f.c.Replica.Snapshot(); err == nil {
			snap.Release(g)
			_ = snap.Close() // nothing was read
		}
	}
}

// run feeds until ctx ends or the generation is gone.
func (f *feeder) run(ctx context.Context) {
	defer func() {
		f.dropCaches()
		f.schedule.hold.Release()
		f.parts.clear()
		f.work.Close()
		f.c.Metrics.end(f.series, f.in(f.c.Replica.State()) == nil)
	}()
	backoff, worked := clock.Backoff{First: firstPause, Last: maxPause}, time.Now()
	for ctx.Err() == nil {
		st, changed := f.changes.watch(f.generation)
		g := f.in(st)
		if g == nil {
			return
		}
		wait, err := f.step(ctx, g, time.Now)
		f.work.SetBlocked(err != nil)
		if err == nil {
			f.cause.Store(nil)
			backoff.Reset()
			idle(ctx, changed, wait)
			worked = time.Now()
			continue
		}
		if ctx.Err() != nil {
			return
		}
		f.cause.Store(&err)
		f.series.failures.Inc()
		if time.Since(worked) > warnAfter {
			f.logger.Warn("the stage can't be fed", "error", phrases.ForLog(f.logger, err))
			worked = time.Now()
		}
		backoff.Sleep(ctx)
	}
}

// idle waits for a change, or that long.
func idle(ctx context.Context, changed <-chan struct{}, most time.Duration) {
	if most <= minLook {
		clock.Sleep(ctx, most)
		return
	}
	start, timer := time.Now(), time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-changed:
		clock.Sleep(ctx, minLook-time.Since(start))
	}
}

// step does the work that is due, or else returns how long there is none if the shard does not change.
func (f *feeder) step(ctx context.Context, g *shard.OutletView, now func() time.Time) (wait time.Duration, err error) {
	// The feeder of a preview begins with a poll anyway. No later stage of a consistent job is ready until all shards know of the query.
	if g.Queried() && !f.queried && ((flowOf(g).OnDemand && ready(g)) || g.Plan.Consistent) {
		return 0, f.poll(ctx, g, now)
	}
	if !ready(g) {
		return maxIdle, nil
	}
	f.countInline(g)
	f.schedule.urgent = f.c.Replica.State().Stopped(g.Generation)
	due := progressOf(g, f.schedule.look(g, now()))
	untold := f.skipped || f.schedule.lacks(g, due)
	if untold && !f.c.Replica.State().Serves(g.Generation) { // a switch waits until every shard has heard
		f.schedule.polls = min(f.schedule.polls, hastyPoll)
	}
	at, rows := f.schedule.next(g, due)
	if st := f.c.Replica.State(); !rows && st.Generation(g.ID) == g.Generation {
		f.calm = st.Index
	}
	if f.schedule.urgent && (rows || untold) {
		at = time.Time{}
	}
	if wait = at.Sub(now()); wait > 0 {
		return min(wait, cmp.Or(f.schedule.behind, maxIdle)), nil
	}
	if wait = f.schedule.held(g, now()); rows && wait > 0 {
		return wait, nil
	}
	if !f.known || (!rows && !untold) {
		return 0, f.poll(ctx, g, now)
	}
	defer f.turn.end()
	if rows && f.turn.lacks() && g.Outbox.Pending > fewMarks { // it waits before it holds a view or a page of marks
		if err := f.takeTurn(ctx); err != nil {
			return 0, err
		}
	}
	if rows {
		f.schedule.begun = now()
	}
	if err = f.feed(ctx, g, due.to, rows, now); err != nil {
		f.known, f.schedule.owed = false, true
	}
	return 0, err
}

// takeTurn waits for the node's memory. That is no stall while the rounds ahead move, unless this feeder's last try has failed.
func (f *feeder) takeTurn(ctx context.Context) error {
	defer f.work.Set(f.work.Set(meter.Blocked))
	return f.turn.take(ctx, func() {
		if f.cause.Load() == nil {
			f.steps.Step()
		}
	})
}

// poll asks every shard for its cursor and its floor.
func (f *feeder) poll(ctx context.Context, g *shard.OutletView, now func() time.Time) error {
	ask := &shard.Feed{Generation: f.generation, Edge: f.edge, From: f.shards.Index(f.c.Replica.Config().Shard), Queried: g.Queried()}
	before, errs := slices.Clone(f.targets), make([]error, len(f.targets))
	f.sendAll(ctx, slices.Repeat([]*shard.Feed{ask}, len(f.targets)), errs)
	f.schedule.owed = f.schedule.owed || !slices.EqualFunc(before, f.targets, func(a, b target) bool { return a.at == b.at })
	// A cursor that this leader has not made is an earlier leader's only if it still leads after it has heard of it.
	err := cmp.Or(errs...)
	if err == nil && f.schedule.owed {
		err = f.c.Replica.Linearizable(ctx)
	}
	f.known = err == nil
	if err != nil {
		return err
	}
	f.queried = g.Queried()
	if err := f.checkBreaks(ctx, g); err != nil {
		return err
	}
	news := f.floor(g) != g.Outbox.Floor
	if f.schedule.heard(now(), news); !news {
		return nil
	}
	return f.propose(ctx, &shard.FeedDone{Generation: f.generation, Edge: f.edge, Floor: f.floor(g)})
}

// plan opens the next plan, unless the command that gave it rows has just done so.
func (f *feeder) plan(ctx context.Context, g *shard.OutletView, to int64) error {
	plan := &outbox.Batch{Generation: f.generation, N: g.Outbox.Last + 1, To: to}
	err := f.propose(ctx, outbox.To(f.outlet, plan))
	if now := f.in(f.c.Replica.State()); err == nil || (g.Outbox.Eager && now != nil && now.Outbox.Open != nil) {
		return nil
	}
	return fmt.Errorf("plan %d: %w", plan.N, err)
}

// feed makes a round up to a window end. Without rows it is a poll that has something to tell.
func (f *feeder) feed(ctx context.Context, g *shard.OutletView, to int64, rows bool, now func() time.Time) error {
	f.release = f.c.Courier.hold(f.route())
	defer f.release()
	commands := 1 // its FeedDone
	if g.Outbox.Open == nil {
		commands++
		if err := f.plan(ctx, g, to); err != nil {
			return err
		}
	}
	snap, err := f.plannedView()
	if snap == nil {
		return err // without one, the next step sees why
	}
	if err != nil {
		return errors.Join(err, snap.Close())
	}
	g = f.in(snap.State)
	taken := now()
	r := f.newRound(ctx, snap, g, now)
	// Shards that get no slots hear of watermarks with the polls, unless those close something. The sinks of a global stage may also
	// wait to hear that no row is partial any more.
	told, windowed := progressOf(g, goal(g)), r.link.to.Kind != keyspace.Global
	r.skipsEmpty = !told.closes(f.schedule.told, windowed) && rows &&
		taken.Before(f.schedule.pollAt()) && told.partial == f.schedule.told.partial
	f.sent.Store(0)
	if rows {
		r.feed.Arrived = snap.Arrived(g.StageView, max(f.calm, g.Outbox.Fed.Index))
	}
	position := positionOf(g, taken)
	r.catchesUp = rows && !g.Plan.Consistent && position.Outruns(f.schedule.position)
	f.schedule.hold.Begin(position)
	err = r.run()
	if f.schedule.hold.End(err); err != nil {
		return errors.Join(err, snap.Close())
	}
	taken = taken.Add(r.waited)
	f.schedule.fed(now(), r.cost)
	if rows {
		f.schedule.beat.Worked(taken, now(), commands+int(f.sent.Load()))
		f.schedule.booked = time.Time{}
		if r.sharesSlots && !f.schedule.beat.Free() {
			f.schedule.booked = f.c.Courier.book(f.route(), now(), f.schedule.beat.Next())
		}
	}
	if flowOf(g).ForQueries {
		f.schedule.rested = now().Add((openShare - 1) * min(now().Sub(taken), maxOpenCost))
	}
	if rows {
		f.schedule.position = position
		f.schedule.rest.Begin(taken, now(), position.Watermark, now().Sub(taken))
	}
	f.rest.Store(int64((share - 1) * r.cost.time))
	f.skipped = r.skipsEmpty
	if r.skipsEmpty {
		f.schedule.told.to, f.schedule.told.complete = told.to, told.complete
		f.schedule.told.closed = told.closed
	} else {
		f.schedule.told = told
		f.schedule.exact = exactOf(g, told.to)
		f.schedule.heard(now(), rows && windowed || f.floor(g) != g.Outbox.Floor)
	}
	if r.catchesUp {
		f.schedule.expectBeat()
	}
	if err := errors.Join(snap.KeepPlanned(g), snap.Close()); err != nil {
		return err
	}
	return f.closePlan(ctx, r)
}

// closePlan proposes a FeedDone. While a global stage keeps changing, that waits for the next change and shares its commit. In other stages
// it must come first, since only a command with rows can open a plan for a new window.
func (f *feeder) closePlan(ctx context.Context, r *round) error {
	g := r.g
	if err := f.checkBreaks(ctx, g); err != nil {
		return err
	}
	done := &shard.FeedDone{Generation: f.generation, Edge: f.edge, N: g.Outbox.Last, Cursor: r.feed.Cursor, Floor: f.floor(g),
		Behind: r.behind(), Eager: !r.catchesUp && f.schedule.eager(g, r.now())}
	waits := done.Eager && g.Spec.Window.Kind == keyspace.Global && f.schedule.beat.Steady()
	if f.leavesToCommands(r) || !waits {
		return f.propose(ctx, done)
	}
	res, err := f.c.Replica.ProposeDeferred(together(ctx, len(f.targets)), done, g, beat.SteadyWithin)
	if err != nil {
		return err
	}
	return refusal(res)
}

// plannedView returns the view that the open plan is fed from, or nil if there is nothing to feed. That is the one which all replicas took
// with the plan, unless this one lacks it, a shard has got a later one, or it is not of the present cut.
func (f *feeder) plannedView() (*shard.Snapshot, error) {
	snap, err := f.c.Replica.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("read the shard's state for the downstream stage: %w", err)
	}
	g := f.in(snap.State)
	if g == nil || g.Outbox.Open == nil || !g.Aligned() {
		return nil, snap.Close()
	}
	planned := snap.Planned(g)
	isLater := func(t target) bool { return t.at.Index > planned.Index }
	if planned != nil && !slices.ContainsFunc(f.targets, isLater) && f.in(planned.State).Cut() == g.Cut() {
		return planned, snap.Close()
	}
	if planned != nil {
		err = planned.Close()
	}
	return snap, errors.Join(err, snap.KeepPlanned(g))
}

// tooWide says that a Feed replaces more than one command may read, and has to be cut at a place.
type tooWide struct{ place crdt.Slot }

func (*tooWide) Error() string { return "the Feed replaces too much" }

// sendAll is send for Feeds that may share commands with those of other feeders. Both lists are by shard, and a shard's Feed may be nil.
func (f *feeder) sendAll(ctx context.Context, feeds []*shard.Feed, errs []error) {
	if f.c.Courier != nil {
		f.c.Courier.send(ctx, f.route(), feeds, f.release, func(to keyspace.ShardID, res *shard.Result, err error) {
			errs[to] = f.note(to, feeds[to], res, err)
		})
		return
	}
	var sending sync.WaitGroup
	for to, feed := range feeds {
		if feed != nil {
			sending.Go(func() {
				stack.Grow()
				errs[to] = f.send(ctx, keyspace.ShardID(to), feed)
			})
		}
	}
	sending.Wait()
}

func (f *feeder) route() route { return route{f.generation, f.edge, f.shards} }

// send proposes a Feed to a shard, and notes its answer.
func (f *feeder) send(ctx context.Context, to keyspace.ShardID, c *shard.Feed) error {
	res, err := f.c.Shards.Propose(ctx, f.shards.At(to), c)
	return f.note(to, c, &res, err)
}

// note takes a shard's answer to a Feed.
func (f *feeder) note(to keyspace.ShardID, c *shard.Feed, res *shard.Result, err error) error {
	f.sent.Add(1)
	if err == nil && res.CutAt != nil {
		return &tooWide{*res.CutAt}
	}
	if err == nil {
		err = refusal(*res)
	}
	if err != nil {
		return fmt.Errorf("shard %d did not accept a batch for the downstream stage: %w", f.shards.At(to), err)
	}
	f.targets[to].at, f.targets[to].floor, f.targets[to].withheld = res.Cursor, res.Floor, res.Withheld
	f.targets[to].told = f.targets[to].told.With(c.Caveats)
	return nil
}

// propose proposes a command to the feeder's own shard. It waits a millisecond for those of the node's other feeders.
func (f *feeder) propose(ctx context.Context, c shard.Command) error {
	res, err := f.c.Replica.Propose(together(ctx, len(f.targets)), c)
	if err != nil {
		return err
	}
	return refusal(res)
}

// together returns the context of up to n commands that share messages and fsyncs.
func together(ctx context.Context, n int) context.Context {
	burst := clock.NewBurst(n)
	burst.Urgent = true
	return clock.WithBurst(ctx, burst)
}

func refusal(res shard.Result) error {
	if res.Code.Accepted() {
		return nil
	}
	return fmt.Errorf("%s: %s", res.Code, res.Reason)
}
