package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// ErrTooFew says that fewer nodes are left than a shard has replicas.
var ErrTooFew = errors.New("too few nodes in the region for the number of replicas")

// layout is an assignment in progress.
type layout struct {
	t       *Table
	nodes   []Node         // that may hold replicas, by id
	load    map[string]int // replicas, until all have a place
	perZone int            // replicas of one shard that a zone may hold
}

// assign recomputes every shard's voters. It makes only the moves needed to leave inactive nodes, spread replicas over
// zones, and balance by weight. It depends only on the table.
func (t *Table) assign() error {
	l := &layout{t: t, load: map[string]int{}}
	zones := map[string]bool{}
	for _, n := range t.Nodes {
		if n.State == Active {
			l.nodes = append(l.nodes, n)
			zones[l.zone(n)] = true
		}
	}
	if len(l.nodes) < t.Replication {
		return fmt.Errorf("%w: only %d active nodes would remain, and each shard needs %d replicas; add a node first", ErrTooFew, len(l.nodes), t.Replication)
	}
	l.perZone = l.share(zones)
	for i, voters := range t.Shards {
		t.Shards[i] = l.keep(voters)
	}
	for i := range t.Shards {
		for len(t.Shards[i]) < t.Replication {
			l.fill(i)
		}
	}
	l.level()
	l.levelLeads()
	return nil
}

// zone is a node's zone; a node without one is its own zone.
func (l *layout) zone(n Node) string { return cmp.Or(n.Zone, "node "+n.ID) }

// share is the least number of replicas that one zone must be allowed for all to find a place.
func (l *layout) share(zones map[string]bool) int {
	for most := 1; ; most++ {
		room := 0
		for z := range zones {
			of := lists.Count(l.nodes, func(n Node) bool { return l.zone(n) == z })
			room += min(of, most)
		}
		if room >= l.t.Replication {
			return most
		}
	}
}

func (l *layout) node(id string) (Node, bool) {
	n, ok := l.t.Node(id)
	return n, ok && n.State == Active
}

// keep returns the voters of a shard that may stay, and counts them.
func (l *layout) keep(voters []string) []string {
	var kept []string
	in := map[string]int{}
	for _, id := range voters {
		n, ok := l.node(id)
		if !ok || in[l.zone(n)] == l.perZone || len(kept) == l.t.Replication {
			continue
		}
		in[l.zone(n)]++
		kept = append(kept, id)
		l.load[id]++
	}
	return kept
}

// fits reports whether a shard's replica may be on n, when the one on leaving is gone.
func (l *layout) fits(shard int, n Node, leaving string) bool {
	same := 0
	for _, id := range l.t.Shards[shard] {
		if id == n.ID {
			return false
		}
		if other, _ := l.t.Node(id); id != leaving && l.zone(other) == l.zone(n) {
			same++
		}
	}
	return same < l.perZone
}

// fill puts one more replica of a shard where there is most room.
func (l *layout) fill(shard int) {
	best := -1
	for i, n := range l.nodes {
		if l.fits(shard, n, "") && (best < 0 || l.fuller(l.nodes[best], n) > 0) {
			best = i
		}
	}
	id := l.nodes[best].ID // share made sure of one
	l.t.Shards[shard] = append(l.t.Shards[shard], id)
	l.load[id]++
}

// fuller compares how full nodes would be with one more replica.
func (l *layout) fuller(a, b Node) int {
	return cmp.Compare((2*l.load[a.ID]+1)*b.Weight, (2*l.load[b.ID]+1)*a.Weight)
}

// gain says by how much, times both weights, the sum of load²/weight falls when one goes from a, which has from, to b, which has to. Every
// move that has a gain brings loads nearer to the weights, and there are only so many such moves.
func gain(from int, a *Node, to int, b *Node) int { return (2*from-1)*b.Weight - (2*to+1)*a.Weight }

// level moves replicas, each time the one whose move gains most, until none gains. It reports whether it has moved any.
func (l *layout) level() (moved bool) {
	held, zones := make([][]int, len(l.nodes)), make([]int, len(l.nodes)) // by node: its shards in order; the first node of its zone
	for i, n := range l.nodes {
		held[i], zones[i] = l.t.Of(n.ID), slices.IndexFunc(l.nodes, func(o Node) bool { return l.zone(o) == l.zone(n) })
	}
	// With no room to spare in any zone, replicas move only within theirs. That saves a search of all shards for most pairs.
	bound := len(slices.Compact(slices.Sorted(slices.Values(zones))))*l.perZone == l.t.Replication
	for ; ; moved = true {
		var best struct{ gain, from, to, at int }
		for from := range l.nodes {
			for to := range l.nodes {
				g := gain(len(held[from]), &l.nodes[from], len(held[to]), &l.nodes[to])
				if g <= best.gain || bound && zones[from] != zones[to] {
					continue
				}
				if at := slices.IndexFunc(held[from], func(shard int) bool { return l.fits(shard, l.nodes[to], l.nodes[from].ID) }); at >= 0 {
					best.gain, best.from, best.to, best.at = g, from, to, at
				}
			}
		}
		if best.gain == 0 {
			return moved
		}
		shard, from := held[best.from][best.at], l.nodes[best.from].ID
		l.t.Shards[shard] = append(slices.DeleteFunc(l.t.Shards[shard], func(id string) bool { return id == from }), l.nodes[best.to].ID)
		at, _ := slices.BinarySearch(held[best.to], shard)
		held[best.from], held[best.to] = slices.Delete(held[best.from], best.at, best.at+1), slices.Insert(held[best.to], at, shard)
	}
}

// levelLeads moves leaderships to other voters of their shards, until no such move helps, and no chain of them.
func (l *layout) levelLeads() {
	number := map[string]int{}
	for i, n := range l.nodes {
		number[n.ID] = i
	}
	ls := leads{nodes: l.nodes, led: make([][]int, len(l.nodes))}
	for shard, voters := range l.t.Shards {
		ls.voters = append(ls.voters, lists.Map(voters, func(id string) int { return number[id] }))
		ls.led[number[voters[0]]] = append(ls.led[number[voters[0]]], shard)
	}
	for ls.moveOne() || ls.moveChain() {
	}
	for shard, voters := range ls.voters {
		l.t.Shards[shard] = lists.Map(voters, func(i int) string { return l.nodes[i].ID })
	}
}

// leads says which nodes lead which shards. It names nodes by their places in nodes.
type leads struct {
	nodes  []Node
	voters [][]int // by shard; the first one leads
	led    [][]int // by node
}

// handover names a shard, and one of its voters by its place.
type handover struct{ shard, voter int }

func (l *leads) gain(from, to int) int {
	return gain(len(l.led[from]), &l.nodes[from], len(l.led[to]), &l.nodes[to])
}

// move returns the node that has led the shard before.
func (l *leads) move(h handover) (from int) {
	voters := l.voters[h.shard]
	from, to := voters[0], voters[h.voter]
	voters[0], voters[h.voter] = to, from
	l.led[from], l.led[to] = slices.DeleteFunc(l.led[from], func(shard int) bool { return shard == h.shard }), append(l.led[to], h.shard)
	return from
}

// moveOne makes the one move that gains most; false if none gains.
func (l *leads) moveOne() bool {
	most, best := 0, handover{}
	for shard, voters := range l.voters {
		for i := 1; i < len(voters); i++ {
			if g := l.gain(voters[0], voters[i]); g > most {
				most, best = g, handover{shard, i}
			}
		}
	}
	if most > 0 {
		l.move(best)
	}
	return most > 0
}

// moveChain makes a chain of moves in which each node in between takes one shard and gives another; false if none gains. In a large
// region, a node that leads too many seldom shares a shard with one that leads too few.
func (l *leads) moveChain() bool {
	for first := range l.nodes {
		reached := map[int]handover{first: {}}
		for queue := []int{first}; len(queue) > 0; queue = queue[1:] {
			if last := queue[0]; l.gain(first, last) > 0 {
				for last != first {
					last = l.move(reached[last])
				}
				return true
			}
			for _, shard := range l.led[queue[0]] {
				for i, to := range l.voters[shard] {
					if _, ok := reached[to]; !ok {
						reached[to], queue = handover{shard, i}, append(queue, to)
					}
				}
			}
		}
	}
	return false
}
