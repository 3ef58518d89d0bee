package lifecycle

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
)

// orderWarnings returns warnings about rows that go from one job to another out of time order, where j is one of the two, or a pipe between them.
func orderWarnings(j *plan.Plan, others []*plan.Plan) (warnings []string) {
	writers := writersOf(append(slices.Clone(others), j))
	for _, reader := range append([]*plan.Plan{j}, others...) {
		for i := range reader.Sources() {
			if !needsOrder(reader, &reader.Sources()[i]) {
				continue
			}
			topic := reader.Sources()[i].Topic
			way := upstreamOf(topic, writers)
			if reader != j && !slices.Contains(way, j) {
				continue
			}
			if why := orderWarning(topic, way); why != "" && len(warnings) < maxNeighbourWarnings {
				warnings = append(warnings, fmt.Sprintf("job %s reads topic %s, which is not in time order, so many of its records may be late: %s",
					reader.Name, topic, why))
			}
		}
	}
	return slices.Compact(warnings)
}

// writersOf returns the jobs and pipes that write rows, by topic.
func writersOf(all []*plan.Plan) map[string][]*plan.Plan {
	writers := make(map[string][]*plan.Plan)
	for _, j := range all {
		for _, topic := range j.Topics(plan.Rows, plan.Records) {
			writers[topic] = append(writers[topic], j)
		}
	}
	return writers
}

// needsOrder reports whether the rows of another job can be late for an input. A record's timestamp is when its row was sent.
func needsOrder(j *plan.Plan, in *plan.Input) bool {
	stage, _ := j.ReaderOf(in.Index)
	return stage.Needs().Order && !in.Table && in.Fields[in.Time.Field].Own != plan.OwnTimestamp
}

// upstreamOf returns the jobs and pipes whose rows reach a topic. A pipe keeps partitions and their order, so it counts with what it reads.
func upstreamOf(topic string, writers map[string][]*plan.Plan) (way []*plan.Plan) {
	for topics := []string{topic}; len(topics) > 0; topics = topics[1:] {
		for _, w := range writers[topics[0]] {
			if slices.Contains(way, w) {
				continue
			}
			if way = append(way, w); !w.Needs().Shards {
				topics = append(topics, w.Sources()[0].Topic)
			}
		}
	}
	return way
}

// orderWarning says why the rows that reach a topic are out of time order, and what to do; "" if they are in order.
func orderWarning(topic string, way []*plan.Plan) string {
	topics := []string{topic}
	var first *plan.Plan
	for _, w := range way {
		if !w.Needs().Shards {
			topics = append(topics, w.Sources()[0].Topic)
			continue
		}
		for _, to := range w.Emit.Topics() {
			if slices.Contains(topics, to) && !slices.Contains(w.Emit.TopicsByShard(), to) {
				return fmt.Sprintf("the shards of job %s write to all partitions of %s, each at its own pace; give that sink %s", w.Name, to, w.SourceMap().ByShard())
			}
		}
		if first != nil {
			return fmt.Sprintf("it gets the rows of the jobs %s and %s, each at its own pace; give each a topic of its own", first.Name, w.Name)
		}
		first = w
	}
	return ""
}
