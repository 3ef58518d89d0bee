package emission

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	// maxTries is how often a target is tried, with growing pauses, before a repair goes on without it. That takes about 15 s.
	maxTries = 10
	// maxReturns is how many repairs in a row may fail to read the target of a healthy region, before it counts as unreadable.
	maxReturns = 20
	// maxRaises bounds how often one repair raises the rank of rows. One is enough, unless somebody else writes to the target.
	maxRaises = 3
	// restShare is how many times the length of a sink diff the next one waits, unless rows are missing.
	restShare = 10
)

// phase is how far a runner's pass is.
type phase uint8

const (
	noPass   phase = iota
	diffing        // beside the runner
	writing        // batches take its differences
	settling       // the shard has to hear of it
)

// pass is one attempt at a pending repair or restatement. A sink diff lists the rows that differ, and each following batch writes a
// page of that list. A pass is not replicated: the next leader begins another, which finds fewer differences.
type pass struct {
	*sinkDiff
	restatement *outbox.Restatement // nil in the pass of a repair

	cancel context.CancelFunc
	diffed chan struct{} // closed when the next two and the sink diff's results are set
	err    error
	took   time.Duration

	left *repair.Run // the differences that no page has taken; nil until the sink diff is settled
	page page        // of the last batch, until the sink is known to have it
	// The sink has all differences up to the window end reached, and the shard has heard of those up to recorded.
	reached, recorded int64
	written           uint64
}

func (p *pass) phase() phase {
	switch {
	case p == nil:
		return noPass
	case !clock.Closed(p.diffed):
		return diffing
	case p.left == nil || p.reached == crdt.MaxTime || (p.unread && p.recorded < p.reached):
		return settling
	}
	return writing
}

// attempts records which targets could not be read for the current pending repair. After enough failures a pass goes on without them,
// and is then called blind.
type attempts struct {
	asked    uint64                  // the pending repair's
	unread   error                   // why the region's own target is left out, or nil
	without  map[crdt.RegionID]error // and why those of others are
	replaced bool                    // the shard has heard of that
	tries    int                     // that have failed in a row
	backoff  clock.Backoff
	failure  error // of the last of them
	first    *pass // one that has ended, and whose retractions may have made room; else nil
}

// errLeftOut says that an operator has left a region out.
var errLeftOut = errors.New("the region was excluded with `watershed job repair --without`, so its topic counts as empty, and the rows in that topic are written again")

func (a *attempts) blind() bool { return a.unread != nil || len(a.without) > 0 }

// leftOut reports whether another region's target is left out for none of some reasons.
func (a *attempts) leftOut(except ...error) bool {
	for _, why := range a.without {
		if !slices.ContainsFunc(except, func(e error) bool { return errors.Is(why, e) }) {
			return true
		}
	}
	return false
}

// mustReplace reports whether a repair that can't read sends all rows. Otherwise it gives up, or waits for the region.
func (a *attempts) mustReplace(o *outbox.State) bool {
	hopeless := !a.leftOut(emit.ErrUnreadable, errLeftOut)
	return o.PendingRepair.Lacks() || (hopeless && o.PendingRepair.Causes.Has(outbox.Requested)) || (hopeless && o.Away && a.unread == nil)
}

// why says what can't be read, or "".
func (a *attempts) why() string {
	all := []error{a.unread, a.failure}
	for _, region := range lists.SortedKeys(a.without) {
		all = append(all, &regionError{region, a.without[region]})
	}
	if err := errors.Join(all...); err != nil {
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	return ""
}

// notePass drops a pass whose request, epoch or job has changed. Otherwise it counts the last page, once the sink has committed it.
func (r *runner) notePass(st *shard.State, g *shard.OutletView) {
	pending := &g.Outbox.PendingRepair
	if p := r.pass; p != nil && (p.g.Outbox.PendingRepair.Asked != pending.Asked || p.epoch != uint64(r.epoch(st, g)) || p.g.Spec != g.Spec) {
		r.dropPass()
	}
	if p := r.pass; p != nil && g.Outbox.Share.ByOffset() && p.g.Outbox.Share.Digest() != g.Outbox.Share.Digest() {
		r.dropPass()
	}
	if r.attempts.asked != pending.Asked {
		r.forgetAttempts(pending.Asked)
		if pending.Causes.Has(^(outbox.Overflowed | outbox.Remainder)) {
			r.nextPass = time.Time{}
		}
	}
	if p := r.pass; p != nil && r.outlet.IsOpen() && p.page.in(r.cursor) {
		r.e.c.Metrics.bySink.repaired.WithLabelValues(r.job, r.sink).Add(float64(p.page.rows))
		p.written += uint64(p.page.rows)
		p.reached = p.page.reaches
		p.page = page{}
	}
}

func (r *runner) forgetAttempts(asked uint64) {
	r.attempts = attempts{asked: asked, without: map[crdt.RegionID]error{}, backoff: clock.Backoff{First: firstPause, Last: maxPause}}
}

// dropPass ends the pass, if there is one.
func (r *runner) dropPass() {
	if p := r.pass; p != nil {
		p.cancel()
		p.close()
		r.pass = nil
	}
}

// beginPass starts a sink diff. No batch is open, so the sink is to have all that the cursors have passed, except the dirty rows.
func (r *runner) beginPass(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	o := &g.Outbox
	a := &r.attempts
	switch {
	case a.blind() && !a.mustReplace(o):
		return r.endPass(ctx, st, g, &outbox.Repair{Full: crdt.MaxTime, Partial: crdt.MaxTime, UpTo: crdt.MinTime})
	case a.blind() && !a.replaced:
		return r.replace(ctx, st, g)
	}
	if _, err := r.otherCursors(ctx); err != nil {
		return err
	}
	s := r.newSinkDiff(st, g, slices.Collect(maps.Keys(a.without)))
	s.leftOut = r.orders.without()
	s.base = r.cursor.Base
	if clocked(st, g) {
		s.tick = r.tick(st)
	}
	s.restates = restates(st, g)
	s.blind = a.blind()
	s.unread = a.unread != nil
	if !s.bySessions() {
		s.after = max(s.after, o.PendingRepair.After)
	}
	p := newPass(s)
	if a.first != nil { // both are reported as one
		p.written = a.first.written
		p.tally = a.first.tally
		p.tally[repair.Equal] = 0
		p.tally[repair.Rejected] = 0
	}
	r.startPass(ctx, p, s.run)
	return nil
}

func newPass(s *sinkDiff) *pass {
	return &pass{sinkDiff: s, diffed: make(chan struct{}), reached: s.after, recorded: s.after}
}

// startPass runs diff in the background, and wakes the runner when it has ended.
func (r *runner) startPass(ctx context.Context, p *pass, diff func(context.Context) error) {
	r.pass = p
	p.cancel = r.e.beside(ctx, func(ctx context.Context) {
		began := r.e.now()
		p.err = diff(ctx)
		p.took = r.e.now().Sub(began)
		close(p.diffed)
		clock.Wake(r.wake)
	})
}

// replace tells the shard that all rows are sent again. Those that the sink may hold under the same rank get a higher one.
func (r *runner) replace(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	o := &g.Outbox
	c := &outbox.Repair{Step: outbox.RepairReplace, Asked: o.PendingRepair.Asked, Unreadable: r.attempts.unread != nil}
	sameRank := o.PendingRepair.Causes.Has(outbox.Requested|outbox.OldState) && !o.PendingRepair.Causes.Has(outbox.NewOwner)
	if c.Unreadable && sameRank && !outbox.Sweeps(g.Spec) && !g.SendsBeside() {
		c.Count = o.Count + 1
	}
	if err := r.proposeRepair(ctx, st, c); err != nil {
		return err
	}
	r.attempts.replaced = true
	r.logger.Info("a repair can't read what was sent, and sends all rows again", "job", g.Name, "error", phrases.ForLog(r.logger, r.attempts.why()))
	return nil
}

// settlePass advances a pass whose sink diff has ended, or whose last page has been committed.
func (r *runner) settlePass(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	p := r.pass
	switch {
	case p.restatement != nil && (p.err != nil || p.reached == crdt.MaxTime):
		return r.endRestatement(ctx, st)
	case p.err != nil:
		r.dropPass()
		return r.diffFailed(ctx, g, p.err)
	case p.corrections > g.Outbox.Count && r.raises < maxRaises: // the sink may also have ignored rows since the read, so it begins anew
		r.raises++
		return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairRaise, Count: p.corrections})
	case p.left == nil:
		r.attempts.failure = nil
		p.left = p.differences.Cut()
		if !p.left.More() && !p.sweeps() {
			p.reached = crdt.MaxTime
		}
		return nil
	case p.reached < crdt.MaxTime: // the next leader can't read how far this one has come
		p.recorded = p.reached
		return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairProgress, Asked: g.Outbox.PendingRepair.Asked, Full: p.reached})
	case p.excused && p.tally[repair.Extra] > 0 && r.attempts.first == nil:
		// A target that keeps each key's latest row takes an earlier one only after the later one is retracted.
		r.attempts.first = p
		r.dropPass()
		return nil
	}
	was := &p.g.Outbox
	end := &outbox.Repair{Full: was.Full, Partial: was.Partial, UpTo: p.ahead, Whole: !p.blind}
	if left := p.premature; !left.Empty() { // those windows count as open
		end.Full, end.Partial, end.UpTo = min(end.Full, left.After), min(end.Partial, left.After), max(end.UpTo, left.UpTo)
		r.prematureAfter = was.Last
	}
	return r.endPass(ctx, st, g, end)
}

// diffFailed decides whether the next pass tries a target again, or leaves it out.
func (r *runner) diffFailed(ctx context.Context, g *shard.OutletView, err error) error {
	if errors.Is(err, errUnfed) { // no target is to blame, and the pause lets a batch renew a view that is lost
		r.nextPass = r.e.now().Add(r.attempts.backoff.Next())
		return nil
	}
	a := &r.attempts
	var there *regionError
	elsewhere := errors.As(err, &there)
	final := errors.Is(err, emit.ErrUnreadable) || errors.Is(err, errSilent) || errors.Is(err, errLeftOut)
	if !final && !elsewhere { // a sink that is down is not unreadable
		if err := r.write(ctx, r.cursor); err != nil {
			return err
		}
	}
	tries := maxTries
	healthy := elsewhere && g.AbsentSources(there.region) == 0
	if elsewhere && !healthy {
		tries /= 2
	}
	a.tries++
	again := a.tries < tries || g.Outbox.OnlyFills() || (!elsewhere && sweepsMissRows(r.e.c.Replica.State(), g))
	if (!final && again) || a.unread != nil {
		a.failure = err
		r.nextPass = r.e.now().Add(a.backoff.Next())
		return nil
	}
	a.tries, a.failure, a.replaced = 0, nil, false
	a.backoff.Reset()
	if !elsewhere {
		a.unread = err
		return nil
	}
	if !final && healthy {
		r.returns++
	}
	a.without[there.region] = there.error
	if r.returns > maxReturns {
		a.without[there.region] = fmt.Errorf("%w: %w", emit.ErrUnreadable, there.error)
	}
	return nil
}

// endPass records in the outbox which windows a pass has repaired, answers waiting operators, and schedules the next pass. It also
// ends a repair that can't read its targets and need not write blindly.
func (r *runner) endPass(ctx context.Context, st *shard.State, g *shard.OutletView, c *outbox.Repair) error {
	a := &r.attempts
	c.Step = outbox.RepairEnd
	c.Asked = g.Outbox.PendingRepair.Asked
	c.Unreadable = a.unread != nil
	c.Away = a.leftOut(emit.ErrUnreadable) && !c.Unreadable
	if causes := g.Outbox.PendingRepair.Causes; causes.Has(outbox.Requested) || (causes.Has(outbox.LostCommits|outbox.OldState) && !c.Unreadable) {
		if err := r.askFrozen(ctx, st, g, r.orders.without()); err != nil {
			return err
		}
	}
	if err := r.proposeRepair(ctx, st, c); err != nil {
		return err
	}
	report := r.describeRepair(g)
	switch {
	case a.leftOut(emit.ErrUnreadable, errLeftOut):
		report.State = Waiting
	case c.Unreadable || a.leftOut(errLeftOut):
		report.State = Unreadable
	default:
		report.State = Done
	}
	now := r.in(r.e.c.Replica.State())
	if now != nil && !(now.Outbox.PendingRepair.Fresh && now.Outbox.PendingRepair.Causes.Has(outbox.Requested)) { // else the pending repair has grown meanwhile
		r.orders.finish(report)
	}
	rest := maxPause
	if p := r.pass; p != nil {
		rest = max(linger, restShare*p.took)
		if c.Away || (now != nil && now.Outbox.PendingRepair.Lacks() && p.premature.Empty()) {
			rest = linger
		}
		r.e.c.Metrics.bySink.repairs.WithLabelValues(r.job, r.sink).Inc()
		r.logger.Info("compared a sink with the job", "job", g.Name, "causes", strings.Join(report.Causes, ", "), "read", report.Read,
			"equal", report.Equal, "written", report.Written, "left out", p.withheld, "seconds", p.took.Seconds())
	}
	if !c.Away {
		r.returns = 0
	}
	r.nextPass = r.e.now().Add(rest)
	r.raises = 0
	r.lastWhy = report.Detail
	r.dropPass()
	r.forgetAttempts(c.Asked)
	return nil
}

// askRepair adds to the pending repair.
func (r *runner) askRepair(ctx context.Context, st *shard.State, causes outbox.Causes) error {
	err := r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairAsk, Causes: causes})
	if err == nil && causes.Has(outbox.Requested) {
		r.orders.accept()
	}
	return err
}

func (r *runner) proposeRepair(ctx context.Context, st *shard.State, c *outbox.Repair) error {
	c.Generation = r.id
	c.Epoch = st.Epoch()
	return r.propose(ctx, c)
}
