package replica

import (
	"context"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// CatalogSyncer decides the changes of the catalog, and writes them to the owned log.
type CatalogSyncer interface {
	// Enter takes a catalog.Command or a *catalog.Offer. It fails as Propose does.
	Enter(context.Context, shard.Command) (shard.Result, error)
}

// SetCatalogSyncer gives the commands that change the catalog to a CatalogSyncer, and not to the Raft log.
func (r *Replica) SetCatalogSyncer(to CatalogSyncer) { r.syncer.Store(&to) }

// syncerOf returns the CatalogSyncer that takes a command, or nil.
func (r *Replica) syncerOf(c shard.Command) CatalogSyncer {
	switch c.(type) {
	case catalog.Command, *catalog.Offer:
		if to := r.syncer.Load(); to != nil {
			return *to
		}
	}
	return nil
}
