package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// firstStamp returns the least timestamp of a record that can count for a generation in one of its inputs, crdt.MinTime if any can. An
// earlier record has an earlier event than the first window, or one that is further ahead than the input expects. So it can't make a later
// record late either.
//
// It is not after the time at which the job was applied. A search for a later one finds the log's end, and a region that is restored from
// an earlier checkpoint would find another end.
func firstStamp(j *plan.Plan, g catalog.Generation, in *plan.Input) int64 {
	if in.Table { // a row counts however long ago it was written
		return crdt.MinTime
	}
	p := j.From(g.Start)
	stage, _ := p.ReaderOf(in.Index)
	stamp := stage.FirstEvent()
	switch {
	case stamp == crdt.MinTime, p.Start.Kind == plan.Latest && g.Applied != 0 && g.Number <= 1:
	case in.MaxLead(0) == plan.NoMaxFuture:
		return crdt.MinTime
	default:
		stamp -= in.MaxLead(0)
	}
	return min(stamp, cmp.Or(g.Applied, stamp))
}

// firstOffsets returns where a generation begins to read sources whose logs have the given spans.
func (c *Coordinator) firstOffsets(ctx context.Context, j *plan.Plan, g catalog.Generation, sources []crdt.Source,
	spans map[log.Partition]log.Span,
) (map[crdt.Source]int64, error) {
	out := map[crdt.Source]int64{}
	for _, in := range j.Sources() {
		own := lists.Filter(sources, func(s crdt.Source) bool { return int(s.Input) == in.Index })
		if len(own) == 0 {
			continue
		}
		found, err := c.seek(ctx, in.Topic, max(firstStamp(j, g, &in), startupStamp(g, &in)))
		if err != nil {
			return nil, err
		}
		startup, err := c.startupOffsets(ctx, j, g, &in, spans)
		if err != nil {
			return nil, err
		}
		skipped, err := c.soughtOffsets(ctx, j, g, &in, own)
		if err != nil {
			return nil, err
		}
		for _, s := range own {
			p := partitionOf(s)
			span, ok := spans[p]
			if !ok {
				return nil, fmt.Errorf("the broker returned no start offset for partition %s, so the job can't start reading it: check that the partition exists and has a leader", s)
			}
			out[s] = max(span.Start, found[p], startup[p], skipped[p])
		}
	}
	return out, nil
}

// soughtOffsets returns where some sources begin by a generation's Seek. It skips no record which a cutover may give it.
func (c *Coordinator) soughtOffsets(ctx context.Context, j *plan.Plan, g catalog.Generation, in *plan.Input, sources []crdt.Source,
) (map[log.Partition]int64, error) {
	if g.Seek == 0 {
		return nil, nil
	}
	g.Start = g.ReadsFrom()
	found, err := c.seek(ctx, in.Topic, firstStamp(j, g, in))
	served, skipped := c.servedByOthers(j.Name, g.ID), map[log.Partition]int64{}
	for _, s := range sources {
		offset, _ := served.Of(s)
		skipped[partitionOf(s)] = min(found[partitionOf(s)], offset)
	}
	return skipped, err
}

// servedByOthers returns offsets that are not beyond a generation's first cutover, whether that is decided or not.
func (c *Coordinator) servedByOthers(job string, id crdt.GenerationID) catalog.Offsets {
	state := c.o.Shards.State(0)
	l, ok := state.Catalog().Lineage(job)
	if cutover, decided := lists.Find(l.Cutovers, func(c catalog.Cutover) bool { return c.Generation == id }); decided {
		return cutover.Offsets
	}
	if !ok || l.Assignment().Serves(id) || state.Generation(l.Serving().ID) == nil {
		return nil
	}
	return catalog.OffsetsOf(state.Generation(l.Serving().ID).Points())
}

// startupStamp is firstStamp for an input's Startup. The operator filters what is read too early.
func startupStamp(g catalog.Generation, in *plan.Input) int64 {
	if in.Startup.Mode != plan.FromTimestamp {
		return crdt.MinTime
	}
	return min(in.Startup.Timestamp, g.Applied)
}

// seek is log.Seeker.Seek. It finds nothing for crdt.MinTime, or if the log can't search.
func (c *Coordinator) seek(ctx context.Context, topic string, stamp int64) (map[log.Partition]int64, error) {
	if seeker, ok := c.o.Logs.(log.Seeker); ok && stamp != crdt.MinTime {
		return seeker.Seek(ctx, topic, stamp)
	}
	return nil, nil
}

// fetcher is what Logs offer if they can look at single records. See log.Cluster.
type fetcher interface {
	Fetch(ctx context.Context, p log.Partition, offset int64, maxBytes int32) (records []log.Record, next int64, err error)
}

// stampAt returns the timestamp of a log's first record at or after an offset and below end, log.NoTimestamp if there is none.
func (c *Coordinator) stampAt(ctx context.Context, p log.Partition, offset, end int64) (int64, error) {
	for f, ok := c.o.Logs.(fetcher); ok && offset < end; {
		records, next, err := f.Fetch(ctx, p, offset, 1)
		switch {
		case err != nil:
			return 0, err
		case len(records) > 0:
			return records[0].Timestamp, nil
		}
		offset, ok = next, next > offset
	}
	return log.NoTimestamp, nil
}

// lostUntil returns a time after every event that a source's log has lost before its span.
func (c *Coordinator) lostUntil(ctx context.Context, g *shard.Generation, s crdt.Source, span log.Span) (int64, error) {
	stamp, err := c.startStamp(ctx, partitionOf(s), span)
	read, lead := readUntil(c.o.Shards.State(0), g, s, span.Start)
	return switching.LostUntil(&g.Plan.Sources()[s.Input], read, lead, stamp), err
}

// startStamp returns the timestamp of a log's first record, or the present if it has none.
func (c *Coordinator) startStamp(ctx context.Context, p log.Partition, span log.Span) (int64, error) {
	stamp, err := c.stampAt(ctx, p, span.Start, span.End)
	if stamp == log.NoTimestamp {
		stamp = time.Now().UnixMilli()
	}
	return stamp, err
}

// readUntil returns a time after every event below an offset of a log, as the job's other generations know it from reading them. It
// returns crdt.MaxTime if none has come that far. lead is the greatest that they have seen there.
func readUntil(state *shard.State, g *shard.Generation, s crdt.Source, offset int64) (until, lead int64) {
	until = crdt.MaxTime
	for _, other := range state.Siblings(g) {
		for _, at := range other.SourceStates(s.Region) {
			if catalog.LogOf(at.Source) == catalog.LogOf(s) && at.Point.Offset >= offset {
				until = min(until, other.AfterEvents(&at))
				lead = max(lead, at.Point.Lead.Most)
			}
		}
	}
	return until, lead
}

// errUnrecorded says that shard 0 has not taken a WholeFrom.
var errUnrecorded = errors.New("the start time of the job's first complete window could not be saved yet; this is retried. Windows before that time may lack events")

// recordWhole records that a generation may lack events before a time.
func (c *Coordinator) recordWhole(ctx context.Context, g *shard.Generation, until int64) error {
	if until == crdt.MinTime {
		return nil
	}
	if gap := g.Plan.SessionGap(); gap > 0 { // a lost event would have been part of a session that begins within its gap
		until = min(until, crdt.MaxTime-gap) + gap
	}
	if from, _ := c.catalog().WholeFrom(g.ID); until > from && !c.propose(ctx, 0, &shard.WholeFrom{Generation: g.ID, From: until}) {
		return errUnrecorded
	}
	return nil
}

// recordLost records from when a generation is whole, given first points that are about to be decided. It is only kept for a job that
// has several generations.
func (c *Coordinator) recordLost(ctx context.Context, g *shard.Generation, first []catalog.Decided, spans map[log.Partition]log.Span) error {
	state := c.o.Shards.State(0)
	if len(state.Siblings(g)) == 0 {
		return nil
	}
	until := int64(crdt.MinTime)
	for _, d := range first {
		span := spans[partitionOf(d.Source)]
		if g.IsClock(d.Source) {
			continue
		}
		if span.Start == 0 || d.Point.Offset > span.Start || sealBefore(state.Catalog(), g.ID, d.Source) != nil {
			continue
		}
		if state.Inheritance(g).Suffices(d.Source, span.Start) {
			if err := c.inheritWhole(ctx, g, d.Source); err != nil {
				return err
			}
			continue
		}
		if g.Plan.Sources()[d.Source.Input].Table {
			if siblingHas(state, g, d.Source, span.Start) {
				return c.recordWhole(ctx, g, catalog.NeverWhole)
			}
			continue
		}
		lost, err := c.lostUntil(ctx, g, d.Source, span)
		if err != nil {
			return err
		}
		until = max(until, lost)
	}
	return c.recordWhole(ctx, g, switching.ThroughStages(g.Plan, until))
}

// inheritWhole records that a generation which reads a source from the same offset as the serving one lacks the same events. A still
// earlier generation may have those, and must keep their windows.
func (c *Coordinator) inheritWhole(ctx context.Context, g *shard.Generation, s crdt.Source) error {
	reg := c.catalog()
	l, ok := reg.Lineage(g.Plan.Name)
	if !ok || g.Plan.Sources()[s.Input].Table {
		return nil
	}
	from, _ := reg.WholeFrom(l.Serving().ID)
	if own, _ := reg.WholeFrom(g.ID); from > own && from < catalog.NeverWhole && !c.propose(ctx, 0, &shard.WholeFrom{Generation: g.ID, From: from}) {
		return errUnrecorded
	}
	return nil
}

// siblingHas reports whether another generation of the job began to read a log before an offset.
func siblingHas(state *shard.State, g *shard.Generation, s crdt.Source, offset int64) bool {
	return slices.ContainsFunc(state.Siblings(g), func(other *shard.Generation) bool {
		return slices.ContainsFunc(other.SourceStates(s.Region), func(at shard.SourceState) bool {
			return catalog.LogOf(at.Source) == catalog.LogOf(s) && (at.First == nil || at.First.Offset < offset)
		})
	})
}
