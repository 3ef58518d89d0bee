package probe

import (
	"slices"
	"time"
)

// A partial partition is a cut between two nodes, in one direction or both, while a third node hears both. Raft sees no reason to
// change a leader then, but neither node can use the shards that the other one leads. The views in the probes reveal it to all three.

// partialAfter is how long a cut must be seen without a break, in addition to Timing.DeadAfter. The others notice that a node has
// stopped or returned at slightly different times, which looks like a cut for a moment.
const partialAfter = 700 * time.Millisecond

// pair is two nodes in the order of their names. The zero pair is none.
type pair [2]string

// cutPair returns the two nodes of a partial partition, by the last probes of the nodes that this one hears. It returns none if more than one
// link is cut: a node that hears nobody, or that nobody hears, is left to Raft and the coordinator.
func (d *Detector) cutPair(now time.Time, own []View) pair {
	if !d.anyDead(now, own) {
		return pair{}
	}
	views := map[string][]View{d.self: own}
	for node, p := range d.peers {
		if !d.overdue(now, node) && !p.last.Stalled {
			views[node] = p.last.Views
		}
	}
	heard := map[string]bool{}
	for _, list := range views {
		for _, v := range list {
			heard[v.Node] = heard[v.Node] || !v.Dead
		}
	}
	var cut pair
	for node, list := range views {
		for _, v := range list {
			if !v.Dead || !heard[v.Node] {
				continue
			}
			found := pair{min(node, v.Node), max(node, v.Node)}
			if cut != (pair{}) && cut != found {
				return pair{}
			}
			cut = found
		}
	}
	for node, list := range views {
		if !slices.Contains(cut[:], node) && hears(list, cut[0]) && hears(list, cut[1]) {
			return cut
		}
	}
	return pair{}
}

// anyDead reports whether this node, or one that it hears, takes some node for dead.
func (d *Detector) anyDead(now time.Time, own []View) bool {
	dead := func(v View) bool { return v.Dead }
	for node, p := range d.peers {
		if slices.ContainsFunc(p.last.Views, dead) && !d.silent(now, node) {
			return true
		}
	}
	return slices.ContainsFunc(own, dead)
}

func hears(views []View, node string) bool { return slices.Contains(views, View{Node: node}) }

// partialPartition decides whether a cut has lasted long enough.
type partialPartition struct {
	cut         pair // at the last tick
	since, last time.Time
}

// see takes the cut that a tick has found. A long pause between ticks starts the wait again, since nothing was seen meanwhile.
func (p *partialPartition) see(now time.Time, cut pair) {
	if cut != p.cut || now.Sub(p.last) > partialAfter/2 {
		p.cut, p.since = cut, now
	}
	p.last = now
}

// nodes returns the nodes that have been cut from each other for partialAfter.
func (p *partialPartition) nodes() pair {
	if p.last.Sub(p.since) < partialAfter {
		return pair{}
	}
	return p.cut
}

// notePartialPartition looks for a partial partition, and logs what has changed. The caller holds p.mu.
func (p *Prober) notePartialPartition(now time.Time, own []View) {
	before := p.mu.partial.nodes()
	p.mu.partial.see(now, p.mu.detector.cutPair(now, own))
	switch nodes := p.mu.partial.nodes(); nodes {
	case before:
	case pair{}:
		p.o.Logger.Info("the partial network partition is no longer seen", "nodes", before[:])
	default:
		p.o.Logger.Warn("partial network partition: two nodes can't reach each other while another node reaches both, so their "+
			"leaderships move; check the network between them", "nodes", nodes[:])
	}
}

// PartlyCutOff reports whether a node is one of the two nodes of a partial partition.
func (p *Prober) PartlyCutOff(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	nodes := p.mu.partial.nodes()
	return slices.Contains(nodes[:], node)
}
