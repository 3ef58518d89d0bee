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
	// TakenOver are the epochs that began so, if nothing else has set Takeover.
	TakenOver []uint64
	// Rewound: a region may have acted on a change of the catalog that did not stay, or without one that was acknowledged. That takes
	// a fork, or a takeover in a format that has no quorum for the catalog.
	Rewound bool
	// Copied are the regions that have taken a whole copy of a state before there were repairs. They may send versions again in the same epoch.
	Copied []string
	// OldDisks and Restored: a region has gone back to an earlier state. Forced: a force has left a region alone.
	OldDisks, Restored, Forced bool
	// Forgot are the times at which regions went back, and how far.
	Forgot []journal.Amnesia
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
		if !c.AlwaysRepairs && r.Nodes.Logged("took an origin's state") {
			c.Copied = append(c.Copied, r.Name)
		}
	}
	var logs strings.Builder
	for _, file := range s.Cluster.LogFiles() {
		text, _ := os.ReadFile(file) // the play reports a log that can't be read
		logs.Write(text)
	}
	c.readLogs(logs.String())
	c.Rewound = c.Forced || c.Restored || c.OldDisks || (c.Takeover && s.QuorumCatalogSince() > 0)
	return c
}

func (c *Costs) readLogs(logs string) {
	c.Takeover = c.Takeover || failedFlip.MatchString(logs)
	if !c.Takeover {
		c.TakenOver = TakenOver(logs)
		c.Takeover = len(c.TakenOver) > 0
	}
}

// TakeoverBetween reports whether a takeover may have made an owner in one epoch repeat what was sent in another.
func (c Costs) TakeoverBetween(first, again uint64) bool {
	if len(c.TakenOver) == 0 {
		return c.Takeover
	}
	return slices.ContainsFunc(c.TakenOver, func(epoch uint64) bool { return min(first, again) <= epoch && epoch <= max(first, again) })
}

// Forgotten reports whether a region may have forgotten one version by the time it sent another.
func (c Costs) Forgotten(first, next Version) bool {
	if first.Arrived == 0 || len(c.Forgot) == 0 {
		return c.Restored || c.OldDisks
	}
	return slices.ContainsFunc(c.Forgot, func(f journal.Amnesia) bool {
		return (f.Everywhere || f.Region == next.Region) && f.To <= next.Arrived
	})
}

func costsOfFaults(faults []journal.Fault) (c Costs) {
	for _, f := range faults {
		c.Forced = c.Forced || f.Forced
		c.Abandoned = c.Abandoned || f.Abandoned
		if f.Forgot != nil {
			c.Forgot = append(c.Forgot, *f.Forgot)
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

// TakenOver returns the epochs in the logs of all nodes that follow another member's without a flip, as rows have them.
func TakenOver(logs string) (epochs []uint64) {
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
			member, _ := strconv.Atoi(e.member) // it is digits
			epochs = append(epochs, uint64(e.counter<<16|member))
		}
		owners[e.shard] = e.member
	}
	return epochs
}
