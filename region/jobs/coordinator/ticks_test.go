package coordinator

import (
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

func TestNoNewJobWritesToTheClockTopic(t *testing.T) {
	for _, content := range []plan.Content{plan.Rows, plan.DeadLetters, plan.Records, plan.SetAside} {
		writer := func(name, topic string) *plan.Plan {
			p := new(plan.Plan)
			p.Name, p.Outputs = name, []plan.Output{{Content: content, Topic: topic}}
			return p
		}
		running := []*shard.Generation{{Plan: writer("old", plan.ClockTopic)}, {Plan: writer("changed", "out")}}
		for j, allowed := range map[*plan.Plan]bool{
			writer("new", "out"):               true,
			writer("old", plan.ClockTopic):     true,
			writer("new", plan.ClockTopic):     false,
			writer("changed", plan.ClockTopic): false,
		} {
			if err := checkClockOutput(j, running); (err == nil) != allowed {
				t.Errorf("job %s with %+v: %v", j.Name, j.Outputs, err)
			}
		}
	}
}
