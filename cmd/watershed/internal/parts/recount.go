package parts

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/worker"
)

// rereader reads the region's logs again, for a recount.
type rereader struct{ *Node }

// Remaining implements region.Rereader.
func (n rereader) Remaining(ctx context.Context, s crdt.Source, at crdt.Point) (offset, timestamp int64, err error) {
	own, err := n.kafka.log()
	if err != nil {
		return 0, 0, err
	}
	return worker.Remaining(ctx, own, s, at)
}

// Reread implements region.Rereader.
func (n rereader) Reread(ctx context.Context, id crdt.GenerationID, s crdt.Source, from crdt.Point, stops []int64,
	take func(crdt.Point, []crdt.Delta) error) error {
	own, err := n.kafka.log()
	if err != nil {
		return err
	}
	j, err := n.job(id)
	if err != nil {
		return err
	}
	return worker.Rereading{Deployment: n.config.Deployment, Log: own, Job: j, Functions: n.processors, Catalogs: n.catalogs.Of, Source: s,
		Passed: n.router.Load().State(0).Catalog().Passed(id, s), Logger: n.kafka.logger}.Run(ctx, from, stops, take)
}
