package replica

import (
	"context"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Registrar decides the changes of the registry, and writes them to the owned log.
type Registrar interface {
	// Enter takes a catalog.Command or a *catalog.Offer. It fails as Propose does.
	Enter(context.Context, shard.Command) (shard.Result, error)
}

// SetRegistrar gives the commands that change the registry to a Registrar, and not to the Raft log.
func (r *Replica) SetRegistrar(to Registrar) { r.registrar.Store(&to) }

// registrarOf returns the Registrar that takes a command, or nil.
func (r *Replica) registrarOf(c shard.Command) Registrar {
	switch c.(type) {
	case catalog.Command, *catalog.Offer:
		if to := r.registrar.Load(); to != nil {
			return *to
		}
	}
	return nil
}
