package replica

import (
	"context"
	"errors"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group"
)

// confirmEvery is how long a new leader waits before it tries again to learn what its predecessors acknowledged.
const confirmEvery = 20 * time.Millisecond

// Lead runs task whenever this replica leads, once its state holds everything that earlier leaders acknowledged. The task's
// ctx ends when this node learns that it no longer leads (the group checks each proposal anyway), and on Close, which waits
// for the task. A task that returns early is not restarted in the same leadership, and it never runs twice at once.
func (r *Replica) Lead(task func(ctx context.Context)) {
	r.tasks.Go(func() {
		var last *leadership
		for {
			now, ok := r.nextLeadership(last)
			if !ok {
				return
			}
			last = now
			if r.confirm(now.ctx) {
				task(now.ctx)
			}
			<-now.ctx.Done()
		}
	})
}

// nextLeadership waits for a leadership other than last. ok is false if the replica is closing.
func (r *Replica) nextLeadership(last *leadership) (*leadership, bool) {
	for {
		r.mu.Lock()
		now, changed := r.mu.leadership, r.mu.changed.Next()
		r.mu.Unlock()
		if now != nil && now != last {
			return now, true
		}
		select {
		case <-changed:
		case <-r.quit:
			return nil, false
		}
	}
}

// confirm returns true when the state is up to date, false when the leadership is over.
func (r *Replica) confirm(ctx context.Context) bool {
	for {
		err := r.Linearizable(ctx)
		switch {
		case err == nil:
			return ctx.Err() == nil
		case errors.Is(err, group.ErrStopped), errors.Is(err, ErrDamaged):
			return false
		}
		if !clock.Sleep(ctx, confirmEvery) {
			return false
		}
	}
}

// lead receives leadership changes from the group. It must not block.
func (r *Replica) lead(l group.Leadership) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.leadership != nil {
		r.mu.leadership.cancel()
		r.mu.leadership = nil
	}
	if l.Leader {
		ctx, cancel := context.WithCancel(context.Background())
		r.mu.leadership = &leadership{ctx, cancel}
	}
	r.mu.changed.Send()
}
