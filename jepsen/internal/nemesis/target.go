package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// A step names hosts as REGION, REGION/NUMBER, REGION/leader, REGION/kafka or REGION/mirror, or by one of these words. They are
// resolved when it begins.
const (
	owner    = "owner"    // as a region: the one that owns shard 0
	follower = "follower" // as a region: the next one with data
	leader   = "leader"   // of a region: the node that leads shard 0
	all      = "all"      // all nodes
	peers    = "peers"    // in `to`: the other nodes of the same regions
	rest     = "rest"     // in `to`: all other nodes
	webhook  = "webhook"
)

// hosts says what a kind of fault can hit.
type hosts int

const (
	someNodes hosts = iota
	spareNode       // one node of a region that can do without it
	oneRegion
	someServers
	twoSides // any hosts in `on` and in `to`
	nothing
)

func (h hosts) check(t schedule.Topology, step schedule.Step) error {
	switch {
	case h == nothing && len(step.On) > 0:
		return errors.New("this fault takes no `on`")
	case h != nothing && len(step.On) == 0, h == twoSides && len(step.To) == 0:
		return errors.New("it names no hosts: a network fault needs `on` and `to`, others `on`")
	case h == spareNode && (len(step.On) > 1 || !strings.Contains(step.On[0], "/") || strings.HasPrefix(step.On[0], schedule.Witness)):
		return errors.New("this fault takes one node of a region with data in `on`, such as us-east/2")
	case h == oneRegion && (len(step.On) > 1 || !isRegion(t, step.On[0]) || step.On[0] == schedule.Witness):
		return errors.New("this fault takes one region with data in `on`")
	}
	for i, name := range slices.Concat(step.On, step.To) {
		region, part, _ := strings.Cut(name, "/")
		number, _ := strconv.Atoi(part)
		node := name == all || isRegion(t, region) && (part == "" || part == leader || number == 1 || region != schedule.Witness && number > 0 && number <= t.Nodes())
		regional := isRegion(t, region) && region != schedule.Witness && (part == schedule.Kafka || part == schedule.Mirror)
		server := regional || slices.Contains(schedule.OwnHosts(schedule.Servers), name)
		other := name == network.Clients || name == webhook || i >= len(step.On) && (name == peers || name == rest)
		if anything := h == twoSides || i >= len(step.On); !(node && h != someServers || server && (anything || h == someServers) || other && anything) {
			return fmt.Errorf("it can't hit %.32q in topology %s, whose regions are %s; --help lists the names of hosts", name, t,
				strings.Join(t.Voters(), ", "))
		}
	}
	return nil
}

func isRegion(t schedule.Topology, name string) bool {
	return name == owner || name == follower && len(t.Regions()) > 1 || slices.Contains(t.Voters(), name)
}

// resolve returns the hosts that names stand for now. on are those of the step's `on`, if names are its `to`.
func (n *Nemesis) resolve(ctx context.Context, names, on []string) (found []string) {
	c := n.stage.Cluster
	for _, name := range names {
		region, part, _ := strings.Cut(name, "/")
		r := n.region(ctx, region)
		switch {
		case name == all, name == rest:
			found = append(found, c.Nodes().IDs()...)
		case name == peers:
			for _, node := range n.nodes(on) {
				found = append(found, node.Region.Nodes.IDs()...)
			}
		case r == nil:
			found = append(found, name)
		case part == "":
			found = append(found, r.Nodes.IDs()...)
		case part == leader:
			found = append(found, n.leader(ctx, r))
		case part == schedule.Kafka:
			found = append(found, stage.Broker(r.Name))
		case part == schedule.Mirror:
			found = append(found, stage.Mirror(r.Name))
		default:
			number, _ := strconv.Atoi(part) // Check has seen it
			found = append(found, r.Nodes[number-1].ID)
		}
	}
	slices.Sort(found)
	return slices.DeleteFunc(slices.Compact(found), func(host string) bool { return slices.Contains(on, host) })
}

// region returns the region that a name stands for now, or nil. The last region stands in for a removed one.
func (n *Nemesis) region(ctx context.Context, name string) *cluster.Region {
	switch name {
	case owner:
		return n.owner(ctx)
	case follower:
		return n.next(n.owner(ctx))
	}
	r := n.stage.Cluster.Region(name)
	if r != nil && r.Standing() == cluster.Removed {
		present := n.stage.Cluster.DataRegions()
		return present[len(present)-1]
	}
	return r
}

// next returns the region with data that comes after r.
func (n *Nemesis) next(r *cluster.Region) *cluster.Region {
	regions := n.stage.Cluster.DataRegions()
	return regions[(slices.Index(regions, r)+1)%len(regions)]
}

// nodes returns those of some hosts that are nodes.
func (n *Nemesis) nodes(hosts []string) cluster.Nodes {
	return lists.Filter(n.stage.Cluster.Nodes(), func(node *cluster.Node) bool { return slices.Contains(hosts, node.ID) })
}

// describe names hosts in few words: a region stands for all its nodes.
func (n *Nemesis) describe(hosts []string) string {
	hosts = slices.Clone(hosts)
	for _, r := range n.stage.Cluster.Regions {
		if ids := r.Nodes.IDs(); lists.All(ids, func(id string) bool { return slices.Contains(hosts, id) }) {
			hosts = append(slices.DeleteFunc(hosts, func(h string) bool { return slices.Contains(ids, h) }), r.Name)
		}
	}
	return strings.Join(hosts, ", ")
}
