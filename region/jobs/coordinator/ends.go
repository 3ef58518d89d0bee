package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Ends asks where the region's logs in some topics end now. A source has all records of its log once its point has reached that
// offset. A topic that does not exist has no logs, and a log that has stopped is left out. Any node can ask.
func (c *Coordinator) Ends(ctx context.Context, topics []string) (map[crdt.Source]int64, error) {
	reg, empty := c.catalog(), emptyRanges(c.o.Shards.State(0))
	ends := map[crdt.Source]int64{}
	for _, topic := range topics {
		spans, err := c.ends(ctx, topic)
		if err != nil && !errors.Is(err, log.ErrUnknownTopic) {
			return nil, fmt.Errorf("fetch the end offsets of topic %s: %w", topic, err)
		}
		for p, span := range spans {
			own := crdt.Source{Region: c.o.Region, Topic: topic, Partition: p.Index}
			for reg.Seal(own) != nil {
				own.Incarnation++
			}
			ends[own] = span.End
			if i, ok := slices.BinarySearchFunc(empty, own, compareEmptyRange); ok && empty[i].to >= span.End {
				ends[own] = min(span.End, empty[i].from) // no point goes past the markers after the last record
			}
		}
	}
	for stopped := range stoppedLogs(reg) {
		delete(ends, stopped)
	}
	return ends, nil
}

// stoppedLogs returns the logs that every running generation has stopped reading. They may have another history than the points. If
// only some have stopped, retention has overtaken those.
func stoppedLogs(reg *catalog.Catalog) map[crdt.Source]bool {
	stopped, read := map[crdt.Source]bool{}, map[crdt.Source]bool{}
	for _, e := range reg.Jobs() {
		g, _ := reg.LineageOf(e).Generation(e.Generation)
		for _, d := range reg.Decided(e.Generation) {
			if _, is := slices.BinarySearchFunc(reg.Stopped(e.Generation), d.Source, catalog.Stopped.Compare); is {
				stopped[catalog.LogOf(d.Source)] = true
			} else if g.Rate != 0 {
				read[catalog.LogOf(d.Source)] = true
			}
		}
	}
	maps.DeleteFunc(stopped, func(log crdt.Source, _ bool) bool { return read[log] })
	return stopped
}
