package emission

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/region/shard"
)

// Hold stops sending as the shard's owner until release is called; the region calls it before it hands the shard over. If
// the region has yet to learn what its own predecessor sent, it learns that first, since the next owner will ask. When Hold
// returns nil, nothing is in flight any more, not even from a node that led the shard before. After an error that is
// uncertain. Call release in both cases. If Run is not running, nothing is sent and Hold does not wait.
func (e *Emission) Hold(ctx context.Context) (release func(), err error) {
	return e.runners.Hold(ctx)
}

// needsNoOwner reports whether every region sends the runner's rows.
func (r *runner) needsNoOwner() bool {
	g := r.in(r.e.c.Replica.State())
	return g != nil && g.EveryRegion()
}

// quiesce stops a runner, and makes sure that nothing is in flight to its sink.
func quiesce(ctx context.Context, r *runner, stop func()) error {
	replica := r.e.c.Replica
	for changed := replica.Changed(); r.inherits(replica.State()) && awaitChange(ctx, changed); changed = replica.Changed() {
	}
	stop()
	g := r.in(replica.State())
	if g == nil {
		return nil
	}
	// Opening the outlet ends any leftover transaction, and fences all other writers.
	o, err := r.e.c.Sinks.Open(ctx, r.e.spec(g, r.sink, 0))
	if err != nil {
		return fmt.Errorf("open sink %s of job %s: %w", r.sink, r.job, err)
	}
	o.Close()
	return nil
}

// inherits says that the region has yet to learn what the owner before has sent by the outlet.
func (n outletID) inherits(st *shard.State) bool {
	g := n.in(st)
	return g != nil && st.Emits(g) && g.Outbox.From != ""
}
