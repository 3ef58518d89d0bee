package feeding

import (
	"context"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
)

// jobChanges wakes a generation's feeders when the shard has changed that generation. So a busy job costs the others' feeders nothing.
// It is safe for concurrent use.
type jobChanges struct {
	replica Replica
	begun   chan struct{} // has a value when a watch has begun

	mu      sync.Mutex
	watched map[crdt.GenerationID]jobWatch
}

type jobWatch struct {
	seen    *shard.Generation
	serves  bool
	changed chan struct{}
}

func newJobChanges(r Replica) *jobChanges {
	return &jobChanges{replica: r, begun: make(chan struct{}, 1), watched: map[crdt.GenerationID]jobWatch{}}
}

// watch returns the shard's state, and a channel that is closed once the generation differs from that state's.
func (c *jobChanges) watch(id crdt.GenerationID) (*shard.State, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := c.replica.State()
	c.wake(st, id)
	w, ok := c.watched[id]
	if g := st.Generation(id); !ok && g != nil {
		w = jobWatch{g, st.Serves(g), make(chan struct{})}
		c.watched[id] = w
		clock.Wake(c.begun)
	}
	return st, w.changed
}

// wake ends the watch of a generation if that has changed.
func (c *jobChanges) wake(st *shard.State, id crdt.GenerationID) {
	if w, ok := c.watched[id]; ok && (st.Generation(id) != w.seen || st.Serves(w.seen) != w.serves) {
		close(w.changed)
		delete(c.watched, id)
	}
}

// run follows the shard until ctx ends.
func (c *jobChanges) run(ctx context.Context) {
	for {
		changed := c.replica.Changed()
		c.mu.Lock()
		st := c.replica.State()
		for id := range c.watched {
			c.wake(st, id)
		}
		if len(c.watched) == 0 {
			changed = c.begun
		}
		c.mu.Unlock()
		if clock.Await(ctx, changed) != nil {
			return
		}
	}
}
