package replica

import (
	"context"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// entriesAtOnce is the semaphore's total weight, large enough to impose no limit.
const entriesAtOnce = math.MaxInt64

// HoldRegistry waits until no command that adds a registry entry is in flight on this node. New ones wait until release is
// called or their contexts end. It fails when ctx ends.
func (r *Replica) HoldRegistry(ctx context.Context) (release func(), err error) {
	if err := r.entries.Acquire(ctx, entriesAtOnce); err != nil {
		return nil, fmt.Errorf("hold the registry: %w", err)
	}
	return func() { r.entries.Release(entriesAtOnce) }, nil
}

// GuardRegistry makes each command that adds a registry entry wait for may, and fail with it.
func (r *Replica) GuardRegistry(may func(context.Context) error) { r.mayEnter.Store(&may) }

// guardEntry makes a command that adds a registry entry wait while the registry is held, and counts it as in flight until done
// is called.
func (r *Replica) guardEntry(ctx context.Context, c shard.Command) (done func(), err error) {
	if _, ok := c.(registry.Command); !ok || mutant.On("entries-pass-a-hold") {
		return func() {}, nil
	}
	if may := r.mayEnter.Load(); may != nil {
		if err := (*may)(ctx); err != nil {
			return nil, err
		}
	}
	if err := r.entries.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("shard %d: %w: the registry is being handed over: %w", r.id, group.ErrUnavailable, err)
	}
	return func() { r.entries.Release(1) }, nil
}
