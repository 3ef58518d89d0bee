package sinks

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// costs are those events of a schedule after which docs/guides/sinks.md, "When rows repeat", promises less.
type costs struct {
	// takeover: a shard may have changed hands other than by a flip that went well. All its rows come again under a higher epoch.
	takeover bool
	// copied are the regions that have taken a whole copy of a state. They send versions again in the same epoch.
	copied []string
	// oldDisks and restored: a region has gone back to an earlier state. forced: a force has left a region alone.
	oldDisks, restored, forced bool
}

// costsOf reads the journal, and the nodes' logs for what only they know.
func costsOf(s *stage.Stage) costs {
	c := costsOfFaults(s.Journal.Faults())
	for _, r := range s.Cluster.DataRegions() {
		if r.Nodes.Logged("took an origin's state") {
			c.copied = append(c.copied, r.Name)
		}
	}
	failedFlip := []string{"its sinks did not confirm", "nobody can tell what was sent before"}
	// Where regions take over by themselves, a slow machine is enough. Elsewhere no crash or cut moves a shard.
	c.takeover = c.takeover || s.Schedule.Topology.TakesOver() || slices.ContainsFunc(failedFlip, s.Logged)
	return c
}

func costsOfFaults(faults []journal.Fault) (c costs) {
	for _, f := range faults {
		c.forced = c.forced || f.Forced
		if f.Forgot != nil {
			c.restored, c.oldDisks = c.restored || f.Forgot.Restored, c.oldDisks || !f.Forgot.Restored
		}
	}
	planned := lists.Count(faults, func(f journal.Fault) bool { return f.Planned })
	disturbedFlip := planned > 0 && planned < len(faults)
	c.takeover = c.forced || c.restored || c.oldDisks || disturbedFlip
	return c
}
