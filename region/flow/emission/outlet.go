package emission

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// outletID identifies an outlet of a shard.
type outletID struct {
	id   crdt.GenerationID
	sink string // see job.OutletOf
}

// in returns the generation as the outlet sees it, nil if either is gone.
func (n outletID) in(st *shard.State) *shard.OutletView { return st.Generation(n.id).For(n.sink) }

// command directs a command at the outlet's outbox.
func (n outletID) command(c outbox.Command) shard.Command { return outbox.To(n.sink, c) }

// spec describes an outlet of a generation under an epoch, or under 0 one that writes nothing.
func (e *Emission) spec(g *shard.OutletView, outlet string, epoch election.Epoch) emit.Spec {
	c := e.c.Replica.Config()
	return emit.Spec{Region: string(c.Self), Stage: g.Spec.Public(), Generation: g.ID, Shard: uint32(g.Shards.Index(c.Shard)), Shards: g.Shards.Count,
		Epoch: uint64(epoch), Sinks: g.Plan.Emit.SinksOf(outlet), SharedTarget: g.Outbox.SharedTarget, Secret: g.Secret}
}

// fence opens the outlet, which fences all other writers.
func (r *runner) fence(ctx context.Context, g *shard.OutletView, epoch election.Epoch) error {
	spec := r.e.spec(g, r.sink, epoch)
	spec.Steps = &r.steps
	spec.Rejected = r.rejected.add
	if g.SendsBeside() {
		spec.Homes = r.e.homes
		spec.Series = func() []byte { return series(r.e.c.Replica.State(), r.e.c.AllJobs(), r.id) }
	}
	err := r.open(ctx, spec)
	if err == nil {
		r.spec = spec
	}
	if fences(err) {
		r.fencedUnder.Store(spec.Epoch)
	}
	return err
}

func (r *runner) open(ctx context.Context, spec emit.Spec) error {
	return r.outlet.Fence(func() (transaction.Sink[rows.Row, string], error) { return r.e.c.Sinks.Open(ctx, spec) })
}

// stale reports whether the epoch, the job's file or the region's member number has changed since the outlet was opened. A restored
// region gets its new number while outlets are open, and the cursors of later stages go back then. Only a new claim asks for their repair.
func (m *memory) stale(st *shard.State, epoch election.Epoch, g *shard.OutletView) bool {
	rejoined := m.cursor.Member != st.Ownership().Incarnation
	return m.spec.Epoch != uint64(epoch) || m.cursor.Epoch != m.spec.Epoch || m.spec.Stage == nil || m.spec.Stage.Plan != g.Spec.Plan || rejoined
}

// closes reports whether a plan has windows that were not sent before, and not only rows that have changed.
func closes(g *shard.OutletView, plan *outbox.Batch) bool { return plan.To > begin(g, plan.Partial) }

// mask gives rows the keys that sinks may see.
func (w *writer) mask(rows []rows.Row) {
	if !w.g.Spec.Opaque {
		return
	}
	if w.ids == nil {
		w.ids = rowid.NewMask(w.g.Spec, w.g.Secret)
	}
	w.ids.Apply(rows)
}
