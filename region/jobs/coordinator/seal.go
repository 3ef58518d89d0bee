package coordinator

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// LogState is the state of one of the region's own logs.
type LogState struct {
	Stopped  string   // why a job has stopped reading it; "" if none has
	Readers  []string // jobs that read it
	TopicID  string   // of the current topic
	Replaced bool     // first points were decided for an earlier topic of that name
	Start    int64    // the first offset in the log
	End      int64    // the one after its last committed record
}

// CopyEnd returns how far this region's copy of another region's log goes. ok is false if there is none. Any node can answer.
func (c *Coordinator) CopyEnd(ctx context.Context, log crdt.Source) (end int64, ok bool, err error) {
	id, last := "", log
	last.Incarnation--
	if log.Incarnation > 0 {
		if seal := c.catalog().Seal(last); seal != nil {
			id = seal.TopicID
		}
	}
	return c.o.Logs.CopyEnd(ctx, log, id)
}

// Log returns the state of one of the region's own logs. Any node can answer.
func (c *Coordinator) Log(ctx context.Context, log crdt.Source) (out LogState, err error) {
	reg := c.catalog()
	for _, e := range reg.Jobs() {
		stopped, name := reg.Stopped(e.Generation), reg.LineageOf(e).NameOf(e.Generation)
		reads := !reg.Generation(e.Generation).StoppedForGood() && !c.o.Shards.State(0).Generation(e.Generation).Dormant()
		if reg.Paused(e.Generation) { // it will read on from its point, which a seal would move
			name += " (paused: resume it)"
		}
		for _, d := range reg.Decided(e.Generation) {
			if catalog.LogOf(d.Source) != log {
				continue
			}
			if i := slices.IndexFunc(stopped, func(s catalog.Stopped) bool { return s.Source == d.Source }); i >= 0 {
				out.Stopped = stopped[i].Reason
			} else if reads && !slices.Contains(out.Readers, name) {
				out.Readers = append(out.Readers, name)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	known, err := c.o.Logs.Describe(ctx, log.Topic)
	if err != nil {
		return out, err
	}
	t := known[log.Topic]
	if log.Partition >= t.Partitions {
		return out, fmt.Errorf("topic %s has no partition %d in %s: create it, or delete the jobs that read it", log.Topic,
			log.Partition, log.Region)
	}
	spans, err := c.o.Logs.Spans(ctx, log.Topic)
	if err != nil {
		return out, err
	}
	out.TopicID, out.Start, out.End = topicID(t), spans[partitionOf(log)].Start, spans[partitionOf(log)].End
	for _, e := range reg.Jobs() {
		out.Replaced = out.Replaced || slices.ContainsFunc(reg.Decided(e.Generation), func(d catalog.Decided) bool {
			return catalog.LogOf(d.Source) == log && replaced(log.Topic, t, []catalog.Decided{d})
		})
	}
	return out, nil
}
