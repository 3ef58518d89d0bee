package emission

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// hold is a demand that nothing more is sent under the present epoch.
type hold struct {
	ctx   context.Context
	still chan error    // buffered: the answer
	over  chan struct{} // closed when sending may go on
}

// Hold stops sending as the shard's owner until release is called; the region calls it before it hands the shard over. If the region
// has yet to learn what its own predecessor sent, it learns that first, since the next owner will ask. When Hold returns nil, nothing
// is on its way any more, not even from a node that led the shard before. After an error that is uncertain. Call release in both cases.
// Where Run is not running, nothing is sent, and nothing waited for.
func (e *Emission) Hold(ctx context.Context) (release func(), err error) {
	if !e.running.Load() {
		return func() {}, nil
	}
	h := &hold{ctx: ctx, still: make(chan error, 1), over: make(chan struct{})}
	release = sync.OnceFunc(func() { close(h.over) })
	select {
	case e.holds <- h:
	case <-ctx.Done():
		return release, fmt.Errorf("stop sending: %w", ctx.Err())
	}
	select {
	case err = <-h.still:
	case <-ctx.Done():
		err = fmt.Errorf("stop sending: %w", ctx.Err())
	}
	return release, err
}

// keep carries a hold out, until it is over.
func (e *Emission) keep(ctx context.Context, st *shard.State, running map[crdt.GenerationID]*runner, h *hold) {
	for changed := e.c.Replica.Changed(); waits(e.c.Replica.State()) && rest(h.ctx, changed); changed = e.c.Replica.Changed() {
	}
	var ending sync.WaitGroup
	var mu sync.Mutex
	var first error
	for id, r := range running {
		g := st.Generation(id)
		if g == nil || len(g.Job.Emit.Sinks) == 0 || g.Job.Emit.EveryRegion {
			continue
		}
		delete(running, id)
		ending.Go(func() {
			r.stop()
			// Whoever opens the outlet ends what is left of a transaction, and takes the right to write from everyone else.
			o, err := e.c.Sinks.Open(h.ctx, e.spec(g, 0))
			if err == nil {
				o.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			if first == nil {
				first = err
			}
		})
	}
	ending.Wait()
	h.still <- first
	select {
	case <-h.over:
	case <-ctx.Done():
	}
}

// waits says that the region has yet to learn what the owner before has sent.
func waits(st *shard.State) bool {
	return slices.ContainsFunc(st.Generations(), func(g *shard.Generation) bool { return st.Emits(g) && g.Outbox.From != "" })
}
