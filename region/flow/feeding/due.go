package feeding

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
)

// Due lists the stages that this shard has rows for, and those on this shard that another one has never fed. Only the shard's state
// decides that, whether or not the feeders run.
func (e *Feeding) Due() (list []stall.Observation) {
	for _, whole := range e.c.Replica.State().Generations() {
		for outlet, box := range whole.Feeders() {
			edge := whole.Edge(box.Feeds)
			g, fed := whole.For(outlet), whole.Stage(edge.To)
			work := stall.Work{Generation: g.ID, Kind: stall.Stage, Subject: stageName(fed)}
			part := stall.Part{Work: work, Number: uint64(edge.Number) << 32} // a stage may have several feeders
			if from, has := fed.SlowestFeeder(); !has && g.Fed() {
				cause := fmt.Sprintf("it waits for shard %d", from)
				if limit, lacks := fed.Lacks(crdt.MinTime); lacks {
					cause += ", which withholds rows because " + limit.String()
				}
				list = append(list, stall.Observation{Part: stall.Part{Work: work, Number: part.Number + 1 + uint64(from)}, Due: 1, Pace: firstFeed,
					What: "the stage can't be read until every shard has fed it", Cause: cause})
			}
			if ready(g) && hasRows(g) {
				list = append(list, e.observation(feederID{g.ID, outlet}, g, part))
			}
		}
	}
	return list
}

// firstFeed is how long a stage may wait for a shard's first Feed, which may be a whole table. That shard tells sooner if it stalls.
const firstFeed = time.Minute

// observation describes the work of a feeder that has rows. Opening a plan is progress, and so is closing it.
func (e *Feeding) observation(id feederID, g *shard.OutletView, part stall.Part) stall.Observation {
	o := &g.Outbox
	s := stall.Observation{Part: part, Done: 2 * int64(o.Last), Due: stall.Endless,
		What: fmt.Sprintf("rows that have changed (%d)", o.Pending)}
	switch to := goal(g); {
	case to == crdt.MinTime, disowned(g):
		s.What = "all rows"
	case to > o.Full && g.Spec.Window.Kind != keyspace.Global:
		s.What = "windows that end by " + time.UnixMilli(to).UTC().Format(time.RFC3339Nano)
	}
	if o.Open != nil {
		s.Done--
	} else {
		s.Pace = time.Duration(flowOf(g).Every) * time.Millisecond
	}
	f, ok := e.feeders.Runner(id)
	if !ok {
		return s
	}
	s.Steps, s.Pace = f.steps.Total(), max(s.Pace, time.Duration(f.rest.Load()))
	if f.turn.waiting.Load() {
		s.Cause = "it waits for memory that other stages' rows take"
	}
	if cause := f.cause.Load(); cause != nil {
		s.Cause, s.Fails = (*cause).Error(), true
	}
	return s
}
