package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// RetentionWarnings tells of the region's topics that may delete records before a paused generation has read them. Unless always is
// set, it waits until half of a topic's retention has passed. It leaves out logs that don't answer. Any node can answer.
func (c *Coordinator) RetentionWarnings(ctx context.Context, id crdt.GenerationID, always bool) (warnings []string) {
	state := c.o.Shards.State(0)
	g, part := state.Generation(id), state.Registry().Generation(id)
	if g == nil || part.Rate != 0 || part.StoppedForGood() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	read := readOffsets(state, g, c.o.Region)
	for _, topic := range lists.SortedKeys(read) {
		known, _ := c.o.Logs.Describe(ctx, topic)
		spans, _ := c.o.Logs.Spans(ctx, topic)
		now, kept := time.Now().UnixMilli(), known[topic].Retention
		if logs, ok := c.o.Logs.(Archived); ok && logs.Archives(ctx, topic) {
			kept = 0 // as if for ever
		}
		oldest, lost := now, false
		for p, offset := range read[topic] {
			lost = lost || offset < spans[p].Start
			if stamp, err := c.stampAt(ctx, p, offset, spans[p].End); err == nil && stamp != log.NoTimestamp {
				oldest = min(oldest, stamp)
			}
		}
		switch {
		case lost:
			warnings = append(warnings, fmt.Sprintf("topic %s in %s has deleted records that were not read: its sources will stop when they resume",
				topic, c.o.Region))
		case kept > 0 && (always || now-oldest >= kept/2):
			warnings = append(warnings, fmt.Sprintf("topic %s in %s keeps records for %s: resume before %s, or unread ones may be deleted",
				topic, c.o.Region, strict.FormatDuration(kept), time.UnixMilli(oldest+kept).UTC().Format(time.RFC3339)))
		}
	}
	return warnings
}

// readOffsets returns how far a generation has read the region's logs that are not sealed, by topic.
func readOffsets(state *shard.State, g *shard.Generation, self crdt.RegionID) map[string]map[log.Partition]int64 {
	out, empty := map[string]map[log.Partition]int64{}, emptyRanges(state)
	for _, at := range g.SourceStates(self) {
		of, p := registry.LogOf(at.Source), partitionOf(at.Source)
		if state.Registry().Seal(of) != nil {
			continue
		}
		var reach Reach
		if i, known := slices.BinarySearchFunc(empty, of, compareEmptyRange); known {
			reach.empty = empty[i]
		}
		if out[p.Topic] == nil {
			out[p.Topic] = map[log.Partition]int64{}
		}
		if other, ok := out[p.Topic][p]; !ok || reach.Read(at.Point.Offset) < other {
			out[p.Topic][p] = reach.Read(at.Point.Offset)
		}
	}
	return out
}
