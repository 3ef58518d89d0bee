package replica

import (
	"context"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// Before format.Catalog, a registry command enters the shard's Raft log itself.

// entriesAtOnce is the semaphore's total weight, large enough to impose no limit.
const entriesAtOnce = math.MaxInt64

// HoldRegistry waits until no command that adds a registry entry is in flight on this node. New ones wait until release is
// called or their contexts end. It fails when ctx ends.
func (r *Replica) HoldRegistry(ctx context.Context) (release func(), err error) {
	if err := r.entries.Acquire(ctx, entriesAtOnce); err != nil {
		return nil, fmt.Errorf("block catalog changes during a change of owner: %w", err)
	}
	return func() { r.entries.Release(entriesAtOnce) }, nil
}

// RegistryGuard decides when a node adds an entry to the registry, and under which epoch; *owner.Shard is one.
type RegistryGuard interface {
	// MayEnter waits until the node may propose an entry.
	MayEnter(context.Context) error
	// EntryEpoch returns the least epoch of an entry that is proposed now.
	EntryEpoch() uint64
}

// GuardRegistry makes each command that adds a registry entry wait for g, and fail with it.
func (r *Replica) GuardRegistry(g RegistryGuard) { r.guard.Store(&g) }

// guardEntry makes a command that adds a registry entry wait while the registry is held, and counts it as in flight until done
// is called. It returns the encoding to propose, since the epoch may have risen meanwhile.
func (r *Replica) guardEntry(ctx context.Context, c shard.Command, raw []byte) (_ []byte, done func(), err error) {
	command, ok := c.(registry.Command)
	if !ok {
		return raw, func() {}, nil
	}
	guard := r.guard.Load()
	if guard != nil {
		if err := (*guard).MayEnter(ctx); err != nil {
			return nil, nil, err
		}
	}
	if err := r.entries.Acquire(ctx, 1); err != nil {
		return nil, nil, fmt.Errorf("shard %d: %w: ownership of the catalog is moving to another region: %w", r.id, group.ErrUnavailable, err)
	}
	if guard != nil {
		command.Raise((*guard).EntryEpoch())
		raw = shard.Encode(c)
	}
	return raw, func() { r.entries.Release(1) }, nil
}
