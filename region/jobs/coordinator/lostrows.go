package coordinator

import (
	"context"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/jobs/backfill"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A job is rejected if the topic of one of its tables has lost records. But a region may not have answered then, may be added later, or may
// lose records before it begins. So each checks its first points again, and records none while rows would be missing.

// lostRows says why the region does not record some first points of a generation, or returns "".
func (c *Coordinator) lostRows(ctx context.Context, reg *catalog.Catalog, g *shard.Generation, known map[string]log.Topic, first []catalog.Decided,
) (string, error) {
	st := c.o.Shards.State(0)
	if l, _ := reg.Lineage(g.Plan.Name); l.AcceptsLoss || !g.Plan.Needs().Shards || st.Format < format.Newest {
		return "", nil
	}
	change := backfill.Change{State: st, Job: g.Plan}
	var originals []string // of the topics that pipes copy
	for _, d := range first {
		in := &g.Plan.Sources()[d.Source.Input]
		if !in.Halts || sealBefore(reg, g.ID, d.Source) != nil || siblingHas(st, g, d.Source, math.MaxInt64) { // see recordLost
			continue
		}
		if d.Point.Offset > 0 && !known[in.Topic].OnlyCompacted {
			start := catalog.LogOffset{Log: catalog.LogOf(d.Source), Offset: d.Point.Offset}
			change.Starts = append(change.Starts, backfill.LogStart{LogOffset: start})
		}
		if in.CopyOf != "" && len(reg.Decided(g.ID)) == 0 {
			originals = append(originals, in.CopyOf)
		}
	}
	starts, err := c.startsOf(ctx, reg, originals)
	if err != nil {
		return "", err
	}
	change.Starts = append(change.Starts, starts...)
	missing := change.MissingRows()
	if missing == "" {
		return "", nil
	}
	return missing + ". Write the records again, as a Debezium snapshot does. Then, or to start without that history, " +
		"apply the job again with --accept-missing-history", nil
}

// startsOf is LogStarts in the terms of ways.
func (c *Coordinator) startsOf(ctx context.Context, reg *catalog.Catalog, topics []string) (starts []backfill.LogStart, _ error) {
	if topics == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	found, err := c.LogStarts(ctx, topics)
	for _, start := range found.GetStarts() {
		source := crdt.Source{Region: c.o.Region, Topic: start.GetTopic(), Partition: start.GetPartition()}
		source.Incarnation = reg.Current(source)
		starts = append(starts, backfill.LogStart{LogOffset: catalog.LogOffset{Log: source, Offset: start.GetOffset()}})
	}
	return starts, err
}

// setLostRows records the answer of lostRows.
func (n *warningLog) setLostRows(id crdt.GenerationID, why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if why == "" {
		delete(n.lostRows, id)
	} else {
		n.lostRows[id] = why
	}
}

// unbegun returns a job as due if lostRows keeps the region from reading for it.
func (n *warningLog) unbegun(g *shard.Generation) []stall.Observation {
	n.mu.Lock()
	defer n.mu.Unlock()
	if why := n.lostRows[g.ID]; why != "" {
		return unread(g, why)
	}
	return nil
}
