package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A replay that begins while a region is lost or removed borrows that region's logs from a mirror's copies: see catalog.Borrowed.

// Mirrored is what Logs offer that may hold copies of other regions' logs.
type Mirrored interface {
	// CopySpan returns the offsets of a log's first incarnation that the region's copy holds.
	CopySpan(ctx context.Context, of crdt.Source) (log.Span, error)
}

// Borrow returns where a replay of a file would begin in the copies of an origin's logs. It fails unless they hold all that the serving
// generation has read. Any node can answer.
func (c *Coordinator) Borrow(ctx context.Context, j *plan.Plan, serving *shard.Generation, origin crdt.RegionID) (list []catalog.Borrowed, err error) {
	if j.Needs().Owner {
		return nil, errors.New("the job has a stateful UDF (a fold), which must process events in order, so the job can't be replayed from a mirrored copy of a topic. Replay the job when the topic's own region is available")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*describeWithin)
	defer cancel()
	for _, in := range j.UserSources() {
		input := counterpart(serving.Plan, &in)
		if input < 0 && !c.o.Shards.State(0).Regions().Removed(origin) { // its sources must be declared all at once
			return nil, fmt.Errorf("the job can't be replayed without region %s: topic %s is new to the job, and its partitions can't be listed from a mirrored copy. Replay the job when that region is available", origin, in.Topic)
		}
		for has := range serving.Sources(origin) {
			if int(has.Source.Input) != input {
				continue
			}
			b := catalog.Borrowed{Source: has.Source}
			b.Source.Input = uint16(in.Index)
			b.First, err = c.copyStart(ctx, has)
			if err != nil {
				return nil, err
			}
			if in.Startup.Transient() && has.First != nil {
				b.First = has.First.Offset
			}
			list = append(list, b)
		}
	}
	return list, nil
}

// copyStart returns where the copy of a source's log begins, if it holds all that was read of the source.
func (c *Coordinator) copyStart(ctx context.Context, has *shard.SourceState) (int64, error) {
	copies, mirrored := c.o.Logs.(Mirrored)
	if !mirrored || has.Source.Incarnation > 0 {
		return 0, fmt.Errorf("the job can't replay partition %s: region %s is unavailable, and no mirrored copy of the partition can be read in this region. Replay the job when %s is available", has.Source, has.Source.Region, has.Source.Region)
	}
	var first int64
	if has.First != nil {
		first = has.First.Offset
	}
	seal := c.catalog().Seal(catalog.LogOf(has.Source))
	switch span, err := copies.CopySpan(ctx, has.Source); {
	case err != nil:
		return 0, err
	case span.Start > first || span.End < has.Point.Offset:
		return 0, fmt.Errorf("the mirrored copy of partition %s has only offsets %d to %d, but the job has read offsets %d to %d, so a replay from the copy would miss records. Replay the job when region %s is available", has.Source, span.Start, span.End, first, has.Point.Offset, has.Source.Region)
	case seal != nil && (span.End > seal.Top() || !c.o.Shards.State(0).Regions().Removed(has.Source.Region)):
		return 0, fmt.Errorf("the job can't be replayed from the mirrored copy of partition %s: the partition was sealed (marked as ended at a fixed offset), and the copy may have records beyond that offset", has.Source)
	default:
		return span.Start, nil
	}
}

// addBorrowed lists the commands that declare the sources which a generation borrows of other regions. g is nil if the shard may know none.
func addBorrowed(reg *catalog.Catalog, e catalog.Entry, g *shard.Generation, self crdt.RegionID) (todo []shard.Command) {
	for origin, first := range reg.LineageOf(e).BorrowedBy(e.Generation) {
		if origin != self && (g == nil || (!g.Declared(origin) && !g.Discarded(origin))) {
			todo = append(todo, &shard.AddSources{Generation: e.Generation, Origin: origin, Sources: first})
		}
	}
	return todo
}

// decideBorrowed takes the first points that others have chosen while this region was lost. It returns the remaining missing sources.
func (c *Coordinator) decideBorrowed(ctx context.Context, reg *catalog.Catalog, g *shard.Generation, known map[string]log.Topic,
	missing []crdt.Source,
) []crdt.Source {
	l, _ := reg.Lineage(g.Plan.Name)
	var first []catalog.Decided
	for _, sp := range l.BorrowedBy(g.ID)[c.o.Region] {
		if slices.Contains(missing, sp.Source) {
			first = append(first, catalog.Decided{SourcePoint: sp, TopicID: topicID(known[sp.Source.Topic])})
		}
	}
	if len(first) > 0 {
		c.propose(ctx, 0, &shard.SourcesDecided{Generation: g.ID, Sources: first})
	}
	return slices.DeleteFunc(missing, func(s crdt.Source) bool { return isDecided(first, s) })
}

// addBorrowedTasks adds to a takeover's candidates the sources that generations borrow of removed regions, and returns their logs. Those
// of a lost region are candidates anyway. A generation that serves has read them, or the switch would have been refused.
func addBorrowedTasks(state *shard.State, candidates map[Task]int64) (logs []crdt.Source) {
	for _, l := range shard.LastTell[*catalog.TellLineages](state).Lineages {
		for _, b := range l.Borrowed {
			g := state.Generation(b.Generation)
			if g == nil || l.Assignment().Serves(g.ID) || !state.Regions().Removed(b.Source.Region) {
				continue
			}
			if at, declared := g.Point(b.Source); declared {
				candidates[Task{g.ID, b.Source}] = at.Offset
				logs = append(logs, catalog.LogOf(b.Source))
			}
		}
	}
	return logs
}
