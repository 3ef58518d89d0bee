package coordinator

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Backlog returns how many offsets of the region's logs a generation would have to read in some inputs if it began now. Any node can answer.
func (c *Coordinator) Backlog(ctx context.Context, j *plan.Plan, g registry.Generation, inputs []plan.Input) (records int64, err error) {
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
