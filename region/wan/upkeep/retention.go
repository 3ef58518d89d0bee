package upkeep

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// eventClock is the time by which a generation's retention counts. Only events move it. The watermark also moves when a source becomes
// idle, and with tables: if retention followed that, the events after a pause could find their windows gone.
type eventClock struct {
	sum    int64 // of the watermarks of the sources of events; it changes when one of them moves
	active int64 // the least of those that were not idle when one last moved
	passed int64 // the least of all that have had an event
}

// readClock returns a generation's clock as if one of its sources had just moved.
func readClock(g *shard.Generation, members []crdt.RegionID) eventClock {
	c := eventClock{active: crdt.MaxTime, passed: crdt.MaxTime}
	for _, origin := range members {
		for st := range g.Sources(origin) {
			if g.Plan.Sources()[st.Source.Input].Table || st.Superseded() {
				continue
			}
			watermark := st.Point.Watermark
			if !st.Idle {
				c.active = min(c.active, watermark)
			}
			if watermark != crdt.MinTime {
				c.sum += watermark
				c.passed = min(c.passed, watermark)
			}
		}
	}
	return c
}

func (c eventClock) time() int64 {
	time := int64(crdt.MinTime)
	for _, t := range []int64{c.active, c.passed} {
		if t != crdt.MaxTime { // else there is no such source
			time = max(time, t)
		}
	}
	return time
}

// followEvents moves the clocks of the generations whose windows end. A new leader waits for an event before it leaves out idle sources.
func (d *Decider) followEvents(s *Observation) {
	clocks := map[crdt.GenerationID]eventClock{}
	for _, g := range s.State.Generations() {
		if !g.Plan.Last().Needs().Order { // it is global
			continue
		}
		c := readClock(g, g.Among(s.Members))
		switch last, known := d.clocks[g.ID]; {
		case !known:
			c.active = crdt.MinTime
		case c.sum == last.sum:
			c.active = last.active
		}
		clocks[g.ID] = c
	}
	d.clocks = clocks
}

// retained returns the highest horizon that a generation's events allow, if the watermark is ahead of them. Otherwise the floors decide.
func (d *Decider) retained(g *shard.Generation) int64 {
	if c, ok := d.clocks[g.ID]; ok && c.time() < g.Watermark {
		return g.HorizonAt(c.time())
	}
	return crdt.MaxTime
}
