package coordinator

import (
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// mayRead reports whether the region gives a generation sources. Mirrors copy only topics that have some.
func (c *Coordinator) mayRead(g *shard.Generation) bool {
	err := g.Plan.CheckResidency(c.o.Region, c.o.Resident)
	switch {
	case err != nil:
		c.warnings.set(g.ID, []string{err.Error()})
	case g.Dormant():
		c.warnings.set(g.ID, nil)
	}
	return err == nil && !g.Dormant()
}

// forbidden returns a generation's topics as due if the region refuses to read them, so that every region shows why it waits.
func (c *Coordinator) forbidden(g *shard.Generation) []stall.Observation {
	err := g.Plan.CheckResidency(c.o.Region, c.o.Resident)
	if err == nil {
		return nil
	}
	return unread(g, err.Error())
}

// unread returns a job of which the region reads nothing as due.
func unread(g *shard.Generation, why string) []stall.Observation {
	work := stall.Work{Generation: g.ID, Kind: stall.Source, Subject: g.Plan.Sources()[0].Topic}
	return []stall.Observation{{Part: stall.Part{Work: work}, Due: stall.Endless, What: "it is not read", Cause: why, Fails: true}}
}

// assignable reports whether workers get an entry's sources. They go by the entry, so it must have the scope that the shards go by.
func assignable(state *shard.State, e catalog.Entry) bool {
	g := state.Generation(e.Generation)
	return !g.Dormant() && g.Regional() == job.PinsAScope(e.Pinned)
}
