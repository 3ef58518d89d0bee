package emission

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// step carries out an action.
func (r *runner) step(ctx context.Context, st *shard.State, g *shard.OutletView, a action) error {
	switch a.verb {
	case inherit:
		return r.inherit(ctx, st, g)
	case awaitQuorum:
		return r.awaitQuorum(ctx, g)
	case fenceOnly:
		return r.fenceOnly(ctx, st, g)
	case claim:
		return r.claim(ctx, st, g)
	case release:
		r.outlet.Close()
	case renewCursor:
		return r.probe(ctx, st, g)
	case loadIndex:
		return r.loadIndex(ctx, g)
	case openBatch:
		return r.openBatch(ctx, g, a.plan)
	case sendBatch:
		r.holdInput(g)
		err := r.batch(ctx)
		r.hold.End(err)
		return err
	case closeBatch:
		clock.Sleep(ctx, a.pause)
		return r.recordDone(ctx)
	case closeEagerly:
		clock.Sleep(ctx, a.pause)
		return r.closeEagerly(ctx, g)
	case askRepair:
		return r.askRepair(ctx, st, a.causes)
	case noteOthers:
		return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairAway, Shown: r.peers().Shown(g.Generation)})
	case beginPass:
		return r.beginPass(ctx, st, g)
	case settlePass:
		return r.settlePass(ctx, st, g)
	case askRestatement:
		return r.askRestatement(ctx, st, a.restatement)
	case beginRestatement:
		r.beginRestatement(ctx, st, g, a.restatement)
	case skipRestatement:
		return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairRestated, Asked: a.restatement.Asked})
	case retractHidden:
		return r.retractHidden(ctx, st, r.peers().Shown(g.Generation))
	case endDrain:
		return r.endDrain(ctx, st, g)
	case lapse:
		return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairLapsed})
	case askRescan:
		return r.askRescan(ctx, st, g)
	}
	return nil
}

// openBatch proposes a plan, and remembers what paces the next one.
func (r *runner) openBatch(ctx context.Context, g *shard.OutletView, plan *outbox.Batch) error {
	if !skipsOnly(g, plan) {
		r.planned = r.e.now()
	}
	if closes(g, plan) {
		r.closed = r.planned
	}
	overtakes := r.completing && plan.Partial
	to := plan.To
	err := r.plan(ctx, g, plan)
	if overtakes && err == nil {
		r.overtaking = plan.N
	}
	r.cut = plan.To < to || overtakes
	r.completing = plan.To < min(to, g.Outbox.Partial)
	return err
}

// written reports whether the sink has the open batch.
func (m *memory) written(g *shard.OutletView) bool {
	return g.Outbox.Open != nil && m.cursor.N == g.Outbox.Last
}

// awaitQuorum waits until the region has an epoch to send under, or no longer sends.
func (r *runner) awaitQuorum(ctx context.Context, g *shard.OutletView) error {
	for {
		changed := r.e.c.Replica.Changed()
		st := r.e.c.Replica.State()
		why := lacksEpoch(st, g)
		if why == nil || !st.Emits(g) {
			return nil
		}
		r.setWaitReason(why)
		if !awaitChange(ctx, changed) {
			return ctx.Err()
		}
	}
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
	defer r.work.Set(r.work.Set(meter.Blocked))
	c = withExtent(c, r.outlet.Sink())
	if err := r.outlet.Commit(ctx, c.String()); err != nil {
		r.retracted = nil // the sink may have the batch or not
		return err
	}
	r.cursor, r.stored, r.committed = c, c, r.e.now()
	r.extentLags = false
	r.exchange.appending.Store(nil)
	r.chargeTransaction()
	return nil
}

// propose proposes a command. A duplicate counts as applied.
func (r *runner) propose(ctx context.Context, c outbox.Command) error {
	if _, inherits := c.(*outbox.Inherit); inherits { // rows may then be due that have not changed
		r.last = lastBatch{}
	}
	return accepted(r.e.c.Replica.Propose(ctx, r.command(c)))
}

// accepted returns why a proposal has failed or was refused.
func accepted(res shard.Result, err error) error {
	if err != nil {
		return err
	}
	if !res.Code.Accepted() {
		return fmt.Errorf("%s: %s", res.Code, res.Reason)
	}
	return nil
}
