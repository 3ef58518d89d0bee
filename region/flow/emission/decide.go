package emission

import (
	"cmp"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// verb is what a runner does in one step.
type verb uint8

const (
	wait             verb = iota // for a change, or for some time
	inherit                      // the former owner's handover
	awaitQuorum                  // until the region has an epoch to send under
	fenceOnly                    // end earlier writers for the sake of a sibling
	claim                        // open the outlet, and read its cursor
	release                      // close the outlet, so that the next claim checks the sink again
	renewCursor                  // write the cursor again
	loadIndex                    // read topics back, because a batch needs to know what they contain
	openBatch                    // propose a plan
	sendBatch                    // write and commit the open batch
	closeBatch                   // record that the sink has it
	closeEagerly                 // the same, in a command that also opens the next batch
	askRepair                    // add to the pending repair
	noteOthers                   // record that other regions have sent more
	beginPass                    // begin to compare the sink with the shard
	settlePass                   // act on what a pass has found or written
	askRestatement               // record another region's outage
	beginRestatement             // begin to compare an upsert topic with that of another region
	skipRestatement              // count a pass as done, since its topic or region is gone
	retractHidden                // without a repair: retract what a lost owner may have shown
	askRescan                    // without a repair: look for siblings' rows that a lost owner has left
	endDrain                     // record that the sink can be handed to other shards
	lapse                        // stop waiting for the outcome of that
)

// action is a runner's next step.
type action struct {
	verb   verb
	pause  time.Duration // how long to wait at most, or before a batch is closed
	plan   *outbox.Batch // of openBatch
	causes outbox.Causes // of askRepair

	restatement *outbox.Restatement // of the verbs that name one
}

// situation is the input of decide: the shard's state, the runner's memory, the time, and what the runner has observed of the sink and
// of other regions. Its methods do no I/O, so tests and simulations can drive them.
type situation struct {
	*memory
	st    *shard.State
	g     *shard.OutletView // as the outlet sees it
	now   time.Time
	epoch election.Epoch // see rowEpoch

	ahead  int64         // the window end up to which the outlet may go ahead of the watermark
	behind time.Duration // how much longer a backlog keeps it from that

	open          bool          // the outlet is
	lostRows      bool          // the open outlet has seen its sink lose some
	minInterval   time.Duration // between the batches of the open outlet; 0 if it names none
	renewEvery    time.Duration // how long the sink's cursor may go without being written
	mustFence     bool          // see runner.mustFence
	awaitsSibling bool          // see runner.awaitsSibling
	awaitsIndex   bool          // see runner.awaitsIndex

	cursorOutdated bool // see runner.summarizeCursor
	othersSentMore bool // another region has told of rows that the outbox does not know
	mayRetract     bool // the dirty rows have room for retractHidden
	returned       bool // see runner.returned
	others         standing
	regions        regionHealth
	pass           phase
	ordered        bool // an operator waits for a repair that is not owed yet
}

// decide returns the next step. The first case that applies wins, and each relies on those before it. They establish, in order: the
// right to write, an open outlet with a known cursor, the end of the open batch, and only then new work.
func (s *situation) decide() action {
	o := &s.g.Outbox
	plan, pause := s.duePlan()
	repair := s.repairStep()
	switch {
	// The shard reads on without the outcome of a rescale.
	case o.MayLapse(s.g.Plan) && !s.st.Held(s.g.Generation):
		return action{verb: lapse}
	// Other shards may be writing the sink.
	case o.Role.Waits():
		return action{verb: wait, pause: checkEvery}
	// Nothing is due. This comes early, so that an idle outlet does not even connect to its sink.
	case plan == nil && repair.verb == wait && !s.hasChores():
		return action{verb: wait, pause: min(pause, repair.pause)}
	// The cursors mean nothing until the former owner has handed over its own.
	case o.From != "":
		return action{verb: inherit}
	// The job may still be rolled back, and must leave no trace in its sinks.
	case unstarted(s.st, s.g) && !s.ordered:
		return action{verb: wait, pause: checkEvery}
	// Rows are ranked by their epoch, so none may be written under one that a later owner could fail to outrank.
	case lacksEpoch(s.st, s.g) != nil:
		return action{verb: awaitQuorum}
	// A lost owner's records have arrived, so the rows that it may have written can be named now. This needs no sink.
	case s.returned:
		return action{verb: askRescan}
	// Sibling generations wait until this one's earlier writers are fenced, even if it has nothing to write.
	case o.Open == nil && s.mustFence:
		return action{verb: fenceOnly}
	// A new owner first catches up with the other regions, or its repair would repeat or undo their last rows.
	case o.PendingRepair.Unsure && s.others == ahead:
		return action{verb: wait, pause: handoverPause}
	// Another region's rows are recorded even while the sink is down, so that retention keeps what their repair needs.
	case repair.verb == noteOthers:
		return repair
	// All further steps need earlier writers fenced, and the sink's cursor read.
	case !s.open:
		return action{verb: claim}
	// Only a claim diagnoses the sink, and adopts a new epoch or job file. For those two, a committed batch is closed first.
	case o.PendingRepair.Unsure || s.lostRows || (s.stale(s.st, s.epoch, s.g) && !s.written(s.g)):
		return action{verb: release}
	}
	return s.decideOnOpenOutlet(plan, pause, repair)
}

// decideOnOpenOutlet continues decide once the sink's cursor is known.
func (s *situation) decideOnOpenOutlet(plan *outbox.Batch, pause time.Duration, repair action) action {
	switch o := &s.g.Outbox; {
	// Without a repair, rows that a deposed owner may have written are retracted unread. That covers only the windows below the cursors,
	// so a committed batch must advance them first.
	case s.othersSentMore && s.mayRetract && !s.stale(s.st, s.epoch, s.g) && !s.written(s.g):
		return action{verb: retractHidden}
	// Kafka expires idle cursors, and other sinks reveal lost commits only when the cursor is written. After a switch, siblings wait for it.
	case s.cursorExpiring() || s.cursorOutdated:
		return action{verb: renewCursor}
	// The sink has committed the open batch, perhaps under an earlier leader. It must not be written again.
	case s.written(s.g):
		if s.eager() {
			return action{verb: closeEagerly, pause: s.beat.Next().Sub(s.now)}
		}
		return action{verb: closeBatch, pause: s.doneIn()}
	// A sibling generation could still commit rows over this one's. A cancelled batch writes nothing, and need not wait.
	case !o.Void && s.awaitsSibling:
		return action{verb: wait, pause: handoverPause}
	// The next batch can't tell from the shard which rows the topic already has.
	case s.awaitsIndex && !o.Void:
		return action{verb: loadIndex}
	// A batch needs the last stage's rows, unless it is cancelled: then siblings are waiting for its end.
	case o.Open != nil && (o.Void || s.g.Fed()):
		return action{verb: sendBatch}
	// A repair changes which windows batches skip, so it steps between batches. It goes first, or a busy job would starve it.
	case o.Open == nil && repair.verb != wait:
		return repair
	// Only an open outlet has checked that the sink has what the outbox says.
	case drained(s.g):
		return action{verb: endDrain}
	// What is left to do waits for the shard, such as for a stage to be fed.
	case plan == nil:
		return action{verb: wait, pause: pause}
	// As with a Kafka producer's linger.ms, a short wait gives fewer and larger transactions.
	case s.lingerLeft(plan) > 0:
		return action{verb: wait, pause: s.lingerLeft(plan)}
	}
	return action{verb: openBatch, plan: plan}
}

// lacksEpoch returns why the region has no epoch to send rows under, or nil.
//
// A region that joins the shard's owners has none until it hears from them, and an outlet without an epoch writes nothing. An owner's
// epoch must be known to a quorum, so that every later owner will know it too. Otherwise the next owner might believe that nobody has
// sent rows since, and leave rows of this region in the sink that rank above its own.
func lacksEpoch(st *shard.State, g *shard.OutletView) error {
	switch {
	case st.Epoch() == 0:
		return errNoEpoch
	case !g.EveryRegion() && !st.EpochConfirmed():
		return errNoQuorum
	}
	return nil
}

// unstarted reports whether a new job is paused before its first record and its first batch, and nobody has asked for a repair. It may
// yet be taken back, so it leaves its sinks alone: even the total of an empty table would replace a row there.
func unstarted(st *shard.State, g *shard.OutletView) bool {
	if g.Outbox.Last > 0 || g.Outbox.PendingRepair.Causes&outbox.Requested != 0 {
		return false
	}
	whole := st.Generation(g.ID)
	if whole == nil || !st.Paused(whole) || st.Lineage(whole).Serving().Number > 1 || !st.Serves(whole) {
		return false
	}
	return lists.All(whole.Origins(), func(origin crdt.RegionID) bool {
		return lists.All(whole.SourceStates(origin), func(s shard.SourceState) bool { return s.Unread() })
	})
}

// hasChores reports whether the runner has work other than opening a batch or advancing a repair.
func (s *situation) hasChores() bool {
	_, begun := next(s.g)
	return begun || s.cursorExpiring() || s.unwatched() || s.lostRows || s.othersSentMore || s.mustFence || s.returned ||
		draining(s.g) || succeeds(s.g) || s.owesFirstCursor() || s.cursorOutdated
}

// owesFirstCursor reports whether an owner has inherited rows, and may have no cursor in the sink. Only that cursor tells the next owner
// that both write to one target. Without it, a takeover would replace all rows, as if they were in a target that it can't read.
func (s *situation) owesFirstCursor() bool {
	o := &s.g.Outbox
	inherited := !s.g.EveryRegion() && o.Serves() && o.Written == 0 && o.Partial > crdt.MinTime
	return inherited && s.stored.Epoch == 0 && o.Compares() && sinks.KindOf(o.Outlet).Transactional
}

// cursorExpiring says that the sink's cursor is to be written again.
func (s *situation) cursorExpiring() bool {
	return !s.committed.IsZero() && s.now.Sub(s.committed) >= s.renewEvery
}

// unwatched reports whether the sink could lose rows without this runner noticing.
func (s *situation) unwatched() bool {
	return (probed(s.g) || watched(s.g)) && !s.open && s.g.Outbox.Planned() > crdt.MinTime
}

// probed reports whether an outlet's cursor is written again and again, so that a loss shows while nothing is sent.
func probed(g *shard.OutletView) bool {
	kind := sinks.KindOf(g.Outbox.Outlet)
	return kind.Volatile || kind.FailsOver
}

// duePlan returns the next batch, or nil and how long none will be due unless the shard changes. While a repair has differences to
// write, a batch is due even without new rows, since only batches write.
func (s *situation) duePlan() (*outbox.Batch, time.Duration) {
	o := &s.g.Outbox
	pause := min(cmp.Or(s.behind, checkEvery), s.renewEvery)
	if left := s.committed.Add(s.renewEvery).Sub(s.now); left > 0 {
		pause = min(pause, left)
	}
	plan, begun := next(s.g)
	if plan != nil {
		plan = s.reorder(plan)
	}
	if s.g.Delivery.Ahead() && !begun && s.g.Fed() {
		plan = s.goAhead(plan)
	}
	switch paging := s.pass == writing && !begun && s.g.Fed(); {
	case paging && plan == nil:
		return &outbox.Batch{Generation: s.g.ID, N: o.Last + 1, To: o.Full, Release: s.g.NextRelease()}, pause
	case paging || plan == nil:
		return plan, pause
	}
	if left := s.planned.Add(s.pace(plan)).Sub(s.now); left > 0 {
		return nil, min(pause, left)
	}
	return plan, pause
}

// reorder adjusts a batch's range for two cases. After an outage, many partial windows have to be written again as complete, and new
// windows may overtake them. In a sink whose readers rely on time order, new windows instead wait for a repair; the result may then be
// nil.
func (s *situation) reorder(plan *outbox.Batch) *outbox.Batch {
	o := &s.g.Outbox
	if (owesOlderRows(o) && keepsOrder(s.g)) || refillsAppends(s.g) {
		plan.To = min(plan.To, begin(s.g, plan.Partial))
		if plan.To <= cursorFor(o, plan.Partial) && o.Pending == 0 {
			return nil
		}
		return plan
	}
	if newest := o.Share.Clip(outbox.LastEnd(s.g.Spec, s.g.Partial)); s.completing && newest > o.Partial && s.g.TakesPartial() && !s.g.Delivery.ByRow {
		plan.To = newest
		plan.Partial = true
	}
	return plan
}

// owesOlderRows reports whether a repair has yet to write rows that come before the next windows.
func owesOlderRows(o *outbox.State) bool {
	return o.PendingRepair.Lacks() && (o.PassDue() || o.Partial < o.PendingRepair.Skip)
}

// refillsAppends reports whether new windows wait until a topic of appends has its lost rows back, or an added one its earlier rows.
// A handoff holds up the job's input, so its rows never wait.
func refillsAppends(g *shard.OutletView) bool {
	o := &g.Outbox
	lost := o.PendingRepair.Causes.Has(outbox.LostCommits) && owesOlderRows(o) && sinks.KindOf(o.Outlet).Watched && g.Plan.Emit.AppendTopics() != nil
	return (lost || fillsInOrder(g)) && !draining(g)
}

// keepsOrder reports whether an outlet's readers rely on windows that come in time order.
func keepsOrder(g *shard.OutletView) bool {
	return slices.ContainsFunc(g.Plan.Emit.SinksOf(g.Outbox.Outlet), func(s sinks.Sink) bool { return sinks.TraitsOf(s).Ordered })
}

// repairStep returns the next step of a repair, or else of a restatement. Their rows are written by ordinary batches.
func (s *situation) repairStep() action {
	o := &s.g.Outbox
	switch outage := s.unrecordedOutage(); {
	case o.PendingRepair.Unsure || !s.g.Fed():
	case s.othersSentMore && o.Compares():
		return action{verb: noteOthers}
	case s.ordered:
		return action{verb: askRepair, causes: outbox.Requested}
	case s.pass == settling:
		return action{verb: settlePass}
	case o.MustAskToFill():
		return action{verb: askRepair, causes: outbox.Added}
	case outage != nil:
		return action{verb: askRestatement, restatement: outage}
	case s.pass != noPass:
	case !o.PassDue() && !o.Away:
		return s.restatementStep()
	case s.now.Before(s.nextPass):
		return action{verb: wait, pause: s.nextPass.Sub(s.now)}
	case o.PassDue():
		if s.mayCompare() {
			return action{verb: beginPass}
		}
	case s.others == level:
		return action{verb: askRepair, causes: outbox.Returned}
	default:
		return action{verb: wait, pause: othersEvery}
	}
	return action{verb: wait, pause: checkEvery}
}

// mayCompare reports whether a pass would be of use now: the cursors have passed all that they can of the pending repair's windows, and no origin's
// state is being replaced.
func (s *situation) mayCompare() bool {
	o := &s.g.Outbox
	if o.Last > 0 && o.Last == s.prematureAfter && !o.PendingRepair.Fresh { // only a batch makes such rows due, or finds them gone
		return false
	}
	if plan, _ := next(s.g); plan != nil && s.reorder(plan) != nil {
		skips := cursorFor(o, plan.Partial) < min(plan.To, o.PendingRepair.Skip)
		if skips || o.Partial < min(plan.To, o.PendingRepair.UpTo) {
			return false
		}
	}
	return !slices.ContainsFunc(s.g.Origins(), s.g.Discarded)
}

// hurries reports whether the next batch follows the last one at once, since that had no room for all, or a rescale waits.
func (s *situation) hurries() bool {
	return s.cut || s.cursor.Bounded || s.pass == writing || s.pass == settling || draining(s.g)
}

// doneIn returns how long a batch that the sink has waits before it is recorded as done. Other shards are still sending the same
// window, and their rows need the processors more. The next batch would not begin sooner anyway.
func (s *situation) doneIn() time.Duration {
	if s.hurries() || s.followsBeat() {
		return 0
	}
	return s.closed.Add(linger * 3 / 4).Sub(s.now)
}

// lingerLeft returns how much longer a batch waits to accumulate rows. Closed windows and changed rows have separate timers, so a
// stream of changes does not delay a window.
func (s *situation) lingerLeft(plan *outbox.Batch) time.Duration {
	switch {
	case s.throttleLeft() > 0:
		return s.throttleLeft()
	case s.hurries() || skipsOnly(s.g, plan):
		return 0
	case s.minInterval > 0 && !s.crowded():
		return s.planned.Add(s.minInterval).Sub(s.now)
	case s.followsBeat() || (s.g.Delivery.Prompt && !closes(s.g, plan)):
		if s.hold.Hurries(s.g.Outbox.Pending) {
			return 0
		}
		return s.beat.Next().Sub(s.now)
	case closes(s.g, plan):
		return s.closed.Add(linger).Sub(s.now)
	}
	return s.planned.Add(linger).Sub(s.now)
}

// followsBeat reports whether the node's pacer spaces all the outlet's batches, since they don't go by the ends of windows.
func (s *situation) followsBeat() bool {
	return s.g.Delivery.Prompt && (s.g.Delivery.Ahead() || s.g.Spec.Window.Kind == keyspace.Global)
}

// skipsOnly reports whether all of a plan's windows are left to a repair.
func skipsOnly(g *shard.OutletView, plan *outbox.Batch) bool {
	return plan.To > cursorFor(&g.Outbox, plan.Partial) && plan.To <= g.Outbox.PendingRepair.Skipped()
}
