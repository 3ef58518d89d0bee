package placement

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

// large is a region of many nodes in three zones, whose groups do as they are told. A new replica catches up at the second look.
type large struct {
	t     *testing.T
	table *Table
	Observed
	next int // the number of the next node
}

const largeShards, copyLooks = 1000, 2

func foundLarge(t *testing.T, nodes int) *large {
	w := &large{t: t, Observed: Observed{Up: map[string]bool{}}}
	var all []Node
	for range nodes {
		all = append(all, w.newNode())
	}
	var err error
	w.table, err = Found(all, largeShards, 3)
	if err != nil {
		t.Fatal(err)
	}
	for i, voters := range w.table.Shards {
		g := GroupState{Index: 1, Leader: voters[0]}
		for _, n := range all {
			if votes := slices.Contains(voters, n.ID); votes || i == 0 {
				g.Members = append(g.Members, Member{n.ID, votes, true})
			}
		}
		w.Groups = append(w.Groups, g)
	}
	return w
}

func (w *large) newNode() Node {
	n := node(fmt.Sprintf("n%03d", w.next), fmt.Sprint("z", w.next%3), 1)
	w.Up[n.ID], w.next = true, w.next+1
	return n
}

func (w *large) set(table *Table, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	w.table = table
}

// work is what carrying out plans has taken.
type work struct{ copies, leads, looks int }

// run carries out all plans. It fails if a node takes part in more than two copies at once.
func (w *large) run() (took work) {
	w.t.Helper()
	type copying struct {
		shard    int
		from, to string
		until    int
	}
	var copies []copying
	for ; ; took.looks++ {
		copies = slices.DeleteFunc(copies, func(c copying) bool {
			members := w.Groups[c.shard].Members
			i := slices.IndexFunc(members, func(m Member) bool { return m.ID == c.to })
			if i >= 0 && took.looks >= c.until {
				members[i].Caught = true
			}
			return i < 0 || members[i].Caught
		})
		if next := w.table.Turn(w.Observed); next != nil {
			w.table = next
			continue
		}
		steps := w.table.Next(w.Observed, 2)
		if len(steps) == 0 && len(copies) == 0 {
			break
		}
		for _, s := range steps {
			g := &w.Groups[s.Shard]
			at := slices.IndexFunc(g.Members, func(m Member) bool { return m.ID == s.Node })
			switch s.Op {
			case AddNonvoter:
				g.Members = append(g.Members, Member{ID: s.Node, Caught: s.Shard == 0})
				if s.Shard > 0 { // every node has a copy of shard 0
					took.copies, copies = took.copies+1, append(copies, copying{s.Shard, g.Leader, s.Node, took.looks + copyLooks})
				}
			case Promote, Demote:
				g.Members[at].Voter = s.Op == Promote
			case Remove:
				g.Members = slices.Delete(g.Members, at, at+1)
			case Transfer:
				g.Leader, took.leads = s.Node, took.leads+1
			}
		}
		busy := map[string]int{}
		for _, c := range copies {
			busy[c.from]++
			if busy[c.to]++; max(busy[c.from], busy[c.to]) > 2 {
				w.t.Fatalf("%s or %s takes part in three copies at once: %v", c.from, c.to, copies)
			}
		}
	}
	if w.table.Done != w.table.Plan {
		w.t.Fatalf("plan %d of %d is done", w.table.Done, w.table.Plan)
	}
	return took
}

// check holds what plans have taken to bounds, and then the region to its balance. Every zone has one replica of each shard.
func (w *large) check(what string, most work) {
	w.t.Helper()
	took := w.run()
	replicas, leads := map[string]map[string]int{}, map[string]int{}
	for _, n := range w.table.Present() {
		if replicas[n.Zone] == nil {
			replicas[n.Zone] = map[string]int{}
		}
		replicas[n.Zone][n.ID], leads[n.ID] = 0, 0
	}
	for _, g := range w.Groups {
		leads[g.Leader]++
		for _, m := range g.Members {
			if n, _ := w.table.Node(m.ID); m.Voter {
				replicas[n.Zone][n.ID]++
			}
		}
	}
	even := func(of string, counts map[string]int) {
		w.t.Helper()
		all, sum := slices.Sorted(maps.Values(counts)), 0
		for _, n := range all {
			sum += n
		}
		if sum != largeShards || all[len(all)-1]-all[0] > 1 {
			w.t.Errorf("%s: nodes have %d to %d of %d %s", what, all[0], all[len(all)-1], sum, of)
		}
	}
	even("leaders", leads)
	for zone, counts := range replicas {
		even("replicas in "+zone, counts)
	}
	if _, err := w.table.Encode(); err != nil {
		w.t.Error(err)
	}
	w.t.Logf("%s: %d nodes, %+v", what, len(leads), took)
	if took.copies > most.copies || took.leads > most.leads || took.looks > most.looks {
		w.t.Errorf("%s has taken %+v, want at most %+v", what, took, most)
	}
}

// A node of 200 holds 15 of the 3,000 replicas, and leads 5 shards.
func TestTwoHundredNodesStayBalancedWithFewMoves(t *testing.T) {
	long.Test(t, "it simulates 200 nodes")
	w := foundLarge(t, 63)
	w.check("founding", work{looks: 1})
	for w.next < 199 {
		w.set(w.table.Add(w.newNode(), w.Observed))
	}
	w.check("growing by 136 nodes", work{copies: 2100, leads: 1000, looks: 600}) // they end with 2,050 replicas

	w.set(w.table.Add(w.newNode(), w.Observed))
	w.check("one more node", work{copies: 15, leads: 20, looks: 30})

	w.set(w.table.Remove("n100", w.Observed))
	w.check("removing a node", work{copies: 16, leads: 15, looks: 15})

	const lost = "n007"
	w.Up[lost] = false
	for i := range w.Groups {
		if g := &w.Groups[i]; g.Leader == lost {
			g.Leader = w.table.Shards[i][1]
		}
	}
	w.set(w.table.Remove(lost, w.Observed))
	w.check("removing a lost node", work{copies: 16, leads: 15, looks: 15})

	for i := 150; i < 200; i++ {
		w.set(w.table.Remove(fmt.Sprintf("n%03d", i), w.Observed))
	}
	w.check("shrinking by 50 nodes", work{copies: 770, leads: 400, looks: 200}) // they held 760 replicas
}
