package coordinator

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// checkDeadLetters fails for a new job that would stop at the first record which it skips. A running one gets a warning, so that it can
// still be changed.
func (c *Coordinator) checkDeadLetters(ctx context.Context, j *plan.Plan) (warnings []string, err error) {
	logs, ok := c.o.Logs.(DeadLetters)
	if !ok || !j.UsesRejectedTopic() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	if err = logs.CheckDeadLetters(ctx); err == nil {
		return nil, nil
	}
	err = fmt.Errorf("in %s, %w", c.o.Region, err)
	if _, runs := c.catalog().Serving(j.Name); runs {
		return []string{err.Error()}, nil
	}
	return nil, err
}

// deadLettersElsewhere warns of the other regions that are denied the dead-letter topic.
func deadLettersElsewhere(j *plan.Plan, others []RegionTopics) (warnings []string) {
	for _, r := range others {
		if t := r.Topics[sinks.RejectedTopic]; j.UsesRejectedTopic() && t.Refused != nil && t.Partitions == 0 {
			warnings = append(warnings, fmt.Sprintf("%s may not use topic %s, so the job stops there at the first record that it skips: "+
				"let that region's nodes create it and write to it", r.Region, sinks.RejectedTopic))
		}
	}
	return warnings
}
