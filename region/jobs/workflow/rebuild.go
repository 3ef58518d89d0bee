package workflow

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// Replica is this node's replica of a shard; replica.Replica is one.
type Replica interface {
	Shard() keyspace.ShardID
	Damage() *replica.Damage
	StepDown()
	Rebuild() error
	AwaitReady(context.Context) error
}

const (
	// ledWithin bounds the search for a leader of a replica that is to be rebuilt.
	ledWithin = 3 * time.Second
	// ledEvery is the interval between checks of whether another node leads.
	ledEvery = 50 * time.Millisecond
)

// Rebuild fetches a replica again from the shard's leader, and waits until it has caught up. It skips a healthy replica
// unless whole is set.
func (w *Runner) Rebuild(ctx context.Context, r Replica, whole bool) error {
	id := r.Shard()
	if r.Damage() == nil && !whole {
		return status.Errorf(codes.FailedPrecondition, "node %s's replica of shard %d is not damaged, so it needs no rebuild", w.Node, id)
	}
	r.StepDown()
	looking, cancel := context.WithTimeout(ctx, ledWithin)
	defer cancel()
	for !w.Calls.LedElsewhere(looking, id) {
		if !clock.Sleep(looking, ledEvery) {
			return status.Errorf(codes.FailedPrecondition, "no other node leads shard %d, so the replica can't be rebuilt: there is no leader to copy it from. Check the other replicas with `watershed topology`, and try again when one of them leads. If no other replica is left, see docs/operations/restore.md", id)
		}
	}
	w.Logger.Info("rebuilding a replica", "shard", id)
	if err := r.Rebuild(); err != nil {
		return err
	}
	return r.AwaitReady(ctx)
}
