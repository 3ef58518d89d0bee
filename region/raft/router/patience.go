package router

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// A read leaves a shard without a live leader soon, so that its client can turn to another node. But a shard that only applies other
// commands first is no better there. So a read's timeouts are extended while the leader is alive. The read is not repeated instead,
// since it would then wait for all that was committed meanwhile, and never succeed on a shard that stays behind.

const (
	// BusyWithin bounds a read's wait for a shard that is busy.
	BusyWithin = 30 * time.Second
	// heardWithin is how lately a follower has heard from a leader that counts as alive.
	heardWithin = time.Second
	// checkEvery is the interval at which an extended timeout checks that the leader is still alive.
	checkEvery = 100 * time.Millisecond
)

// The reasons for which a read stops waiting.
var (
	errSilent = errors.New("this node can't reach a Raft leader of the shard: try again")
	errBusy   = fmt.Errorf("the shard is still applying earlier writes after %v: try again, or find the busy job with `watershed job list`", BusyWithin)
)

// extended returns a context that ends after first, unless alive returns true then. In that case it ends once alive has returned false for grace.
func extended(ctx context.Context, first, grace time.Duration, alive func() bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(first, func() {
		defer cancel(errSilent)
		if !alive() {
			return
		}
		for lastAlive := time.Now(); clock.Sleep(ctx, checkEvery); {
			if alive() {
				lastAlive = time.Now()
			} else if time.Since(lastAlive) >= grace {
				return
			}
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// patient returns the context of a whole read. It ends after within if the shard has no live leader at that moment. If the leader is
// lost after that, the shard has within again to elect another.
func patient(ctx context.Context, within time.Duration, alive func() bool) (context.Context, context.CancelFunc) {
	ctx, cancelBounded := context.WithTimeoutCause(ctx, BusyWithin, errBusy)
	ctx, cancel := extended(ctx, within, within, alive)
	return ctx, func() {
		cancel()
		cancelBounded()
	}
}

// explained replaces the error of a call that the router has stopped waiting for, which only says that a context has ended.
func explained(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && (errors.Is(cause, errSilent) || errors.Is(cause, errBusy)) {
		return fmt.Errorf("%w: %w", group.ErrUnavailable, cause)
	}
	return err
}

// ReadAtLeader is AtLeader for a call that changes nothing. It fails after within if the shard has no live leader. It waits for a live
// one until ctx ends, or for BusyWithin.
func (r *Router) ReadAtLeader(ctx context.Context, id keyspace.ShardID, within time.Duration, call LeaderCall) error {
	ctx, cancel := patient(ctx, within, func() bool { return r.liveLeader(id) != "" })
	defer cancel()
	read := func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) error {
		return explained(ctx, call(ctx, here, there))
	}
	var last error
	return r.retry(ctx, id, func(leader group.Member) error {
		began := time.Now()
		err := r.try(ctx, id, leader, read, func(ctx context.Context, first time.Duration) (context.Context, context.CancelFunc) {
			return extended(ctx, first, 0, func() bool { return !r.dead(leader.ID) && r.liveLeader(id) == leader.ID })
		})
		// A try that was cut off early says less than a refusal before it, unless that was only a redirect.
		cutOffEarly := retriable(err) && ctx.Err() != nil && time.Since(began) < attempt
		if !cutOffEarly || last == nil || errors.Is(last, group.ErrNotLeader) {
			last = err
		}
		return last
	})
}

// Patiently calls wait, which waits for this node's replica of a shard to catch up. Its context ends after within if the replica is
// not in touch with a leader, and otherwise after BusyWithin.
func (r *Router) Patiently(ctx context.Context, id keyspace.ShardID, within time.Duration, wait func(context.Context) error) error {
	ctx, cancel := patient(ctx, within, func() bool { return r.inTouch(r.Replica(id)) })
	defer cancel()
	return wait(ctx)
}

// WatchLag notes what the replicas that may delay waiting have committed. The returned function reports whether one of them has yet to
// apply that, while both it and waiting are in touch with their leaders.
func (r *Router) WatchLag(waiting *replica.Replica, delaying []*replica.Replica) (lags func() bool) {
	commits := make([]uint64, len(delaying))
	for i, here := range delaying {
		commits[i], _ = here.Indexes()
	}
	return func() bool {
		for i, here := range delaying {
			if here.Applying(commits[i]) && r.inTouch(here) {
				return r.inTouch(waiting)
			}
		}
		return false
	}
}

// liveLeader returns the node that leads a shard and was heard from just now, or "".
func (r *Router) liveLeader(id keyspace.ShardID) string {
	if here := r.Replica(id); here != nil {
		return r.heardLeader(here, here.Status())
	}
	return r.probedLeader(id)
}

// heardLeader is liveLeader for a shard with a replica here. Heartbeats wait in Raft's main loop while the machine is far behind, so
// the probes count then. They don't count otherwise, since they may pass where the connections to the leader are cut.
func (r *Router) heardLeader(here *replica.Replica, s group.Status) string {
	switch {
	case s.Staleness < heardWithin:
		return s.Leader.ID
	case here.Applying(s.Commit):
		return r.probedLeader(here.Shard())
	}
	return ""
}

func (r *Router) probedLeader(id keyspace.ShardID) string {
	if r.o.ProbedLeader == nil {
		return ""
	}
	return r.o.ProbedLeader(id)
}

// inTouch reports whether a replica, which may be nil, gets the entries of a live leader as they are committed.
func (r *Router) inTouch(here *replica.Replica) bool {
	if here == nil {
		return false
	}
	s := here.Status()
	return r.heardLeader(here, s) != "" && !s.CatchingUp
}

func (r *Router) dead(node string) bool { return r.o.Dead != nil && r.o.Dead(node) }
