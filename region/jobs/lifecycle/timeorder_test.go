package lifecycle

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestJobsAreWarnedOfRowsOutOfTimeOrder(t *testing.T) {
	parse := func(name, topic, time, window, sink string) *plan.Plan {
		j, err := job.LoadJob(name, fmt.Appendf(nil, `{name: %s, window: %s, emit: {sinks: [{kafka: {topic: %s}}]},
  sources: [{topic: %s, format: json, time: %s, key: [k], aggregates: {n: count()}}]}`, name, window, sink, topic, time))
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	const minutes = "{tumbling: 1m}"
	writer := func(name, sink string) *plan.Plan { return parse(name, "in", "at", minutes, sink) }
	reader := parse("reader", "mid", "window_end", minutes, "out")
	pipe := plan.New(plan.Plan{Name: "pipe", Stages: []*plan.Stage{{Inputs: []plan.Input{{Topic: "before"}}, Body: &plan.Pipe{To: "mid"}}}})
	for name, c := range map[string]struct {
		jobs []*plan.Plan
		want string
	}{
		"by key":             {[]*plan.Plan{reader, writer("a", "mid")}, "job a write to all partitions of mid"},
		"by shard":           {[]*plan.Plan{reader, writer("a", "mid, partition_by: shard")}, ""},
		"through a pipe":     {[]*plan.Plan{reader, pipe, writer("a", "before")}, "job a write to all partitions of before"},
		"by shard, and pipe": {[]*plan.Plan{reader, pipe, writer("a", "before, partition_by: shard")}, ""},
		"two writers":        {[]*plan.Plan{reader, writer("a", "mid, partition_by: shard"), writer("b", "mid, partition_by: shard")}, "a topic of its own"},
		"a global window":    {[]*plan.Plan{parse("reader", "mid", "window_end", "{global: true, every: 1s}", "out"), writer("a", "mid")}, ""},
		"by timestamps":      {[]*plan.Plan{parse("reader", "mid", "$timestamp", minutes, "out"), writer("a", "mid")}, ""},
	} {
		for i, j := range c.jobs { // whichever is applied last
			got := orderWarnings(j, slices.Delete(slices.Clone(c.jobs), i, i+1))
			if c.want == "" && got != nil || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
				t.Errorf("%s: %s is told %q", name, j.Name, got)
			}
		}
		if got := orderWarnings(writer("stranger", "elsewhere"), c.jobs); got != nil {
			t.Errorf("%s: a job that has no part in it is told %q", name, got)
		}
	}
}
