package coordinator

import (
	"cmp"
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Backlog returns how many offsets of the region's logs a generation would have to read in some inputs if it began now. Any node can answer.
func (c *Coordinator) Backlog(ctx context.Context, j *plan.Plan, g catalog.Generation, inputs []plan.Input) (records int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	spans, err := c.o.Logs.Spans(ctx, topicsOf(j)...)
	if err != nil {
		return 0, err
	}
	var sources []crdt.Source
	for _, in := range inputs {
		for p := range spans {
			if p.Topic == in.Topic {
				sources = append(sources, crdt.Source{Input: uint16(in.Index), Region: c.o.Region, Topic: p.Topic, Partition: p.Index})
			}
		}
	}
	first, err := c.firstOffsets(ctx, j, g, sources, spans)
	for s, offset := range first {
		records += offsets.Between(offset, spans[partitionOf(s)].End)
	}
	return records, err
}

// Retained returns how many offsets a job's topics have in this region. Unlike Backlog it needs no generation, and takes a missing topic
// for an empty one. Any node can answer.
func (c *Coordinator) Retained(ctx context.Context, j *plan.Plan) (records int64, known bool) {
	if !j.Scope.RunsIn(c.o.Region) {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	for _, in := range j.Sources() {
		if in.Clock {
			continue
		}
		spans, err := c.o.Logs.Spans(ctx, cmp.Or(in.CopyOf, in.Topic)) // a copy may have yet to be made
		if err != nil && !errors.Is(err, log.ErrUnknownTopic) {
			return 0, false
		}
		for _, span := range spans {
			records += offsets.Between(span.Start, span.End)
		}
	}
	return records, true
}
