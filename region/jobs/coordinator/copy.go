package coordinator

import (
	"cmp"
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// decideCopy gives the inputs that begin as a copy the first points of their original, whatever the logs hold now. It also returns the
// missing sources that are left to the logs: those of the other inputs, those that are new since the original was deleted, and those that
// continue a sealed log. It returns neither while the original has yet to begin, since a region's sources are declared at once.
func (c *Coordinator) decideCopy(ctx context.Context, reg *catalog.Catalog, g *shard.Generation, known map[string]log.Topic, missing []crdt.Source,
) (first []catalog.Decided, rest []crdt.Source, err error) {
	original := c.o.Shards.State(0).Generation(reg.OriginalOf(g.ID))
	switch {
	case len(missing) == 0, c.lacksConverted(reg, cmp.Or(original, g)):
		return nil, nil, nil
	case original == nil:
		first, rest = c.decideWithoutOriginal(reg, g, known, missing)
		return first, rest, nil
	}
	from, decided := reg.Inheritance(g.ID).From(g.Plan), reg.Decided(original.ID)
	for _, s := range missing {
		was := s
		was.Input = uint16(from[s.Input])
		i, found := slices.BinarySearchFunc(decided, was, func(d catalog.Decided, s crdt.Source) int { return crdt.CompareSources(d.Source, s) })
		switch {
		case from[s.Input] == plan.NoInput || sealBefore(reg, g.ID, s) != nil: // the copy brings the logs that were sealed before it began
			rest = append(rest, s)
		case found:
			point := inherit.Point(decided[i].Point, &original.Plan.Sources()[was.Input], &g.Plan.Sources()[s.Input])
			first = append(first, catalog.Decided{SourcePoint: crdt.SourcePoint{Source: s, Point: point}, TopicID: decided[i].TopicID})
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

// lacksConverted reports whether a generation has converted state of this region that a shard has yet to get back, as after a restore.
func (c *Coordinator) lacksConverted(reg *catalog.Catalog, of *shard.Generation) bool {
	had := reg.Inheritance(of.ID).HasConverted(c.o.Region)
	return had && !of.Regional() && slices.ContainsFunc(of.Shards.Trackers(), func(shardID keyspace.ShardID) bool {
		st := c.o.Shards.State(shardID)
		if st == nil {
			return false
		}
		g := st.Generation(of.ID)
		return g == nil || !slices.ContainsFunc(g.SourceStates(c.o.Region), func(at shard.SourceState) bool { return !at.Unread() })
	})
}

// decideWithoutOriginal serves a region that was restored from before a copy whose original is deleted. The other regions' state has records
// that its logs may have lost, so a source must not begin where its log does now. If its first point is forgotten, offset 0 is never too late.
func (c *Coordinator) decideWithoutOriginal(reg *catalog.Catalog, g *shard.Generation, known map[string]log.Topic, missing []crdt.Source,
) (first []catalog.Decided, rest []crdt.Source) {
	if reg.Generation(g.ID).CopyOf == (crdt.GenerationID{}) || g.Regional() || len(reg.Decided(g.ID)) > 0 {
		return nil, missing
	}
	reported, ok := c.o.Reported(g.ID)
	if !ok {
		return nil, nil
	}
	from := reg.Inheritance(g.ID).From(g.Plan)
	for _, s := range missing {
		if !slices.Contains(reported, s) || from[s.Input] == plan.NoInput || sealBefore(reg, g.ID, s) != nil {
			rest = append(rest, s)
			continue
		}
		point := crdt.FirstPoint(s, 0)
		if at, _ := g.SourceState(s); at.First != nil {
			point = *at.First
		}
		first = append(first, catalog.Decided{SourcePoint: crdt.SourcePoint{Source: s, Point: point}, TopicID: topicID(known[s.Topic])})
	}
	return first, rest
}

// awaitsCutover reports whether no worker may read a source yet, because it is not known from where its generation evaluates it.
func awaitsCutover(reg *catalog.Catalog, t Task) bool {
	return !reg.Inheritance(t.Generation).CopierOf(t.Source.Region).Done
}
