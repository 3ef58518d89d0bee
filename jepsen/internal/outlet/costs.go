package outlet

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// Costs are those events of a schedule after which docs/guides/sinks.md, "When rows repeat", promises less.
type Costs struct {
	// Takeover: a shard may have changed hands other than by a flip that went well. All its rows come again under a higher epoch.
	Takeover bool
	// Copied are the regions that have taken a whole copy of a state. They send versions again in the same epoch.
	Copied []string
	// OldDisks and Restored: a region has gone back to an earlier state. Forced: a force has left a region alone.
	OldDisks, Restored, Forced bool
}

// CostsOf reads the journal, and the nodes' logs for what only they know.
func CostsOf(s *stage.Stage) Costs {
	c := costsOfFaults(s.Journal.Faults())
	for _, r := range s.Cluster.DataRegions() {
		if r.Nodes.Logged("took an origin's state") {
			c.Copied = append(c.Copied, r.Name)
		}
	}
	failedFlip := []string{"its sinks did not confirm", "nobody can tell what was sent before"}
	// Where regions take over by themselves, a slow machine is enough. Elsewhere no crash or cut moves a shard.
	c.Takeover = c.Takeover || s.Schedule.Topology.TakesOver() || slices.ContainsFunc(failedFlip, s.Logged)
	return c
}

func costsOfFaults(faults []journal.Fault) (c Costs) {
	for _, f := range faults {
		c.Forced = c.Forced || f.Forced
		if f.Forgot != nil {
			c.Restored, c.OldDisks = c.Restored || f.Forgot.Restored, c.OldDisks || !f.Forgot.Restored
		}
	}
	planned := lists.Count(faults, func(f journal.Fault) bool { return f.Planned })
	disturbedFlip := planned > 0 && planned < len(faults)
	c.Takeover = c.Forced || c.Restored || c.OldDisks || disturbedFlip
	return c
}
