package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Due lists the sources whose logs have more than shard 0 holds. It asks the logs itself, since a source may have no worker, or
// one that hangs.
func (c *Coordinator) Due(ctx context.Context) (list []stall.Observation) {
	if !takesRecords(c.o.Shards.State(0), c.o.Region) {
		return nil
	}
	reaches := c.Reaches(ctx)
	state := c.o.Shards.State(0)
	for _, g := range state.Generations() {
		if state.Catalog().Paused(g.ID) || g.Dormant() {
			continue
		}
		if len(state.Catalog().Decided(g.ID)) == 0 {
			list = slices.Concat(list, c.warnings.undescribed(g), c.forbidden(g))
		}
		list = append(list, c.warnings.unbegun(g)...)
		for _, origin := range g.Origins() {
			for at := range g.Sources(origin) {
				log, task := catalog.LogOf(at.Source), Task{g.ID, at.Source}
				if awaitsCutover(state.Catalog(), task) { // the generation's progress tells of its copy
					continue
				}
				reach, told := reaches[log]
				work := c.Status(task)
				if origin != c.o.Region {
					reach, told = Reach{End: work.LogEnd}, true // only the worker of a copy knows one
				}
				if s, due := dueSource(g, *at, work, reach, told); due && state.Catalog().Seal(log) == nil {
					if why, _ := stopped(state.Catalog(), task); why != "" {
						s.Cause, s.Fails = "it is stopped: "+why, true
					}
					s.Cause = state.Catalog().Generation(g.ID).NoteLimit(s.Cause)
					list = append(list, s)
				}
			}
		}
	}
	return list
}

// takesRecords reports whether the region reads its logs, by a state of shard 0.
func takesRecords(state *shard.State, self crdt.RegionID) bool {
	stage, _ := state.Catalog().Region(self)
	return stage <= catalog.Member && !state.Removed()
}

// dueSource compares a source's point with its log's end. A log that does not tell its end may have more, unless the worker has
// found it idle. It is a pure function.
func dueSource(g *shard.Generation, at shard.SourceState, work SourceStatus, reach Reach, told bool) (s stall.Observation, due bool) {
	done, end := reach.Read(at.Point.Offset), reach.End
	if work.Offset <= at.Point.Offset { // only transaction markers follow the point
		done = max(done, work.Read)
	}
	if !told && !work.Idle {
		end = stall.Endless
	}
	if done >= end {
		return s, false
	}
	s = observeSource(g, at.Source, done, end)
	if work.Offset <= at.Point.Offset { // else answers only add to what is not flushed
		s.Steps += work.Answered
	}
	s.Queue, s.Fails = string(g.ID[:])+work.Worker, work.Worker == "" || work.Fails
	switch {
	case work.Worker == "":
		s.Cause = "no worker reads it"
	case work.Offset > at.Point.Offset && work.Reads:
		s.Cause = fmt.Sprintf("worker %s has read to offset %d, but that has not reached shard 0", work.Worker, work.Offset)
	case work.Stopped != "" || work.Waits != "":
		s.Cause = fmt.Sprintf("worker %s says: %s", work.Worker, cmp.Or(work.Stopped, work.Waits))
	default:
		s.Cause = fmt.Sprintf("worker %s gives no reason", work.Worker)
	}
	return s, true
}

// observeSource returns a source that is due in a shard. Its workers pause while its origin's state comes from another region.
func observeSource(g *shard.Generation, s crdt.Source, done, due int64) stall.Observation {
	_, chunks, _ := g.Staged(s.Region)
	return stall.Observation{Part: stall.Part{Work: stall.Work{Generation: g.ID, Kind: stall.Source, Subject: s.Topic}, Source: s},
		Done: done, Due: due, Steps: int64(chunks)}
}

// undescribed returns the topics of a job without sources as due, if that is because the log does not answer.
func (n *warningLog) undescribed(g *shard.Generation) (list []stall.Observation) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, in := range g.Plan.Sources() {
		if n.describeError != "" {
			list = append(list, stall.Observation{Part: stall.Part{Work: stall.Work{Generation: g.ID, Kind: stall.Source, Subject: in.Topic}, Number: uint64(i)},
				Due: stall.Endless, What: "its partitions are not known", Cause: n.describeError})
		}
	}
	return list
}

// Behind lists the region's sources in which a shard is behind shard 0, whose state is first. Workers go on without a shard that
// takes no writes, so Due does not see those. It is a pure function.
func Behind(first, state *shard.State, self crdt.RegionID) (list []stall.Observation) {
	if !takesRecords(first, self) {
		return nil
	}
	for _, g := range state.Generations() {
		ahead := first.Generation(g.ID)
		if ahead == nil || g.Dormant() || first.Catalog().Paused(g.ID) || !first.Catalog().Inheritance(g.ID).CopierOf(self).Done {
			continue
		}
		own := g.Cursor()
		for there := range ahead.Sources(self) {
			if here, _ := own.Point(there.Source); here.Offset < there.Point.Offset && first.Catalog().Seal(catalog.LogOf(there.Source)) == nil {
				s := observeSource(g, there.Source, here.Offset, there.Point.Offset)
				s.Queue = string(g.ID[:])
				list = append(list, s)
			}
		}
	}
	return list
}
