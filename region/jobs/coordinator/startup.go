package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// promptWithin is how long after a job was applied the end of a log still stands for its end at that moment.
const promptWithin = 30 * time.Second

// Groups is what Logs offer that have consumer groups.
type Groups interface {
	// Committed returns a group's committed offsets. It has none if the group does not exist.
	Committed(ctx context.Context, group string) (map[log.Partition]int64, error)
	// Ends is that of log.Cluster.
	Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error)
}

// startupOffsets returns where the partitions of an input begin by its Startup. One that it lacks begins at its first record.
func (c *Coordinator) startupOffsets(ctx context.Context, j *plan.Plan, g catalog.Generation, in *plan.Input,
	spans map[log.Partition]log.Span,
) (offsets map[log.Partition]int64, err error) {
	if in.Clock {
		return c.firstTicks(ctx, g.Applied, spans)
	}
	if !in.Startup.Transient() {
		return nil, nil
	}
	if known := c.knownOffsets(j.Name, g.ID, in); len(known) > 0 { // any other partition is new
		return known, nil
	}
	offsets = map[log.Partition]int64{}
	if in.Startup.Mode == plan.FromLatest {
		offsets, err = c.latestOffsets(ctx, in.Topic, g.Applied, spans)
	}
	if err != nil {
		return nil, err
	}
	committed, err := c.groupOffsets(ctx, in)
	if err != nil {
		return nil, err
	}
	for p, offset := range committed {
		span, ok := spans[p]
		if !ok || offset < span.Start {
			continue
		}
		end := span.End
		if offset > end { // the group may have read into an open transaction, or have gone on since the spans were listed
			if end, err = c.writtenEnd(ctx, p); err != nil {
				return nil, err
			}
		}
		if offset <= end {
			offsets[p] = min(offset, span.End)
		}
	}
	return offsets, nil
}

// writtenEnd returns where a partition ends, including open transactions. The log must have Groups.
func (c *Coordinator) writtenEnd(ctx context.Context, p log.Partition) (int64, error) {
	ends, err := c.o.Logs.(Groups).Ends(ctx, p)
	if _, ok := ends[p]; err == nil && !ok {
		err = fmt.Errorf("the broker returned no end offset for partition %s: check that the partition exists and has a leader", p)
	}
	return ends[p].Written, err
}

// groupOffsets returns the committed offsets of an input's consumer group, if it names one and the log has groups.
func (c *Coordinator) groupOffsets(ctx context.Context, in *plan.Input) (map[log.Partition]int64, error) {
	groups, ok := c.o.Logs.(Groups)
	if !ok || in.Startup.Group == "" {
		return nil, nil
	}
	committed, err := groups.Committed(ctx, in.Startup.Group)
	if err != nil {
		return nil, fmt.Errorf("topic %s can't begin at the offsets of group %s in %s (%w): grant the nodes Describe on that group, or choose another startup setting for the job's source",
			in.Topic, in.Startup.Group, c.o.Region, err)
	}
	return committed, nil
}

// knownOffsets returns where a generation, or else the one that serves its job, has begun to read an input's topic in this region.
func (c *Coordinator) knownOffsets(job string, id crdt.GenerationID, in *plan.Input) map[log.Partition]int64 {
	state := c.o.Shards.State(0)
	serving, _ := state.Catalog().Serving(job)
	offsets := map[log.Partition]int64{}
	for _, g := range []*shard.Generation{state.Generation(serving.Generation), state.Generation(id)} {
		if g == nil {
			continue
		}
		input := counterpart(g.Plan, in)
		for st := range g.Sources(c.o.Region) {
			if int(st.Source.Input) == input && st.First != nil { // a later incarnation replaces an earlier one
				offsets[partitionOf(st.Source)] = st.First.Offset
			}
		}
	}
	return offsets
}

// counterpart returns which source of another plan reads an input's topic, or -1. It prefers one with the same Startup.
func counterpart(other *plan.Plan, in *plan.Input) int {
	if i := slices.IndexFunc(other.Sources(), func(o plan.Input) bool { return o.Topic == in.Topic && o.Startup == in.Startup }); i >= 0 {
		return i
	}
	return slices.IndexFunc(other.Sources(), func(o plan.Input) bool { return o.Topic == in.Topic })
}

// latestOffsets returns where the partitions of a topic ended when a job was applied. No log keeps that, so a region that hears of the job
// later goes by timestamps. One that hears of it at once trusts only a timestamp between then and now, and otherwise takes the end.
func (c *Coordinator) latestOffsets(ctx context.Context, topic string, applied int64, spans map[log.Partition]log.Span) (map[log.Partition]int64, error) {
	offsets := map[log.Partition]int64{}
	if c.topics.missingSince(topic, applied) { // all its records are new
		return offsets, nil
	}
	found, err := c.seek(ctx, topic, applied)
	if err != nil {
		return nil, err
	}
	now := time.Now().UnixMilli()
	for p, span := range spans {
		if p.Topic != topic {
			continue
		}
		offsets[p] = max(found[p], span.Start)
		if now-applied > promptWithin.Milliseconds() {
			continue
		}
		stamp, err := c.stampAt(ctx, p, offsets[p], span.End)
		if err != nil {
			return nil, err
		}
		if stamp < applied || stamp > now {
			offsets[p] = span.End
		}
	}
	return offsets, nil
}
