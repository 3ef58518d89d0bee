package nemesis

import (
	"errors"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
)

// In these faults the nodes' names are stale, as in a DNS cache: new connections to a node reach another one, and open ones stay.
// Clients and mirrors are spared.
var addressFaults = []Kind{
	{Name: "swap-addresses", About: "nodes restart with each other's addresses, and their names are stale",
		harm: sickens, weight: 2, plan: planSwap, play: swapAddresses},
	{Name: "reuse-address", About: "nodes restart elsewhere, and their stale names lead to those in `to`",
		harm: sickens, takes: twoSides, plan: planReuse, play: reuseAddress},
}

// planSwap chooses two nodes of a region, all its nodes, or nodes of different regions. Half of the faults outlast Raft's timeouts.
func planSwap(p *planner, s *schedule.Step) bool {
	region, nodes := p.region(), p.Topology.Nodes()
	var choices [][]string
	if nodes > 1 {
		i := p.random.Perm(nodes)
		choices = append(choices, []string{nodeOf(region, i[0]), nodeOf(region, i[1])}, []string{region}, []string{owner})
	}
	if len(p.Topology.Voters()) > 1 {
		choices = append(choices, p.twoRegions(), []string{all})
	}
	if len(choices) == 0 {
		return false
	}
	s.On = choices[p.random.IntN(len(choices))]
	if p.random.IntN(2) == 0 {
		s.For = p.between(10*time.Second, 16*time.Second)
	}
	return true
}

// planReuse chooses a node and another one of its region, or two regions.
func planReuse(p *planner, s *schedule.Step) bool {
	if p.Topology.Nodes() > 1 && (len(p.Topology.Voters()) == 1 || p.random.IntN(2) == 0) {
		s.On, s.To = []string{p.node()}, []string{peers}
		return true
	}
	if len(p.Topology.Voters()) == 1 {
		return false
	}
	regions := p.twoRegions()
	s.On, s.To = regions[:1], regions[1:]
	return true
}

// twoRegions chooses two regions, of which one may be the witness.
func (p *planner) twoRegions() []string {
	voters := p.Topology.Voters()
	i := p.random.Perm(len(voters))
	return []string{voters[i[0]], voters[i[1]]}
}

// swapAddresses gives each node the address of the next. The first one stops before the others, so it lacks the last writes, and it
// starts before them, so it may win an election with votes that are not theirs.
func swapAddresses(a *act) error {
	nodes := a.hit()
	if len(nodes) < 2 {
		a.missed("it takes two nodes")
		return nil
	}
	a.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	first, others := nodes[:1], nodes[1:]
	startFirst := a.keepDown(first)
	first.Kill()
	clock.Sleep(a.ctx, a.step.For/4)
	startOthers := a.keepDown(others)
	others.Kill()
	defer a.misdirect(nodes, slices.Concat(others, first))()
	err := startFirst()
	clock.Sleep(a.ctx, a.step.For/2)
	err = errors.Join(err, startOthers())
	clock.Sleep(a.ctx, a.step.For/4)
	return err
}

func reuseAddress(a *act) error {
	nodes, heirs := a.hit(), a.nodes(a.to)
	if len(heirs) == 0 {
		a.missed("it takes a node in `to`")
		return nil
	}
	a.random.Shuffle(len(heirs), func(i, j int) { heirs[i], heirs[j] = heirs[j], heirs[i] })
	start := a.keepDown(nodes)
	nodes.Kill()
	defer a.misdirect(nodes, heirs)()
	clock.Sleep(a.ctx, a.step.For/2)
	err := start()
	clock.Sleep(a.ctx, a.step.For/2)
	return err
}

// misdirect makes each node's name lead to the heir at its place in the list, until mend.
func (a *act) misdirect(nodes, heirs cluster.Nodes) (mend func()) {
	var stale []*network.Impairment
	for i, node := range nodes {
		link := network.Link{LeadsTo: heirs[i%len(heirs)].ID}
		stale = append(stale, a.stage.Network.Impair(a.stage.Cluster.Nodes().IDs(), []string{node.ID}, link))
	}
	return func() {
		var hits int64
		for _, i := range stale {
			i.Mend()
			hits += i.Hits()
		}
		a.sawHits(hits)
	}
}
