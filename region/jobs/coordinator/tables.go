package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// TopicMaker is what Logs offer if they can create topics.
type TopicMaker interface {
	// MakeCopy creates the topic that keeps every record of another one for ever, or raises it to that many partitions.
	MakeCopy(ctx context.Context, name, of string, partitions int32) error
}

// copies reports whether a job is a pipe that copies.
func copies(j *plan.Plan) bool { return j.Needs().Verbatim }

// compacted says why an input can't read its topic.
func compacted(in *plan.Input, where crdt.RegionID) string {
	why := fmt.Sprintf("topic %s is compacted in %s and cannot be a source", in.Topic, where)
	if in.CopyOf == "" {
		why += fmt.Sprintf(" (the job reads a copy of it, if its source says %s)", in.SourceMap.Say(strict.Setting("copy: "+in.Topic+".copy")))
	}
	return why
}

// missingOriginal returns the topic whose copy an input reads, if that topic does not exist. Otherwise it returns "".
func missingOriginal(in *plan.Input, known map[string]log.Topic) string {
	if known[in.CopyOf].Partitions > 0 {
		return ""
	}
	return in.CopyOf
}

// tendCopies makes the topic of a pipe that copies. It returns warnings about that pipe, or about a job whose copy no pipe writes.
func (c *Coordinator) tendCopies(ctx context.Context, g *shard.Generation, known map[string]log.Topic) (warnings []string) {
	state := c.o.Shards.State(0)
	for _, in := range g.Plan.Sources() {
		if in.CopyOf != "" && !isCopied(state, in.Topic) {
			warnings = append(warnings, fmt.Sprintf("no pipe copies topic %s to %s, so the table does not change: apply the job again", in.CopyOf, in.Topic))
		}
	}
	if !copies(g.Plan) {
		return warnings
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	of, name := g.Plan.Sources()[0].Topic, g.Plan.Forwards()
	from, to := known[of], known[name]
	if maker, ok := c.o.Logs.(TopicMaker); ok && to.Partitions < from.Partitions {
		if err := maker.MakeCopy(ctx, name, of, from.Partitions); err != nil {
			return []string{fmt.Sprintf("%v: in %s, create it with %d partitions, cleanup.policy=delete and retention.ms=-1", err, c.o.Region, from.Partitions)}
		}
	}
	warnings = append(warnings, unfitCopy(name, to, c.o.Region)...)
	if from.Compacted && from.DeleteRetention > 0 && c.oldestUnread(ctx, g, of) < time.Now().UnixMilli()-from.DeleteRetention {
		warnings = append(warnings, fmt.Sprintf("the pipe is more than delete.retention.ms (%s) behind topic %s in %s: it may miss deletes, and their rows then stay",
			strict.FormatDuration(from.DeleteRetention), of, c.o.Region))
	}
	return warnings
}

// unfitCopy says why a topic would not hold the records of another one as they are.
func unfitCopy(name string, t log.Topic, where crdt.RegionID) (why []string) {
	if t.Retention > 0 {
		why = append(why, fmt.Sprintf("topic %s keeps records for %s in %s, counted from when they were first written: a copy needs retention.ms=-1",
			name, strict.FormatDuration(t.Retention), where))
	}
	if t.LogAppendTime {
		why = append(why, fmt.Sprintf("topic %s replaces the timestamps of the records in %s: a copy needs message.timestamp.type=CreateTime", name, where))
	}
	return why
}

// checkCopyTopics fails if a job would begin a copy in a topic that exists, and is unfit for that. A copy that is under way has its warning.
func (c *Coordinator) checkCopyTopics(j *plan.Plan, known map[string]log.Topic) error {
	for _, in := range j.Sources() {
		if in.CopyOf == "" || isCopied(c.o.Shards.State(0), in.Topic) {
			continue
		}
		if why := unfitCopy(in.Topic, known[in.Topic], c.o.Region); why != nil {
			return errors.New(strings.Join(why, "; "))
		}
	}
	return nil
}

// isCopied reports whether a pipe writes a topic. state is shard 0.
func isCopied(state *shard.State, topic string) bool {
	return slices.ContainsFunc(pipesOf(state), func(p livePipe) bool { return p.to == topic })
}

// oldestUnread returns the least timestamp of the next records of a topic's partitions from which a generation has taken any. It leaves out
// logs that don't answer.
func (c *Coordinator) oldestUnread(ctx context.Context, g *shard.Generation, topic string) int64 {
	oldest := time.Now().UnixMilli()
	spans, _ := c.ends(ctx, topic)
	for p, offset := range readOffsets(c.o.Shards.State(0), g, c.o.Region)[topic] {
		if offset <= spans[p].Start {
			continue
		}
		if stamp, err := c.stampAt(ctx, p, offset, spans[p].End); err == nil && stamp != log.NoTimestamp {
			oldest = min(oldest, stamp)
		}
	}
	return oldest
}

// withCopies returns the topics as they will be once the region has made those of a job or a pipe: its copies, and the clock.
func withCopies(j *plan.Plan, known map[string]log.Topic) map[string]log.Topic {
	known = maps.Clone(known)
	expect := func(name, of string) {
		if t := known[name]; t.Partitions == 0 && t.Refused == nil && known[of].Partitions > 0 {
			known[name] = log.Topic{Name: name, Partitions: known[of].Partitions}
		}
	}
	for _, in := range j.Sources() {
		if in.CopyOf != "" {
			expect(in.Topic, in.CopyOf)
		} else if copies(j) {
			expect(j.Forwards(), in.Topic)
		} else if in.Clock && notFound(known[in.Topic]) {
			known[in.Topic] = log.Topic{Name: in.Topic, Partitions: 1}
		}
	}
	return known
}
