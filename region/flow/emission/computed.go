package emission

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// sendComputed writes a batch of a select that is not materialized. Its changes can only be found by computing the rows of two states,
// so the sink must always reflect a state that the next batch can reproduce. Every attempt, by any leader, therefore reads the state
// at the batch's plan.
//
// The cursor gets the plan's index only if that state was available. Any other index tells the replicas that their snapshot of the
// plan is not what the sink has.
func (w *writer) sendComputed(snap *shard.Snapshot) (err error) {
	planned, err := snap.AtPlan(w.g)
	if err != nil {
		return fmt.Errorf("read the shard snapshot of the pending sink batch: %w", err)
	}
	defer func() { err = errors.Join(err, planned.Close()) }()
	if o := &w.g.Outbox; w.exposed && !o.OnlyGrownSincePlan() {
		w.index = snap.Index
	} else {
		w.index = planned.Index
	}
	w.g = asOf(w.g, planned.Stage)
	return w.sendAfter(planned.Snapshot, false)
}

// asOf returns an outlet with its stage's rows as they were. They are complete only where they were planned so.
func asOf(g *shard.OutletView, past *shard.StageView) *shard.OutletView {
	stage, o := *past, &g.Outbox
	stage.Horizon, stage.Delivery = g.Horizon, g.Delivery
	stage.Working = g.Working
	stage.Watermark = o.Full
	if g.Delivery.ByRow {
		stage.Watermark, _ = o.PlannedRelease().Times()
	} else if o.Open != nil && !o.Open.Partial {
		stage.Watermark = max(o.Full, o.Open.To)
	}
	return &shard.OutletView{StageView: &stage, Outbox: *o}
}

// corrections calls each with what has changed below the cursors of a select that is not stored; see shard.Snapshot.Corrections.
func corrections(snap *shard.Snapshot, g *shard.OutletView, each func(*rows.Row) error) (err error) {
	then := snap.Generation(g.ID).For(g.Outbox.Outlet) // with the marks of that view
	sent, err := snap.Sent(then)
	if err != nil {
		return fmt.Errorf("read the shard snapshot of the last sink batch: %w", err)
	}
	defer func() { err = errors.Join(err, sent.Close()) }()
	return snap.ChangeMarks(then, g.Outbox.Partial, func(marks []rows.ChangeMark) error { return snap.Corrections(sent, g.StageView, marks, each) })
}

// correctComputed sends them. The batch has just sent the windows after a time whole, so there only retractions are left to do.
func (w *writer) correctComputed(snap *shard.Snapshot, scanned int64) error {
	return corrections(snap, w.g, func(row *rows.Row) error {
		if end := min(row.End, outbox.GlobalEnd); !row.Hidden && end > scanned && end <= w.g.Outbox.Open.To {
			return nil
		}
		return w.putStaged(*row)
	})
}

// withExpected calls do with a view of the rows that the sink is to have. For rows that are not stored that is a batch's. A row of any
// other moment could come and go between two batches, and nobody would retract it. For a consistent job it is a cut's.
// do is not called while the view of a computed select is lost. A virtual stage without its view is sent like a stored one.
func (r *runner) withExpected(do func(snap *shard.Snapshot, g *shard.OutletView) error) error {
	return r.withSnapshot(func(snap *shard.Snapshot, g *shard.OutletView) error {
		if g.Spec.Computed != nil || g.Spec.Virtual != nil {
			if found, err := withBatchView(snap, g, do); found || err != nil || g.Spec.Computed != nil {
				return err
			}
		}
		_, err := withLastCut(snap, g.Generation, func(snap *shard.Snapshot) error { return r.withStored(snap, do) })
		return err
	})
}

// withBatchView calls do with the view of an outlet's newest batch, unless that is lost.
func withBatchView(snap *shard.Snapshot, g *shard.OutletView, do func(*shard.Snapshot, *shard.OutletView) error) (found bool, err error) {
	find := snap.Sent
	if g.Outbox.Open != nil && !g.Outbox.Void {
		find = snap.AtPlan
	}
	batch, err := find(g)
	if err != nil {
		return false, err
	}
	// Only a computed select can find its earlier rows in the present state.
	found = batch.Exact && (g.Spec.Computed != nil || batch.Index < snap.Index)
	if found {
		err = do(batch.Snapshot, asOf(g, batch.Stage))
	}
	return found, errors.Join(err, batch.Close())
}

// withStored is withExpected for a stage whose rows are stored.
func (r *runner) withStored(snap *shard.Snapshot, do func(snap *shard.Snapshot, g *shard.OutletView) error) error {
	switch g := r.in(snap.State); {
	case g == nil:
		return nil
	case g.Delivery.ByRow:
		return do(snap, asOf(g, g.StageView))
	default:
		return do(snap, g)
	}
}
