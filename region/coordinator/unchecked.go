package coordinator

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/stall"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/internal/ways"
	"github.com/watershed-db/watershed/region/shard"
)

// A job is rejected if the topic of one of its tables has lost records. A region that did not answer then checks that before it begins
// the job. If records are lost it reads nothing for the job, so no row passes for complete.

// lostRows says why the region does not begin a generation, or returns "".
func (c *Coordinator) lostRows(ctx context.Context, reg *registry.Registry, g *shard.Generation) (string, error) {
	l, _ := reg.Lineage(g.Plan.Name)
	if !slices.Contains(l.Unchecked, c.o.Region) || reg.Generation(g.ID).Number != 1 || len(reg.Decided(g.ID)) > 0 {
		return "", nil
	}
	var topics []string
	for _, in := range g.Plan.UserSources() {
		if inputs := l.InheritanceOf(g.ID).Inputs; inputs != nil && inputs[in.Index].From != plan.NoInput {
			continue
		}
		if topics = append(topics, in.Topic); in.CopyOf != "" {
			topics = append(topics, in.CopyOf)
		}
	}
	if topics == nil {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	found, err := c.LogStarts(ctx, topics)
	if err != nil {
		return "", err
	}
	change := ways.Change{State: c.o.Shards.State(0), Job: g.Plan}
	for _, start := range found.GetStarts() {
		log := crdt.Source{Region: c.o.Region, Topic: start.GetTopic(), Partition: start.GetPartition()}
		log.Incarnation = reg.Current(log)
		change.Starts = append(change.Starts, ways.LogStart{LogOffset: registry.LogOffset{Log: log, Offset: start.GetOffset()}})
	}
	missing := change.MissingRows()
	if missing == "" {
		return "", nil
	}
	return missing + ". Write the records again, as a Debezium snapshot does. Then, or to start without that history, " +
		"apply the job again with --accept-missing-history", nil
}

// setLostRows records the answer of lostRows.
func (n *warningLog) setLostRows(id crdt.GenerationID, why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if why == "" {
		delete(n.lostRows, id)
	} else {
		n.lostRows[id] = why
	}
}

// unbegun returns a job without sources as due, if that is because of lostRows.
func (n *warningLog) unbegun(g *shard.Generation) []stall.Observation {
	n.mu.Lock()
	defer n.mu.Unlock()
	if why := n.lostRows[g.ID]; why != "" {
		return unread(g, why)
	}
	return nil
}
