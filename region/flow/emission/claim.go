package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// claim makes this leader the outlet's only writer, and recovers from the sink's cursor. Leadership is confirmed after the fencing: a
// deposed leader can fence its successor too, but then fails that check, and writes nothing.
func (r *runner) claim(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	if r.foundNewer && r.e.c.AwaitCatalog != nil {
		_ = r.e.c.AwaitCatalog(ctx) // a silent region must not keep the epoch from being raised
		r.foundNewer = false
		return errRenewed // the generation may have been replaced
	}
	left, err := r.fencePredecessors(ctx, st, g)
	if err == nil {
		err = r.fence(ctx, g, r.epoch(st, g))
	}
	if err != nil {
		if newer := new(emit.EpochError); errors.As(err, &newer) {
			return r.raise(ctx, st, g, election.Epoch(newer.Epoch), election.Epoch(newer.Epoch).Owner())
		}
		if errors.Is(err, emit.ErrTaken) && g.Plan.FallsBackToOwner(r.sink) {
			return r.leaveToOwner(ctx, st, g)
		}
		return err
	}
	handoff := g.Outbox.Handoff
	emits := func(ctx context.Context) error {
		if err := r.e.c.Replica.Linearizable(ctx); err != nil {
			return err
		}
		st = r.e.c.Replica.State()
		g = r.in(st)
		if g == nil || !st.Emits(g) {
			return errors.New("this region no longer writes the job's rows to its sinks. That is expected after a failover to another region or after the job is deleted, and needs no action")
		}
		if g.Outbox.Handoff != handoff {
			return errRenewed
		}
		return nil
	}
	return r.outlet.Resume(ctx, emits, func(found []string) error { return r.resume(ctx, st, g, found, left) })
}

// resume continues from the cursors that were found in the sink.
func (r *runner) resume(ctx context.Context, st *shard.State, g *shard.OutletView, found []string, left legacy) error {
	if r.isSucceeded(st, g, found) {
		return errSucceeded
	}
	if g.Outbox.Open != nil && (r.volatile || slices.Contains(found, "")) {
		r.exposed = g.Outbox.Last
	}
	c, begin, err := resumePoint(st, g, found)
	if errors.Is(err, ErrNewerEpoch) {
		r.outlet.Close()
		return r.raise(ctx, st, g, election.Epoch(c.Epoch), c.Member)
	}
	if err != nil {
		return err
	}
	if err := r.awaitForgottenSwitch(ctx, st, g, found); err != nil {
		return err
	}
	last := lastEpoch(found)
	r.foundEpoch.Store(max(r.foundEpoch.Load(), last))
	if last < uint64(r.epoch(st, g)) {
		r.retracted = newRetractions(maxRetracted)
	}
	if !succeeds(g) {
		return r.resumeRepairing(ctx, st, g, evidence{found: found}, c, begin)
	}
	left.passTo(&c)
	if err := r.resumeRepairing(ctx, st, g, evidence{found: found, legacy: left}, c, true); err != nil {
		return err
	}
	return r.endSuccession(ctx, st, g, left)
}

// continueFrom takes a cursor that the sink has.
func (r *runner) continueFrom(c cursor) {
	r.cursor = c
	if r.committed.IsZero() { // nobody says how old it is
		r.committed = r.e.now().Add(min(time.Hour-r.e.renew, 0))
	}
}

// raise makes the region own the shard above the epoch that a member left in the sink: one of its own that it has forgotten,
// or one that nobody can own any more. If the region left it there as another member of the owned log, its state is an old copy,
// and it must hear from the other regions first.
func (r *runner) raise(ctx context.Context, st *shard.State, g *shard.OutletView, found election.Epoch, by election.MemberID) error {
	r.foundNewer = true
	found -= min(found, st.EpochLift(g.Generation))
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

// belowOwners is an epoch below that of any owner.
const belowOwners election.Epoch = 1

// leaveToOwner records that another region writes to the sink's target. That region must learn it too, or as the owner it would not
// hand over when its writes fail. So it is fenced first, under an epoch that can't disturb an owner which knows already.
func (r *runner) leaveToOwner(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	spec := r.e.spec(g, r.sink, belowOwners)
	spec.SharedTarget = true
	if o, err := r.e.c.Sinks.Open(ctx, spec); err == nil {
		o.Close()
	} else if !errors.As(err, new(*emit.EpochError)) {
		return fmt.Errorf("fence the other region that writes to the sink's target: %w", err)
	}
	r.logger.Info("another region writes to the sink's target too, so only the shard's owner writes there from now on", "job", g.Name)
	return r.proposeRepair(ctx, st, &outbox.Repair{Step: outbox.RepairShared})
}

// errRenewed ends a step that has raised the epoch.
var errRenewed = errors.New("writing the shard's rows to the sink restarts under a new epoch (leader term); this is not a failure, and no action is needed")

// renew makes the region own the shard by a higher epoch, so that the rows which it sends again are new versions.
func (r *runner) renew(ctx context.Context, st *shard.State) error {
	if err := r.e.owner.Raise(ctx, st.Epoch()); err != nil {
		return fmt.Errorf("%w: it can't begin a new epoch: %w", errNoQuorum, err)
	}
	return nil
}
