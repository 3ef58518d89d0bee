package emission

import (
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/region/shard"
)

// hold is a demand that nothing more is sent under the current epoch.
type hold struct {
	ctx   context.Context
	still chan error    // buffered: the answer
	over  chan struct{} // closed when sending may continue
}

// Hold stops sending as the shard's owner until release is called; the region calls it before it hands the shard over. If
// the region has yet to learn what its own predecessor sent, it learns that first, since the next owner will ask. When Hold
// returns nil, nothing is in flight any more, not even from a node that led the shard before. After an error that is
// uncertain. Call release in both cases. If Run is not running, nothing is sent and Hold does not wait.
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

// keep carries out a hold until it is released.
func (e *Emission) keep(ctx context.Context, st *shard.State, running map[name]*runner, h *hold) {
	var ending sync.WaitGroup
	var mu sync.Mutex
	var first error
	for n, r := range running {
		if g := st.Generation(n.id); g != nil && g.Job.Emit.EveryRegion {
			continue
		}
		delete(running, n)
		ending.Go(func() {
			err := r.still(h.ctx)
			mu.Lock()
			defer mu.Unlock()
			if first == nil && err != nil {
				first = fmt.Errorf("sink %s of job %s: %w", r.sink, r.job, err)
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

// still stops the runner, and makes sure that nothing is in flight to its sink.
func (r *runner) still(ctx context.Context) error {
	replica := r.e.c.Replica
	for changed := replica.Changed(); r.inherits(replica.State()) && rest(ctx, changed); changed = replica.Changed() {
	}
	r.stop()
	g := r.in(replica.State())
	if g == nil {
		return nil
	}
	// Opening the outlet ends any leftover transaction, and fences all other writers.
	o, err := r.e.c.Sinks.Open(ctx, r.e.spec(g, r.sink, 0))
	if err == nil {
		o.Close()
	}
	return err
}

// inherits says that the region has yet to learn what the owner before has sent by the outlet.
func (n name) inherits(st *shard.State) bool {
	g := n.in(st)
	return g != nil && st.Emits(g) && g.Outbox.From != ""
}
