package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// RetentionWarnings tells of the region's topics that may delete records before a paused generation has read them. Unless always is
// set, it waits until half of a topic's retention has passed. It leaves out logs that don't answer. Any node can answer.
func (c *Coordinator) RetentionWarnings(ctx context.Context, id crdt.GenerationID, always bool) (warnings []string) {
	state := c.o.Shards.State(0)
	g, part := state.Generation(id), state.Catalog().Generation(id)
	if g == nil || part.Rate != 0 || part.StoppedForGood() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	read := readOffsets(state, g, c.o.Region)
	if g.Plan.ReadsClock() { // it needs no old ticks
		delete(read, plan.ClockTopic)
	}
	for _, topic := range lists.SortedKeys(read) {
		known, _ := c.o.Logs.Describe(ctx, topic)
		spans, _ := c.o.Logs.Spans(ctx, topic)
		now, kept := time.Now().UnixMilli(), known[topic].Retention
		unknown := known[topic].SettingsUnknown()
		if logs, ok := c.o.Logs.(Archived); ok && logs.Archives(ctx, topic) {
			kept, unknown = 0, false // as if for ever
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
		case unknown:
			warnings = append(warnings, unknownSettings(topic, known[topic], c.o.Region, "its retention may delete unread records at any time"))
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
		of, p := catalog.LogOf(at.Source), partitionOf(at.Source)
		if state.Catalog().Seal(of) != nil {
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

// retentionNote returns at most one note, about the topics that will delete records while a job's results still depend on them. It is a
// pure function.
func retentionNote(j *plan.Plan, all []RegionTopics) []string {
	least := map[string]int64{}
	for _, in := range j.UserSources() {
		for _, r := range all {
			kept := r.Topics[in.Topic].Retention
			if kept > 0 && kept < historyNeeded(j, &in) && !r.Archived {
				least[in.Topic] = min(kept, cmp.Or(least[in.Topic], kept))
			}
		}
	}
	if len(least) == 0 {
		return nil
	}
	topics := lists.Map(lists.SortedKeys(least), func(topic string) string {
		return fmt.Sprintf("%s (%s)", topic, strict.FormatDuration(least[topic]))
	})
	return []string{fmt.Sprintf("the retention of %s will limit later changes of this job. Once records are deleted, a new field, a new aggregate or a wider filter "+
		"may apply only from then on (--keep-state), and new keys or windows can't recover them. An archive or retention.ms=-1 avoids that", strings.Join(topics, ", "))}
}

// historyNeeded returns how far back a replay has to read an input, to compute the results that are still open.
func historyNeeded(j *plan.Plan, in *plan.Input) (needed int64) {
	switch {
	case !j.Needs().Shards, j.Last().Stateless, in.CopyOf != "":
		return 0
	case in.OfCapture(): // a new generation gets a snapshot
		return 0
	case in.Table, j.Needs().Owner:
		return plan.Forever
	case j.Last().Window.Kind == keyspace.Global:
		return cmp.Or(in.TTL, plan.Forever)
	}
	for _, s := range j.Stages {
		span := s.Window.Original().Size + s.Join().Reach() + min(s.Lateness, j.Retention)
		if s.Window.Kind == keyspace.Session {
			span = max(span, j.MaxSession)
		}
		needed = max(needed, span)
	}
	return needed
}
