package nemesis

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// harm is what a kind of fault does to the promise of service.
type harm int

const (
	halts    harm = iota // it is a procedure that stops nodes all over the deployment, so nothing is promised
	harmless             // it may only delay
	kills                // the hosts in `on` are dead
	sickens              // they answer, or come and go, and don't do their work
	severs               // one of two sides counts as dead
	degrades             // one of two sides counts as sick
)

// recovery is how long a host still counts as unwell after its fault is mended. It has to start, and to catch up.
const recovery = 5 * time.Second

// injury is the harm of a fault while it lasts.
type injury struct {
	harm   harm
	on, to []string
}

// explanations returns the sets of hosts whose loss would each explain the injury.
func (i injury) explanations() [][]string {
	switch i.harm {
	case harmless:
		return [][]string{nil}
	case kills, sickens:
		return [][]string{i.on}
	case severs, degrades:
		return [][]string{i.on, i.to}
	}
	return nil
}

// isGray reports whether hosts are sick and not dead. A node that is cut only from a broker or a sink still answers the other nodes.
func (i *injury) isGray(c *cluster.Cluster) bool {
	hasNode := func(side []string) bool {
		return slices.ContainsFunc(c.Regions, func(r *cluster.Region) bool {
			return slices.ContainsFunc(r.Nodes.IDs(), func(id string) bool { return slices.Contains(side, id) })
		})
	}
	if i.harm == severs {
		return !hasNode(i.on) || !hasNode(i.to)
	}
	return i.harm != kills
}

// injure records a harm, until some time after heal.
func (n *Nemesis) injure(i injury) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.injuries = append(n.injuries, &i)
	n.publishHealth(true)
	return func() {
		time.AfterFunc(recovery, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.injuries = slices.DeleteFunc(n.injuries, func(other *injury) bool { return other == &i })
			n.publishHealth(false)
		})
	}
}

func (n *Nemesis) publishHealth(struck bool) {
	h := healthOf(n.stage.Cluster, n.injuries)
	h.Struck = struck
	// An upgrade tests the new build, so the old one is held only to what every release promises.
	if n.builds.Old != "" && n.stage.Verdicts.Of(verdict.Upgrade).Status != verdict.Held && (h.Gray || !h.Whole) {
		h = journal.Health{}
	}
	n.stage.Journal.SetHealth(h)
}

// healthOf promises a service if any explanation of all injuries leaves what it needs. So both sides of a cut must go on by themselves.
func healthOf(c *cluster.Cluster, injuries []*injury) (h journal.Health) {
	explanations := [][]string{nil}
	for _, i := range injuries {
		h.Gray = h.Gray || i.isGray(c)
		var combined [][]string
		for _, earlier := range explanations {
			for _, lost := range i.explanations() {
				combined = append(combined, slices.Concat(earlier, lost))
			}
		}
		explanations = combined
	}
	for _, lost := range explanations {
		addPromises(&h, c, lost)
	}
	slices.Sort(h.Regions)
	slices.Sort(h.Targets)
	h.Regions, h.Targets = slices.Compact(h.Regions), slices.Compact(h.Targets)
	return h
}

// addPromises adds what a deployment promises without some hosts.
func addPromises(h *journal.Health, c *cluster.Cluster, lost []string) {
	isLost := func(host string) bool { return slices.Contains(lost, host) }
	hasMajority := func(r *cluster.Region) bool { return 2*lists.Count(r.Nodes.IDs(), isLost) < len(r.Nodes) }
	well := lists.Filter(c.DataRegions(), func(r *cluster.Region) bool { return hasMajority(r) && !isLost(stage.Broker(r.Name)) })
	voters, votes := len(c.With(cluster.Present)), lists.Count(c.With(cluster.Present), hasMajority)
	targets := append(schedule.OwnHosts(schedule.Servers), webhook)

	h.Regions = append(h.Regions, cluster.Names(well)...)
	h.Whole = h.Whole || (votes == voters && len(well) == len(c.DataRegions()) && !slices.ContainsFunc(targets, isLost) && !isLost(network.Clients))
	h.Reachable = h.Reachable || (!isLost(network.Clients) && (len(well) > 0 || 2*votes > voters))
	if 2*votes > voters && len(well) > 0 {
		targets = append(targets, "", stage.Broker(c.Regions[0].Name)) // a Pulsar there is the sink of all regions
		h.Targets = append(h.Targets, slices.DeleteFunc(targets, isLost)...)
	}
}

// takesOver reports whether a lost region is replaced without an operator, as the deployment is now.
func (n *Nemesis) takesOver() bool { return len(n.stage.Cluster.With(cluster.Present)) > 2 }
