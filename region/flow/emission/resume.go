package emission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// evidence is what a leader has read from a sink after fencing it, and heard from other regions.
type evidence struct {
	found  []string // the region's own cursors
	last   *cursor  // the highest of them, or nil
	others []cursor // of the regions that share the target
	stored cursor   // the last one that this runner has committed
	told   int64    // how far other regions say that they have sent
	alone  bool     // there are none
	cutOff bool     // some are silent
	loss   error    // nil, or how the sink has lost rows, whatever its cursors say
	legacy legacy   // empty unless the outlet succeeds others
}

// diagnose compares the sink's cursors with the outbox, and returns the repair to request. It has no Causes if they agree. A cursor
// that is behind the outbox means that the sink has lost commits; one that is ahead means that the shard was restored from older
// state. The request also says how far the sink has rows, so that batches can begin with the windows after that.
func diagnose(st *shard.State, g *shard.OutletView, e evidence) *outbox.Repair {
	o := &g.Outbox
	c := &outbox.Repair{Step: outbox.RepairAsk, UpTo: o.Partial, Shown: crdt.MinTime}
	sent, shared := e.sent(g)
	if e.lost(st, g) {
		c.Causes |= outbox.LostCommits
	}
	if len(e.found) == 0 { // it may have the open batch
		c.UpTo = o.Planned()
	}
	if (sent > o.MayHaveShown() && !e.unsure(g)) || e.forgotten(st, o) || e.forgotSwitch(st, g) {
		c.Causes |= outbox.OldState
	}
	if e.last == nil && o.Last > 0 && looksUp(g) { // a part of a split shard has no cursor, and its rows may have been sent after the savepoint
		c.Causes |= outbox.OldState
	}
	if e.unsure(g) {
		c.Causes |= outbox.NewOwner
		c.Shown = e.told
	}
	first := g.Stage(0)
	complete := outbox.LastEnd(g.Spec, first.WatermarkOf(g.Number(), first.Watermark))
	switch {
	case shared:
	case o.PendingRepair.Unsure && e.told > crdt.MinTime:
		sent = max(sent, outbox.LastEnd(g.Spec, min(e.told, first.WatermarkOf(g.Number(), first.Partial))))
	case (o.PendingRepair.Unsure && !e.alone) || (c.Causes.Has(outbox.OldState) && e.last != nil && !e.last.Tells):
		sent = max(sent, complete)
	}
	c.UpTo = max(c.UpTo, sent)

	sameEpoch := e.last != nil && e.last.Epoch == uint64(rowEpoch(st, g, e.last.Epoch))
	if sameEpoch {
		c.Count = e.last.Count
	}
	// Records that come again make rows dirty, and batches send those unread, at ranks that the sink has. Stages have cursor.Base for that.
	if sameEpoch && c.Causes.Has(outbox.OldState) && e.mayReplay(g) && !outbox.Sweeps(g.Spec) && !g.SendsBeside() {
		c.Count++
	}
	// A regional job's topic has gone with its cursor, and may have had more than a checkpoint knows. Each restore has a higher member number.
	if e.last == nil && c.Causes.Has(outbox.LostCommits) && g.Regional() && writesOwnTopics(g) {
		c.Count = o.Count + uint64(st.Ownership().Incarnation)
	}
	if kind := sinks.KindOf(o.Outlet); c.Causes == 0 && succeeds(g) && (kind.FailsOver || kind.Volatile) { // it may have lost the last commits
		c.Causes = outbox.Rescaled
	}
	inherited := !sameEpoch && o.Written == 0 && o.Partial > crdt.MinTime && !g.EveryRegion()
	if c.Causes == 0 && inherited && sinks.KindOf(o.Outlet).FailsOver {
		c.Causes = outbox.Flipped
	}
	return c
}

// sent returns the window end up to which the cursors say that rows were sent, and whether other owners' cursors are among them.
func (e *evidence) sent(g *shard.OutletView) (end int64, shared bool) {
	end = crdt.MinTime
	if e.last != nil && e.last.Tells {
		end = e.last.Sent
	}
	for _, c := range e.others {
		if c.Tells && !g.EveryRegion() {
			end = max(end, c.Sent)
			shared = true
		}
	}
	for _, c := range slices.Concat(e.legacy.own, e.legacy.others) {
		if c.Tells && e.unsure(g) {
			end = max(end, c.Sent)
		}
	}
	return end, shared || (g.EveryRegion() && len(e.legacy.own) > 0)
}

// mayReplay reports whether the shard may lack records that the last cursor reflects. That has only their sum, in which new records
// can make up for those of a silent region.
func (e *evidence) mayReplay(g *shard.OutletView) bool {
	read := recordsRead(g)
	return read < e.last.Read || (read > e.last.Read && e.cutOff)
}

// lost reports whether the sink may lack a commit.
func (e *evidence) lost(st *shard.State, g *shard.OutletView) bool {
	o := &g.Outbox
	switch {
	case e.loss != nil:
		return true
	case e.lacksLegacy(g):
		return true
	case e.last == nil && len(e.legacy.own)+len(e.legacy.others) > 0: // it has yet to get the first one
		return false
	case sinks.KindOf(o.Outlet).Volatile && mayLack(st, g, e.found):
		return true
	case slices.Contains(e.found, ""): // it keeps no cursor, or an operator has set it back
		return false
	case e.last == nil:
		return o.Written > 0 || e.stored.Epoch > 0 || (o.Open != nil && !o.Void)
	}
	return e.last.N < max(o.Written, e.stored.N) || e.last.Epoch < e.stored.Epoch
}

// forgotten reports whether the region has written a cursor of which its outbox knows nothing.
func (e *evidence) forgotten(st *shard.State, o *outbox.State) bool {
	if e.last == nil {
		return false
	}
	addedAgain := !e.last.Tells && e.last.N < o.Last && o.MayHaveShown() == crdt.MinTime
	return addedAgain || e.last.SinkAhead || e.last.Member != st.Ownership().Incarnation || e.last.N > o.Last || e.last.Index > st.Index
}

// resumeRepairing continues from a cursor, and repairs the sink if that differs from the outbox.
// The pending repair is recorded before the cursor is written, so a crash between the two asks again.
func (r *runner) resumeRepairing(ctx context.Context, st *shard.State, g *shard.OutletView, e evidence, c cursor, begin bool) error {
	others, err := r.otherCursors(ctx)
	if err != nil {
		return err
	}
	last, _ := lastCursor(e.found) // resumePoint has read them
	if r.beganAnew(g, last) {
		return ErrStateLost
	}
	e.last, e.others, e.stored = last, others, r.stored
	e.told, e.alone = r.peers().Shown(g.Generation), len(r.otherRegions(st)) == 0
	e.cutOff = len(r.peers().Silent(silentAfter)) > 0
	e.loss = r.watch(cmp.Or(last, e.legacy.latest()))
	ask := diagnose(st, g, e)
	if ask.Causes.Has(outbox.OldState) && last != nil && r.replay.goesOn(recordsRead(g), last.Read, feedGrace(g), r.e.now()) {
		return errReplaying
	}
	if ask.Causes.Has(outbox.OldState) && last != nil {
		if err := r.checkCut(st, g.Generation, last.Cut); err != nil {
			return err
		}
	}
	if read := recordsRead(g); e.unsure(g) && read < e.legacy.read() && r.replay.goesOn(read, e.legacy.read(), 0, r.e.now()) {
		return errReplaying
	}
	if ask.Causes.Has(outbox.LostCommits) {
		r.e.c.Metrics.bySink.refills.WithLabelValues(r.job, r.sink).Inc()
		r.logger.Warn("the sink has lost rows that it had committed, or may have, and is filled again", "job", g.Name, "why", cmp.Or(e.loss, errCursorBehind))
	}
	if ask.Causes != 0 {
		if err := r.proposeRepair(ctx, st, ask); err != nil {
			return fmt.Errorf("request a repair of the sink: %w", err)
		}
	}
	if e.comesLate(g, r.e.c.Replica.Config().Joins) {
		if err := r.askFrozen(ctx, st, g, nil); err != nil {
			return fmt.Errorf("request the frozen rows of other regions' topics: %w", err)
		}
	}
	if ask.Causes.Has(^outbox.Flipped) { // the open batch is cancelled
		c.N, c.Index, c.Bounded = g.Outbox.Last, st.Index, false
		r.own = sent{end: crdt.MinTime}
		r.last = lastBatch{}
		begin = true
	}
	if e.forgotSwitch(st, g) { // the pending repair stands for it now
		c.Lineage = lineageID(st, g)
	}
	c.SinkAhead = false
	_, isWatched := r.outlet.Sink().(emit.Watched)
	if !begin {
		r.continueFrom(c)
		r.stored = c
		r.extentLags = isWatched && c.Tells // the former writer may have ended before it wrote the last extent
		return nil
	}
	end, _ := e.sent(g)
	c.tell(g, max(end, g.Outbox.Partial))
	c.Beginning = r.beginning(g)
	c.Count = max(c.Count, ask.Count)
	err = r.write(ctx, c)
	r.extentLags = isWatched // the node may not have inspected the sink yet
	return err
}

// errCursorBehind is the evidence of a loss, if the outlet has no other.
var errCursorBehind = errors.New("the sink may have lost rows: its last committed position is missing or may be out of date. The rows are written again automatically")

// otherCursors returns the cursors of the regions that share the target, as far as this build can read them.
func (r *runner) otherCursors(ctx context.Context) (list []cursor, err error) {
	neighbors, ok := r.outlet.Sink().(emit.Neighbors)
	if !ok {
		return nil, nil
	}
	texts, err := neighbors.OtherCursors(ctx)
	if err != nil {
		r.outlet.Close()
		return nil, fmt.Errorf("read the other regions' cursors from the sink: %w", err)
	}
	for _, text := range texts {
		if c, err := parseCursor(text); err == nil {
			list = append(list, c)
		}
	}
	if len(texts) > 0 { // it stays so if the target loses their cursors
		r.sharesTarget.Store(true)
	}
	return list, nil
}

// probe writes the cursor again, which fails if the sink has lost it. Where all regions write the same rows to one target, it also takes
// over a rank that another region's repair has raised, or the target would ignore this region from then on.
func (r *runner) probe(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	renewed := r.cursor
	if dividesTopic(g) {
		renewed.Lineage, renewed.Count = lineageID(st, g), g.Outbox.Count
	}
	if err := r.write(ctx, renewed); err != nil || !g.SendsBeside() || g.Outbox.Share != nil || !g.Outbox.Compares() {
		return err
	}
	others, err := r.otherCursors(ctx)
	for _, c := range others {
		if c.Count > g.Outbox.Count {
			return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairAsk, Causes: outbox.Returned, Count: c.Count})
		}
	}
	return err
}

// errReplaying says that a region sends nothing while it reads records again whose rows the sink has.
var errReplaying = errors.New("the sink already has newer rows than this region's state; writing resumes when the state has caught up")

// A region whose state is older than its sink waits until it has caught up, for at most replayWithin, and replayIdle without a record.
// A region that starts while it is cut off reads its first record only after 3 s.
const (
	replayIdle   = 5 * time.Second
	replayWithin = time.Minute
)

// feedWithin is how long the rows of records take to reach a later stage, unless feeders are behind.
const feedWithin = 2 * time.Second

// feedGrace returns how much longer it waits once it has read the records. A row that reached the last stage after the repair has
// begun would be sent unread, and only a topic of appends can't tell that from a new row, unless batches look their rows up in it.
func feedGrace(g *shard.OutletView) time.Duration {
	if outbox.Sweeps(g.Spec) && g.Spec.Computed == nil && g.Plan.Emit.AppendTopics() != nil && sinks.KindOf(g.Outbox.Outlet).Watched {
		return feedWithin
	}
	return 0
}

// replay is the progress of such a region. A repair before its end would take rows back to older values.
type replay struct {
	read         uint64
	began, moved time.Time
	reached      time.Time // the goal; zero before
}

// goesOn takes the records that the shard has read and those that the sink reflects, and reports whether to wait.
func (p *replay) goesOn(read, goal uint64, grace time.Duration, now time.Time) bool {
	if p.began.IsZero() {
		p.began = now
	}
	if read != p.read || p.moved.IsZero() {
		p.read = read
		p.moved = now
	}
	if read >= goal {
		p.reached = cmp.Or(p.reached, now)
		return now.Sub(p.reached) < grace
	}
	return now.Sub(p.moved) < replayIdle && now.Sub(p.began) < replayWithin
}

// recordsRead adds up the offsets of a generation's sources.
func recordsRead(g *shard.OutletView) (sum uint64) {
	for _, region := range g.Origins() {
		for s := range g.Sources(region) {
			sum += uint64(max(s.Point.Offset, 0))
		}
	}
	return sum
}

// mayLack reports whether a volatile sink with these cursors may lack rows that count as sent. The cursor of an earlier owner's time
// says nothing of what other regions have sent since.
func mayLack(st *shard.State, g *shard.OutletView, found []string) bool {
	o := &g.Outbox
	if max(o.Full, o.Partial) == crdt.MinTime {
		return false
	}
	done := o.Last
	if o.Open != nil {
		done--
	}
	for _, s := range found {
		c, err := parseCursor(s)
		sameOwner := c.Epoch == uint64(ownerEpoch(st, g)) || g.EveryRegion()
		if err == nil && sameOwner && c.Member == st.Ownership().Incarnation && c.N >= done {
			return false
		}
	}
	return true
}
