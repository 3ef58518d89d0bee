package region

import (
	"context"

	"github.com/watershed-db/watershed/region/coordinator"
	"github.com/watershed-db/watershed/region/internal/registrar"
	"github.com/watershed-db/watershed/region/owner"
	"github.com/watershed-db/watershed/region/replica"
)

// leadCatalog gives the leader of shard 0 the tasks that begin and complete changes of the catalog.
func (n *Node) leadCatalog(first *replica.Replica, leads *coordinator.Coordinator) {
	first.Lead(n.server.Workflows.KeepFormat)
	first.Lead(func(ctx context.Context) { n.server.Workflows.KeepVerdicts(ctx, leads) })
	first.Lead(func(ctx context.Context) { n.server.Workflows.KeepLineages(ctx, first.Changed) })
	first.Lead(func(ctx context.Context) { n.server.RecordCutovers(ctx, first.Changed) })
	if !n.o.Config.Witness() {
		first.Lead(n.server.Autoscaler.Run)
		first.Lead(func(ctx context.Context) { n.server.Workflows.KeepAgreeing(ctx, first.Reconfigured) })
	}
}

// keepRegistry connects the registry with the owned log of shard 0.
func (n *Node) keepRegistry(first *replica.Replica, log *owner.Shard) {
	r := registrar.New(registrar.Options{Replica: first, Log: log, Submit: n.server.Workflows.Submit, Logger: n.o.Logger})
	first.SetRegistrar(r)
	first.Lead(r.Run)
	first.Lead(r.Offer)
}
