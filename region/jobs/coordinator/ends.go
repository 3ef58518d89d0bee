package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Ends asks where the region's logs in some topics end now, with their open transactions. A source has all records of its log once its
// point has reached that offset. If markers follow the last record, only a later answer has an offset that a point can reach.
// A topic that does not exist has no logs, and a log that has stopped is left out. Any node can ask.
func (c *Coordinator) Ends(ctx context.Context, topics []string) (map[crdt.Source]int64, error) {
	written, err := c.writtenEnds(ctx, topics)
	if err != nil {
		return nil, fmt.Errorf("fetch the end offsets of %s: %w", strings.Join(topics, ", "), err)
	}
	reg, empty := c.catalog(), emptyRanges(c.o.Shards.State(0))
	ends := map[crdt.Source]int64{}
	for p, end := range c.beforeMarkers(ctx, written) {
		own := c.currentLog(p)
		ends[own] = end
		if i, ok := slices.BinarySearchFunc(empty, own, compareEmptyRange); ok && empty[i].to >= written[p] {
			ends[own] = min(end, empty[i].from)
		}
	}
	for stopped := range stoppedLogs(reg) {
		delete(ends, stopped)
	}
	return ends, nil
}

// currentLog returns the incarnation of a partition that is not sealed.
func (c *Coordinator) currentLog(p log.Partition) crdt.Source {
	own := crdt.Source{Region: c.o.Region, Topic: p.Topic, Partition: p.Index}
	for c.catalog().Seal(own) != nil {
		own.Incarnation++
	}
	return own
}

// writtenEnds is Growing.WrittenEnds for any log.
func (c *Coordinator) writtenEnds(ctx context.Context, topics []string) (map[log.Partition]int64, error) {
	if logs, ok := c.o.Logs.(Growing); ok {
		if ends, err := logs.WrittenEnds(ctx, topics...); !errors.Is(err, errors.ErrUnsupported) {
			return ends, err
		}
	}
	ends := map[log.Partition]int64{}
	for _, topic := range topics {
		spans, err := c.ends(ctx, topic)
		if err != nil && !errors.Is(err, log.ErrUnknownTopic) {
			return nil, err
		}
		for p, span := range spans {
			ends[p] = span.End
		}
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
