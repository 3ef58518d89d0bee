package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/backlog"
	"github.com/watershed-db/watershed/region/internal/stall"
	"github.com/watershed-db/watershed/region/internal/state/outbox"
	"github.com/watershed-db/watershed/region/shard"
)

// runner sends the rows of a generation through one outlet.
type runner struct {
	e *Emission
	outletID
	job      string // the name of the job
	volatile bool   // see refill.go
	logger   hclog.Logger
	warned   time.Time
	steps    stall.Steps // within the open batch

	outlet transaction.Writer[job.Row, string] // while it is closed, cursor says nothing

	spec       emit.Spec       // that it was opened with
	cursor     cursor          // the last batch that the sinks have
	stored     cursor          // the last one that this runner has committed
	contents   *sinkContents   // what they have, where the state does not know it
	retracted  *sinkContents   // what was retracted under the cursor's epoch; nil where this runner does not know all of it
	committed  time.Time       // when the cursor was last written or read
	planned    time.Time       // when the last plan was made
	scanning   time.Duration   // what the last search for sessions took
	rest       backlog.Rest    // after the last batch
	last       lastBatch       // that this runner has made
	own        sent            // when that was most: a state join sends everything again, except what was settled
	retracting retractProgress // the progress of retractHidden
	ended      bool            // the region does not emit the job, and nothing of it is on its way
	waitReason string          // the reason under which the metrics say that nothing can be sent
	fenced     int             // how often the right to write was taken from a leader that led on
	fencedAt   time.Time       // the last time

	closed time.Time // when the last plan was made that closes windows
	// exposed is the number of a batch that readers may have seen although it does not stand, since the sink keeps no cursor.
	exposed    uint64
	lastWindow int               // rows of the last window that was sent
	cut        bool              // the last plan had no room for all windows
	seen       *shard.Generation // as it was when a change last woke the runner

	fencedUnder atomic.Uint64 // the epoch under which it last fenced the outlet; rivals' runners read it
	lost        lostOwners
}

// lostBatches is logged when a sink's cursor has gone back.
const lostBatches = "the sink has lost rows that it had committed, and they are not sent again: has it failed over to an old copy?"

// sent is the window end up to which the region has sent everything, and where the shard stood then. It is void under other terms:
// another region or generation may have sent rows in between that rank above.
type sent struct {
	terms terms
	end   int64
	at    crdt.Frontier
}

// terms are what rows are sent under.
type terms struct {
	epoch       election.Epoch
	timeline    uint64
	corrections outbox.Corrections
}

func termsOf(st *shard.State, g *shard.Generation) terms {
	if mutant.On("correction-skips-the-settled") {
		return terms{epoch: st.Epoch()}
	}
	return terms{st.Epoch(), g.Outbox.Share.Digest(), g.Outbox.Corrections}
}

func (e *Emission) newRunner(n outletID, job string) *runner {
	return &runner{e: e, outletID: n, job: job, volatile: sinks.Volatile(n.sink), logger: e.c.Logger.With("sink", n.sink), own: sent{end: crdt.MinTime}}
}

// start makes the runner of an outlet for the supervisor.
func (e *Emission) start(ctx context.Context, n outletID) (*runner, func()) {
	g := n.in(e.c.Replica.State())
	if g == nil {
		return nil, nil
	}
	r := e.newRunner(n, g.Job.Name)
	e.c.Metrics.begin(r.job, r.sink)
	return r, func() {
		r.run(ctx)
		r.outlet.Close()
		r.setWaitReason(nil)
		st := e.c.Replica.State()
		e.c.Metrics.end(r.job, r.sink, st.Generation(r.id) == nil, r.in(st) == nil)
	}
}

func (r *runner) run(ctx context.Context) {
	backoff := clock.Backoff{First: firstPause, Last: maxPause}
	for ctx.Err() == nil {
		changed := r.e.c.Replica.Changed()
		st := r.e.c.Replica.State()
		g := r.in(st)
		if g == nil || !st.Emits(g) {
			if !r.end(ctx, g) || !awaitChange(ctx, changed) {
				return
			}
			continue
		}
		r.note(st, g)
		plan, open := next(g)
		look := min(checkEvery, r.renewEvery())
		if plan != nil {
			if left := time.Until(r.planned.Add(r.pace(g, plan))); left > 0 {
				plan, look = nil, min(look, left)
			}
		}
		if plan == nil && !open && !r.hasChores(st, g) {
			if !r.idle(ctx, changed, look) {
				return
			}
			continue
		}
		err := r.step(ctx, st, g, plan)
		if errors.Is(err, errRenewed) {
			continue
		}
		if err == nil {
			if g.Outbox.Open == nil || r.written(g) { // a sink that opens may still refuse the batch
				r.setWaitReason(r.stranger(nil))
				backoff.Reset()
			}
			continue
		}
		if ctx.Err() == nil {
			if errors.Is(err, emit.ErrFenced) && r.e.c.Replica.Linearizable(ctx) == nil {
				r.fenced, r.fencedAt = r.fenced+1, time.Now()
			}
			err = r.stranger(err)
			r.setWaitReason(err)
			r.warn(err)
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// note brings what the runner remembers up to date with a state in which the region emits.
func (r *runner) note(st *shard.State, g *shard.Generation) {
	if r.fenced > 0 && time.Since(r.fencedAt) > strangerFor {
		r.fenced = 0
		r.setWaitReason(nil)
	}
	r.ended = false
	if now := termsOf(st, g); g.Outbox.Sent() > r.own.end || r.own.terms != now {
		r.own = sent{now, g.Outbox.Sent(), g.Points()}
	}
	if r.contents.obsolete(g) {
		r.contents, r.cursor.Behind = nil, false
		r.committed = r.committed.Add(-r.e.renew) // so that the sink is told
	}
}

// hasChores reports whether there is a step to take although no batch is due.
func (r *runner) hasChores(st *shard.State, g *shard.Generation) bool {
	return r.cursorExpiring() || r.unwatched(g) || r.othersSentMore(g) || r.mustFence(st, g) || r.returned(st, g)
}

// stranger adds ErrStranger to the error of a step, or to none, if another writer uses this outlet's name. The two keep
// fencing each other, so each seems to make progress now and then.
func (r *runner) stranger(err error) error {
	switch {
	case r.fenced < strangerAfter || mutant.On("stranger-unnamed"):
		return err
	case err == nil:
		return ErrStranger
	}
	return fmt.Errorf("%w: %w", ErrStranger, err)
}

// end releases the outlet of a generation that this region no longer emits. First it makes sure that no other node of the region can
// write, and finds out whether the last batch was written.
func (r *runner) end(ctx context.Context, g *shard.Generation) bool {
	backoff := clock.Backoff{First: firstPause, Last: maxPause}
	for !r.ended && g != nil {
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
	r.outlet.Close()
	return true
}

// finish closes the batch that was open when the region lost the shard, as sent or as never sent. The sinks say which, once nobody can
// write any more.
func (r *runner) finish(ctx context.Context, g *shard.Generation) error {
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
func (r *runner) othersSentMore(g *shard.Generation) bool {
	return !g.Job.Emit.EveryRegion && r.e.c.Others.Shown(g) > g.Outbox.Theirs
}

// cursorExpiring says that the sink's cursor is to be written again.
func (r *runner) cursorExpiring() bool {
	return !r.committed.IsZero() && time.Since(r.committed) >= r.renewEvery()
}

// idle waits for a change.
func (r *runner) idle(ctx context.Context, changed <-chan struct{}, most time.Duration) bool {
	look := time.NewTimer(most)
	defer look.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-look.C:
	case <-changed:
		if g := r.e.c.Replica.State().Generation(r.id); g != r.seen { // it may have closed a window
			r.seen = g
			return true
		}
	}
	return clock.Sleep(ctx, minCheckInterval)
}

// step brings the generation one step further: it claims the outlet, closes a batch that the sinks have, or sends one.
func (r *runner) step(ctx context.Context, st *shard.State, g *shard.Generation, plan *outbox.Plan) error {
	switch {
	case g.Outbox.From != "":
		return r.inherit(ctx, st, g)
	case !g.Job.Emit.EveryRegion && !st.EpochConfirmed():
		return r.awaitQuorum(ctx, g)
	case r.returned(st, g):
		return r.askRescan(ctx, st, g)
	case g.Outbox.Open == nil && r.mustFence(st, g):
		return r.fenceOnly(ctx, st, g)
	case !r.outlet.IsOpen():
		return r.claim(ctx, st, g)
	case r.stale(st, g) && !r.written(g):
		r.outlet.Close() // the next claim raises the epoch in the sink first
		return nil
	case r.othersSentMore(g) && !r.stale(st, g) && g.Outbox.Pending < r.e.retractBatch/2: // else those that wait go first
		return r.retractHidden(ctx, st, r.e.c.Others.Shown(g))
	case r.cursorExpiring():
		return r.write(ctx, r.cursor)
	case r.written(g):
		clock.Sleep(ctx, r.doneIn(time.Now()))
		return r.recordDone(ctx)
	case !g.Outbox.Void && r.awaitsRival(st, g):
		clock.Sleep(ctx, accountPause)
		return nil
	}
	if plan == nil {
		return r.batch(ctx)
	}
	changed := r.e.c.Replica.Changed()
	if left := r.lingerLeft(g, plan, time.Now()); left > 0 {
		if r.e.c.Replica.State() == st {
			r.idle(ctx, changed, left)
		}
		return nil // more may have come meanwhile
	}
	r.planned = time.Now()
	if closes(g, plan) {
		r.closed = r.planned
	}
	to := plan.To
	err := r.plan(ctx, g, plan)
	r.cut = plan.To < to
	return err
}

// written reports whether the sink has the open batch.
func (r *runner) written(g *shard.Generation) bool {
	return g.Outbox.Open != nil && r.cursor.N == g.Outbox.Last
}

// awaitQuorum waits until a quorum knows that this region owns the shard, so that every later owner will know it too. Otherwise the next
// owner might believe that nobody has sent rows since, and leave rows of this region in the sink that rank above its own.
func (r *runner) awaitQuorum(ctx context.Context, g *shard.Generation) error {
	for {
		changed := r.e.c.Replica.Changed()
		if st := r.e.c.Replica.State(); st.EpochConfirmed() || !st.Owns() {
			return nil
		}
		r.setWaitReason(errNoQuorum)
		if !awaitChange(ctx, changed) {
			return ctx.Err()
		}
	}
}

// claim fences all other writers, and finds out what the sinks have.
func (r *runner) claim(ctx context.Context, st *shard.State, g *shard.Generation) error {
	if err := r.fence(ctx, g, st.Epoch()); err != nil {
		if newer := new(emit.EpochError); errors.As(err, &newer) {
			return r.raise(ctx, st, election.Epoch(newer.Epoch), election.Epoch(newer.Epoch).Owner())
		}
		return err
	}
	emits := func(ctx context.Context) error {
		if err := r.e.c.Replica.Linearizable(ctx); err != nil {
			return err
		}
		st = r.e.c.Replica.State()
		g = r.in(st)
		if g == nil || !st.Emits(g) {
			return errors.New("the region does not emit the job any more")
		}
		return nil
	}
	return r.outlet.Resume(ctx, emits, func(found []string) error { return r.resume(ctx, st, g, found) })
}

// resume continues from the cursors that were found in the sink.
func (r *runner) resume(ctx context.Context, st *shard.State, g *shard.Generation, found []string) error {
	if g.Outbox.Open != nil && (r.volatile || slices.Contains(found, "")) && !mutant.On("exposed-row-stays") {
		r.exposed = g.Outbox.Last
	}
	c, begin, err := resumePoint(st, g, found)
	if errors.Is(err, ErrNewerEpoch) {
		r.outlet.Close()
		return r.raise(ctx, st, election.Epoch(c.Epoch), c.Member)
	}
	if err != nil {
		return err
	}
	last := lastEpoch(found)
	if last < uint64(st.Epoch()) {
		r.retracted = &sinkContents{rows: map[rowID]rank{}, most: maxRetracted, after: crdt.MinTime}
	}
	switch {
	case c.Behind && c.Staged: // all rows come again, under higher revisions
		c.Behind, err = false, r.propose(ctx, &outbox.Inherit{Generation: r.id, Epoch: st.Epoch(), Step: outbox.InheritNothing, Shown: c.Shown})
	case c.Behind && r.contents == nil:
		c.Behind, err = r.readBack(ctx, st, g, last)
	}
	if err != nil {
		return err
	}
	if r.volatile && mayLack(st, g, found) {
		return r.refill(ctx, st, g, c)
	}
	if begin {
		return r.write(ctx, c)
	}
	if c.Epoch == r.stored.Epoch && c.N < r.stored.N && !c.Behind {
		r.logger.Error(lostBatches, "job", g.Name, "last batch there", c.N, "last one committed", r.stored.N)
		r.stored = c
	}
	r.cursor = c
	if r.committed.IsZero() { // nobody says how old it is
		r.committed = time.Now().Add(min(time.Hour-r.e.renew, 0))
	}
	return nil
}

// raise makes the region own the shard above the epoch that a member left in the sink: one of its own that it has forgotten,
// or one that nobody can own any more. If the region left it there as another member of the owned log, its state is an old copy,
// and it must hear from the other regions first.
func (r *runner) raise(ctx context.Context, st *shard.State, found election.Epoch, by election.MemberID) error {
	newer := fmt.Errorf("%w: %v, not %v", ErrNewerEpoch, found, st.Epoch())
	own := st.Ownership()
	if r.e.owner == nil || by == own.Incarnation && found.Owner() != own.Record.Self {
		return newer
	}
	if err := r.e.owner.Raise(ctx, found); err != nil {
		return fmt.Errorf("%w: %w", newer, err)
	}
	return nil
}

// write writes a cursor without rows to the sinks. A leader that was deposed meanwhile must not continue.
func (r *runner) write(ctx context.Context, c cursor) error {
	err := r.commit(ctx, c)
	if err == nil {
		if err = r.e.c.Replica.Linearizable(ctx); err != nil {
			r.outlet.Close()
		}
	}
	return err
}

// commit commits what was written to the sinks, together with the cursor.
func (r *runner) commit(ctx context.Context, c cursor) error {
	if err := r.outlet.Commit(ctx, c.String()); err != nil {
		r.retracted = nil // the sink may have the batch or not
		return err
	}
	r.cursor, r.stored, r.committed = c, c, time.Now()
	return nil
}

// propose proposes a command. A duplicate counts as applied.
func (r *runner) propose(ctx context.Context, c outbox.Command) error {
	if _, inherits := c.(*outbox.Inherit); inherits { // rows may then be due that have not changed
		r.last = lastBatch{}
	}
	res, err := r.e.c.Replica.Propose(ctx, r.command(c))
	if err != nil {
		return err
	}
	if !res.Code.Accepted() {
		return fmt.Errorf("%s: %s", res.Code, res.Reason)
	}
	return nil
}
