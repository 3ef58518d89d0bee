package replica

import (
	"context"

	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/shard"
)

// awaitGate holds back an Advance of this region's workers, while its job has too many rows to emit, or records that wait for a cut.
func (r *Replica) awaitGate(ctx context.Context, c shard.Command) error {
	a, ok := c.(*shard.Advance)
	if !ok || a.Origin != r.o.Shard.Self || len(a.Deltas) == 0 {
		return nil
	}
	marks := func(outlet string) int {
		if g := r.State().Generation(a.Generation); g != nil {
			return g.PendingOf(outlet)
		}
		return 0
	}
	in := backpressure.Input{Generation: a.Generation, Shard: r.id}
	if g := r.State().Generation(a.Generation); g != nil && g.Plan.Consistent {
		outruns := func() bool {
			st := r.State()
			g := st.Generation(a.Generation)
			return g != nil && st.Outruns(r.Config(), g)
		}
		if err := r.o.Gate.AwaitStep(ctx, in, outruns, r.Changed); err != nil {
			return err
		}
	}
	return r.o.Gate.Await(ctx, in, marks, r.Changed)
}
