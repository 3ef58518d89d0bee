package outlet

import (
	"cmp"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// repairFormat is the shard format from which sinks that can be read are repaired.
const repairFormat = 13

// Costs are those events of a schedule after which docs/reference/delivery.md promises less.
type Costs struct {
	// Takeover: a shard was seen to change hands other than by a flip that went well. Rows may come again under a higher epoch.
	Takeover bool
	// Copied are the regions that have taken a whole copy of a state. They may send versions again in the same epoch.
	Copied []string
	// OldDisks and Restored: a region has gone back to an earlier state. Forced: a force has left a region alone.
	OldDisks, Restored, Forced bool
	// Removed are the regions that have left. Abandoned: one of them by force.
	Removed   []string
	Abandoned bool
	// Repairs: in the end a format with repairs is in force. AlwaysRepairs: it was from the start.
	Repairs, AlwaysRepairs bool
}

// CostsOf reads the journal, and the nodes' logs for what only they know.
func CostsOf(s *stage.Stage) Costs {
	c := costsOfFaults(s.Journal.Faults())
	c.AlwaysRepairs = s.Formats[0] >= repairFormat
	c.Repairs = s.Formats[1] >= repairFormat
	c.Removed = cluster.Names(s.Cluster.With(cluster.Removed))
	for _, r := range s.Cluster.LogRegions() {
		if r.Nodes.Logged("took an origin's state") {
			c.Copied = append(c.Copied, r.Name)
		}
	}
	var logs strings.Builder
	for _, file := range s.Cluster.LogFiles() {
		text, _ := os.ReadFile(file) // the play reports a log that can't be read
		logs.Write(text)
	}
	c.Takeover = c.Takeover || showsTakeover(logs.String())
	return c
}

func costsOfFaults(faults []journal.Fault) (c Costs) {
	for _, f := range faults {
		c.Forced = c.Forced || f.Forced
		c.Abandoned = c.Abandoned || f.Abandoned
		if f.Forgot != nil {
			c.Restored = c.Restored || f.Forgot.Restored
			c.OldDisks = c.OldDisks || !f.Forgot.Restored
		}
	}
	c.Takeover = c.Forced || c.Restored || c.OldDisks
	return c
}

var (
	// failedFlip is logged when a flip does not pass on what was sent.
	failedFlip = regexp.MustCompile(`its sinks did not confirm|nobody can tell what was sent before`)
	// newEpoch is logged by each new owner of a shard, and once more if it has the shard by a flip.
	newEpoch = regexp.MustCompile(`ownership: .*shard=(\d+) what=(began|flip-done) epoch="?(\d+)@(\d+)`)
)

// showsTakeover reports whether the logs of all nodes have an epoch that follows another member's without a flip, or a failed flip.
func showsTakeover(logs string) bool {
	type epoch struct {
		shard, member string
		counter       int
	}
	flipped := map[epoch]bool{}
	for _, line := range newEpoch.FindAllStringSubmatch(logs, -1) {
		counter, _ := strconv.Atoi(line[3]) // it is digits
		e := epoch{line[1], line[4], counter}
		flipped[e] = flipped[e] || line[2] == "flip-done"
	}
	const founder = "1"
	owners := map[string]string{}
	for _, e := range slices.SortedFunc(maps.Keys(flipped), func(a, b epoch) int { return a.counter - b.counter }) {
		if e.member != cmp.Or(owners[e.shard], founder) && !flipped[e] {
			return true
		}
		owners[e.shard] = e.member
	}
	return failedFlip.MatchString(logs)
}
