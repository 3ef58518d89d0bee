package coordinator

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// decideCopy gives the inputs that begin as a copy the first points of their original, whatever the logs hold now. It also returns the
// missing sources that are left to the logs: all, if there is no original any more, and else those of the other inputs, and those that
// continue a sealed log. It returns neither while the original has yet to begin, since a region's sources are declared at once.
func (c *Coordinator) decideCopy(ctx context.Context, reg *registry.Registry, g *shard.Generation, missing []crdt.Source,
) (first []registry.Decided, rest []crdt.Source, err error) {
	original := c.o.Shards.State(0).Generation(reg.Generation(g.ID).CopyOf)
	if original == nil {
		return nil, missing, nil
	}
	sealedFor := g.ID // the copy brings the logs that were sealed before it began
	if c.o.Shards.State(0).Format < format.History {
		sealedFor = original.ID
	}
	from, decided := reg.Inheritance(g.ID).From(g.Plan), reg.Decided(original.ID)
	for _, s := range missing {
		was := s
		was.Input = uint16(from[s.Input])
		i, found := slices.BinarySearchFunc(decided, was, func(d registry.Decided, s crdt.Source) int { return crdt.CompareSources(d.Source, s) })
		switch {
		case from[s.Input] == plan.NoInput || sealBefore(reg, sealedFor, s) != nil:
			rest = append(rest, s)
		case found:
			point := inherit.Point(decided[i].Point, &original.Plan.Sources()[was.Input], &g.Plan.Sources()[s.Input])
			first = append(first, registry.Decided{SourcePoint: crdt.SourcePoint{Source: s, Point: point}, TopicID: decided[i].TopicID})
		case len(decided) == 0:
			return nil, nil, nil
		}
	}
	if len(first) > 0 {
		whole, _ := reg.WholeFrom(original.ID)
		err = c.recordWhole(ctx, g, whole)
	}
	return first, rest, err
}

// awaitsCutover reports whether no worker may read a source yet, because it is not known from where its generation evaluates it.
func awaitsCutover(reg *registry.Registry, t Task) bool {
	return !reg.Inheritance(t.Generation).CopierOf(t.Source.Region).Done
}
