package emission

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// withBatchView is withSnapshot for writing the open batch. That of a consistent job is written as of a cut at which it was open, so a
// transaction takes the shard's keys from one cut to another. Without such a view, it waits for a change and does nothing.
func (r *runner) withBatchView(ctx context.Context, write func(*shard.Snapshot, *shard.OutletView) error) error {
	changed, waits := r.e.c.Replica.Changed(), false
	err := r.withSnapshot(func(now *shard.Snapshot, g *shard.OutletView) (err error) {
		if !g.Plan.Consistent || g.Outbox.Open == nil || g.Outbox.Void || g.ShownCut() != 0 {
			return write(now, g)
		}
		waits = true
		atCut := now.AtCut(g.Generation)
		if atCut == nil {
			return nil
		}
		defer func() { err = errors.Join(err, atCut.Close()) }()
		then := r.in(atCut.State)
		if then == nil || then.Outbox.Open == nil || then.Outbox.Last != g.Outbox.Last || r.stale(atCut.State, r.epoch(atCut.State, then), then) {
			return nil
		}
		waits = false
		return write(atCut, then)
	})
	if waits && err == nil {
		waiting, cancel := context.WithTimeout(ctx, checkEvery)
		defer cancel()
		_ = clock.Await(waiting, changed) // the next step looks again either way
	}
	return err
}

// planAtCut is plan for a consistent job. It waits a while for a cut, and does nothing if none comes or a step overtakes the plan.
func (r *runner) planAtCut(ctx context.Context, plan *outbox.Batch) error {
	if !r.awaitCut(ctx, standsAtCut) {
		return nil
	}
	res, err := r.e.c.Replica.Propose(withBurst(ctx), r.command(plan))
	if err == nil && res.Code == shard.Refused {
		return nil
	}
	if err = accepted(res, err); err != nil {
		return fmt.Errorf("plan %d: %w", plan.N, err)
	}
	return nil
}

// awaitCut waits a while until a consistent generation is as wanted or gone, and reports whether it is.
func (r *runner) awaitCut(ctx context.Context, wanted func(*shard.State, *shard.Generation) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	for {
		changed := r.e.c.Replica.Changed()
		st := r.e.c.Replica.State()
		if g := st.Generation(r.id); g == nil || wanted(st, g) {
			return true
		}
		if clock.Await(ctx, changed) != nil {
			return false
		}
	}
}

func standsAtCut(_ *shard.State, g *shard.Generation) bool { return !g.BetweenCuts() }

// withLastCut calls do with a view in which a generation has no rows that were never true: snap, or else the last one before the
// present step. It reports whether the replica has such a view.
func withLastCut(snap *shard.Snapshot, g *shard.Generation, do func(*shard.Snapshot) error) (found bool, err error) {
	if !g.BetweenCuts() {
		return true, do(snap)
	}
	atCut := snap.AtCut(g)
	if atCut == nil {
		return false, nil
	}
	return true, errors.Join(do(atCut), atCut.Close())
}

// precedes reports whether the view of a consistent job's last cut is from before the sink diff, and so may lack the pending repair.
func (s *sinkDiff) precedes(snap *shard.Snapshot) bool {
	return s.g.Plan.Consistent && s.g.Spec.Computed == nil && snap.Index < s.index
}

// rowsOfConsistent calls each with the rows of a consistent sibling at its last cut. Without a view of that, the present rows stand in: a
// needless retraction does less harm than a missing one.
func (s *sinkDiff) rowsOfConsistent(sibling crdt.GenerationID, span rows.Span, each func(*rows.Row) error) error {
	return s.r.withSnapshot(func(now *shard.Snapshot, _ *shard.OutletView) error {
		g := now.Generation(sibling)
		if g == nil {
			return nil
		}
		s.siblings = append(s.siblings, g)
		scan := func(snap *shard.Snapshot) error {
			if then := snap.Generation(sibling).For(s.r.sink); then != nil {
				return snap.Rows(then.StageView, span, each)
			}
			return nil
		}
		if found, err := withLastCut(now, g, scan); found {
			return err
		}
		return scan(now)
	})
}

// awaitSiblings waits a while until the generation has passed the cuts at which its siblings' rows were taken. A replaced generation goes
// on taking steps, so a page would else retract rows that are only about to come.
func (s *sinkDiff) awaitSiblings(ctx context.Context) {
	if !s.g.Plan.Consistent || s.dry || s.tally[repair.Extra] == 0 {
		return
	}
	s.r.awaitCut(ctx, func(st *shard.State, g *shard.Generation) bool {
		return lists.All(s.siblings, func(sibling *shard.Generation) bool { return st.HasPassed(s.r.e.c.Replica.Config(), g, sibling) })
	})
}
