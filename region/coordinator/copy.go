package coordinator

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// decideCopy gives a generation that begins as a copy the first points of its original, whatever the logs hold now. It returns the
// missing sources that are left to the logs: all, if there is no original any more, and else those that continue a sealed log.
func (c *Coordinator) decideCopy(ctx context.Context, reg *registry.Registry, g *shard.Generation, missing []crdt.Source) ([]crdt.Source, error) {
	original := c.o.Shards.State(0).Generation(reg.Generation(g.ID).CopyOf)
	if original == nil {
		return missing, nil
	}
	sealedFor := g.ID // the copy brings the logs that were sealed before it began
	if c.o.Shards.State(0).Format < format.History {
		sealedFor = original.ID
	}
	copied := func(s crdt.Source) bool { return sealBefore(reg, sealedFor, s) == nil }
	first := lists.Filter(reg.Decided(original.ID), func(d registry.Decided) bool { return copied(d.Source) && slices.Contains(missing, d.Source) })
	if len(first) > 0 {
		from, _ := reg.WholeFrom(original.ID)
		if err := c.recordWhole(ctx, g, from); err != nil {
			return nil, err
		}
		c.propose(ctx, 0, &shard.SourcesDecided{Generation: g.ID, Sources: first})
	}
	return slices.DeleteFunc(missing, copied), nil
}
