package emission

import (
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/region/shard"
)

// pauseRequest is a demand that nothing more is sent under the current epoch.
type pauseRequest struct {
	ctx      context.Context
	stopped  chan error    // buffered: the answer
	released chan struct{} // closed when sending may continue
}

// Hold stops sending as the shard's owner until release is called; the region calls it before it hands the shard over. If
// the region has yet to learn what its own predecessor sent, it learns that first, since the next owner will ask. When Hold
// returns nil, nothing is in flight any more, not even from a node that led the shard before. After an error that is
// uncertain. Call release in both cases. If Run is not running, nothing is sent and Hold does not wait.
func (e *Emission) Hold(ctx context.Context) (release func(), err error) {
	if !e.running.Load() {
		return func() {}, nil
	}
	h := &pauseRequest{ctx: ctx, stopped: make(chan error, 1), released: make(chan struct{})}
	release = sync.OnceFunc(func() { close(h.released) })
	select {
	case e.pauses <- h:
	case <-ctx.Done():
		return release, fmt.Errorf("stop sending: %w", ctx.Err())
	}
	select {
	case err = <-h.stopped:
	case <-ctx.Done():
		err = fmt.Errorf("stop sending: %w", ctx.Err())
	}
	return release, err
}

// servePause carries out a hold until it is released.
func (e *Emission) servePause(ctx context.Context, st *shard.State, running map[outletID]*runner, h *pauseRequest) {
	var ending sync.WaitGroup
	var mu sync.Mutex
	var first error
	for n, r := range running {
		if g := st.Generation(n.id); g != nil && g.Job.Emit.EveryRegion {
			continue
		}
		delete(running, n)
		ending.Go(func() {
			err := r.quiesce(h.ctx)
			mu.Lock()
			defer mu.Unlock()
			if first == nil && err != nil {
				first = fmt.Errorf("sink %s of job %s: %w", r.sink, r.job, err)
			}
		})
	}
	ending.Wait()
	h.stopped <- first
	select {
	case <-h.released:
	case <-ctx.Done():
	}
}

// quiesce stops the runner, and makes sure that nothing is in flight to its sink.
func (r *runner) quiesce(ctx context.Context) error {
	replica := r.e.c.Replica
	for changed := replica.Changed(); r.inherits(replica.State()) && awaitChange(ctx, changed); changed = replica.Changed() {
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
func (n outletID) inherits(st *shard.State) bool {
	g := n.in(st)
	return g != nil && st.Emits(g) && g.Outbox.From != ""
}
