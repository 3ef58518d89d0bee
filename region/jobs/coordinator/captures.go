package coordinator

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Captures knows the tables that jobs read from databases. capturing.Captures implements it.
type Captures interface {
	// Check is Coordinator.Check for those tables.
	Check(ctx context.Context, j *plan.Plan, before ...*plan.Plan) (warnings []string, err error)
	// Warnings says what keeps them from being as their databases have them.
	Warnings(j *plan.Plan) []string
}

func (c *Coordinator) checkCaptures(ctx context.Context, j *plan.Plan, before []*plan.Plan) ([]string, error) {
	if name := c.readOnlyLog(); name != "" && j.Captures() != nil {
		return nil, fmt.Errorf("a capture writes to Kafka, and the log of %s is %s: have Debezium write the table's changes to a topic", c.o.Region, name)
	}
	if c.o.Captures == nil {
		return nil, nil
	}
	return c.o.Captures.Check(ctx, j, before...)
}

func (c *Coordinator) captureWarnings(id crdt.GenerationID) []string {
	if c.o.Captures == nil {
		return nil
	}
	if g := c.o.Shards.State(0).Generation(id); g != nil {
		return c.o.Captures.Warnings(g.Plan)
	}
	return nil
}

// LookAgain has the log asked about its topics at the next tick, since one has just been created.
func (c *Coordinator) LookAgain() { c.topics.clear() }
