package coordinator

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// upstream is a log whose records come to a job's source through pipes. The source is not idle while any of them is on its way.
type upstream struct {
	pipe    string // the one that reads the log
	log     log.Partition
	through int64 // how far the pipe has written it, if the pipe is idle there; else -1
}

func (u upstream) proto() *regionv1.Upstream {
	return &regionv1.Upstream{Pipe: u.pipe, Topic: u.log.Topic, Partition: u.log.Index, Through: u.through}
}

// livePipe is a pipe with the sources that this region reads for it.
type livePipe struct {
	id      crdt.GenerationID
	job     *plan.Plan
	to      string // the topic that it writes
	sources []catalog.Decided
	remote  bool // its topic exists only in other regions
}

// pipesOf lists the live pipes by name.
func pipesOf(state *shard.State) (list []livePipe) {
	for _, e := range state.Catalog().Jobs() {
		if g := state.Generation(e.Generation); g != nil && !g.Plan.Needs().Shards && !g.Dormant() {
			reg := state.Catalog()
			remote := reg.HasDecided(g.ID) && len(reg.Decided(g.ID)) == 0
			list = append(list, livePipe{g.ID, g.Plan, g.Plan.Forwards(), liveSources(reg, g.ID), remote})
		}
	}
	return list
}

// upstreams returns the logs that feed the region's sources of jobs through pipes. It is a pure function.
func upstreams(pipes []livePipe, tasks []Task, reported map[Task]SourceStatus) map[Task][]upstream {
	if len(pipes) == 0 {
		return nil
	}
	out := map[Task][]upstream{}
	for _, t := range tasks {
		if slices.ContainsFunc(pipes, func(p livePipe) bool { return p.id == t.Generation }) {
			continue // the jobs behind it wait for all pipes before them
		}
		for topics := []string{t.Source.Topic}; len(topics) > 0; topics = topics[1:] {
			for _, p := range pipes {
				if p.to != topics[0] || slices.ContainsFunc(out[t], func(u upstream) bool { return u.pipe == p.job.Name }) {
					continue
				}
				if u, ok := p.feeds(t.Source.Partition, reported); ok {
					out[t], topics = append(out[t], u), append(topics, u.log.Topic)
				}
			}
		}
	}
	return out
}

// feeds says how the pipe stands in the log that it writes to a partition. ok is false if it writes nothing there. A pipe that has no sources yet
// may write to any.
func (p livePipe) feeds(partition int32, reported map[Task]SourceStatus) (u upstream, ok bool) {
	u = upstream{p.job.Name, log.Partition{Topic: p.job.Sources()[0].Topic, Index: partition}, -1}
	i := slices.IndexFunc(p.sources, func(d catalog.Decided) bool { return d.Source.Partition == partition })
	if i < 0 {
		return u, len(p.sources) == 0 && !p.remote
	}
	if s := reported[Task{p.id, p.sources[i].Source}]; s.Idle && s.Stopped == "" {
		u.through = s.Read
	}
	return u, true
}

// pipeProblems returns warnings about what keeps a pipe from running in a region.
func pipeProblems(j *plan.Plan, known map[string]log.Topic, decided []catalog.Decided, region crdt.RegionID) (out []string) {
	name, output := j.Sources()[0].Topic, j.Forwards()
	from, to := known[name], known[output]
	const waits = "the pipe waits, and so do the windows of jobs that read what it writes"
	switch {
	case from.Refused != nil && from.Partitions == 0:
		out = append(out, fmt.Sprintf("topic %s can't be looked at in %s (%s): %s", name, region, from.Refused, waits))
	case from.Partitions == 0:
		out = append(out, fmt.Sprintf("topic %s does not exist in %s: %s", name, region, waits))
	case from.Compacted && !copies(j):
		out = append(out, fmt.Sprintf("topic %s is compacted in %s and cannot be a source (read its copy, which a pipe with `copy: true` writes): %s", name, region, waits))
	case replaced(name, from, decided):
		out = append(out, fmt.Sprintf("topic %s was deleted and made again in %s, or is of another cluster than before: its sources cannot go on",
			name, region))
	case to.Partitions > 0 && to.Partitions < from.Partitions:
		out = append(out, fmt.Sprintf("topic %s has %d partitions in %s, and %s only %d: the others wait until it has as many", name, from.Partitions,
			region, output, to.Partitions))
	}
	if from.SettingsUnknown() {
		out = append(out, unknownSettings(name, from, region, "compaction may remove unread records unnoticed"))
	}
	return append(out, unwritable(j, known, region)...)
}

// withPipes adds those of some plans that are pipes.
func withPipes(pipes []livePipe, plans []*plan.Plan) []livePipe {
	for _, p := range plans {
		if !p.Needs().Shards {
			pipes = append(pipes, livePipe{job: p, to: p.Forwards()})
		}
	}
	return pipes
}

// cycle returns the pipes through which the rows of a pipe would come back to it, or nil.
func cycle(j *plan.Plan, others []livePipe) []string {
	output := j.Forwards()
	ways := map[string][]string{output: {j.Name}} // by topic: the pipes that lead there
	for topics := []string{output}; len(topics) > 0; topics = topics[1:] {
		for _, p := range others {
			if to := p.to; p.job.Name != j.Name && p.job.Sources()[0].Topic == topics[0] && ways[to] == nil {
				ways[to], topics = append(slices.Clone(ways[topics[0]]), p.job.Name), append(topics, to)
			}
		}
	}
	return ways[j.Sources()[0].Topic]
}
