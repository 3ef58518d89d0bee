package setup

import (
	"fmt"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
)

// replication returns the number of replicas that the file asks for, or 0.
func (r *region) replication() int {
	value := member(r.tree, "replication")
	if value == nil {
		return 0
	}
	n, _ := strconv.Atoi(value.Value) // the check of the nodes' files names a mistake
	return n
}

// addFounders makes as many hosts founders as a shard is to have replicas. The nodes' files list the founders, and one that has lost its
// disk finds the region only through the others.
func (r *region) addFounders() {
	founders := lists.Count(r.nodes, func(n *node) bool { return n.entry.Founder })
	for _, n := range r.nodes {
		if !n.entry.Founder && founders < r.replication() {
			n.entry.Founder = true
			founders++
		}
	}
}

// checkReplication refuses more replicas than hosts, which a node's file need not show.
func (b *builder) checkReplication(r *region) {
	if n := len(r.nodes); r.replication() > n {
		b.fail(r.tree, "replication", fmt.Sprintf("at most %d, the number of nodes", n), "replication is %d", r.replication())
	}
}

// checkCopies refuses a deployment that loses its state with one disk, unless the file asks for that.
func (b *builder) checkCopies() {
	regions := b.withData()
	if len(regions) != 1 {
		return
	}
	if r, c := regions[0], regions[0].config(); c.Replication == 1 && r.replication() == 0 && c.Checkpoints.URL == "" {
		b.fail(r.tree, "name", "three nodes, a second region, or checkpoints.url; or replication: 1, to accept that",
			"the only copy of the state would be on one disk of %s", r.Name)
	}
}
