package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Operations on a region whose nodes come and go. The nodes are named m1, m2 and so on.

// found starts a region with a node in each of some zones. more is for the configuration of every node.
func found(t testing.TB, kafka string, shards int, more string, zones ...string) *testRegion {
	t.Helper()
	r := newCluster(t, shards).addRegion(east, 0, kafka)
	r.More = more
	for i, zone := range zones {
		r.addNode(fmt.Sprint("m", i+1)).Zone = zone
	}
	r.start()
	return r
}

// newcomer adds a node that is to join the region. It neither runs nor is admitted.
func (r *testRegion) newcomer() *node {
	r.t.Helper()
	n := r.addNode(fmt.Sprint("m", len(r.nodes)+1))
	n.Join = true
	return n
}

// admin runs `watershed node` and what comes after it, for as long as a test may wait.
func (r *testRegion) admin(args ...string) {
	r.t.Helper()
	must(r.t, append(append([]string{"node"}, args...), append(r.endpoint(east), "--timeout", settleWithin.String())...)...)
}

// add starts a node more and admits it; it may not be active yet.
func (r *testRegion) add() *node {
	r.t.Helper()
	n := r.newcomer()
	n.run()
	r.admin(append([]string{"add", n.ID}, n.reach()...)...)
	return n
}

// reach are the flags that say where a node is.
func (n *node) reach() []string {
	return []string{"--raft", n.Raft, "--grpc", n.GRPC, "--http", n.HTTP}
}

// carried waits until every plan is carried out, with these nodes active and no others there.
func (r *testRegion) carried(nodes ...*node) {
	r.t.Helper()
	var want []string
	for _, n := range nodes {
		want = append(want, n.ID+" active")
	}
	slices.Sort(want)
	r.talkTo(nodes...)
	await(r.t, settleWithin, "all plans to be carried out", func() (bool, string) {
		answer, err := r.topology(east)
		if err != nil {
			return false, err.Error()
		}
		region := answer.GetRegions()[0]
		var is []string
		for _, x := range region.GetNodes() {
			is = append(is, x.GetId()+" "+x.GetState())
		}
		p := region.GetPlacement()
		return slices.Equal(is, want) && p.GetDone() == p.GetPlan(), fmt.Sprintf("%v, plan %d of %d: %v", is, p.GetDone(), p.GetPlan(), region.GetShards())
	})
}

// leads returns the node that leads a shard.
func (r *testRegion) leads(shard uint32) (leader *node) {
	r.t.Helper()
	await(r.t, settleWithin, "a leader", func() (bool, string) {
		answer, err := r.topology(east)
		if err != nil {
			return false, err.Error()
		}
		for _, s := range answer.GetRegions()[0].GetShards() {
			for _, n := range r.nodes {
				if s.GetShard() == shard && s.GetLeader() == n.ID {
					leader = n
				}
			}
		}
		return leader != nil, "none"
	})
	return leader
}

// crash kills a node at once and starts it again.
func (n *node) crash() {
	n.t.Helper()
	n.Kill()
	n.run()
}

// remove has a node removed, waits until its process has ended with the reason, and throws its disk away.
func (r *testRegion) remove(n *node, stay ...*node) {
	r.t.Helper()
	r.talkTo(stay...)
	r.admin("remove", n.ID, "--wait")
	r.carried(stay...)
	n.turnedAway()
	n.lose()
}

// turnedAway waits until a node's process has ended since the node was removed.
func (n *node) turnedAway() {
	n.t.Helper()
	err := wait(n.Process())
	if said := n.Output(); err == nil || err.Error() != "exit status 4" || !strings.Contains(said, "node "+n.ID+" of "+east+" was removed from the region") {
		n.t.Fatalf("%s ended with %v:\n%s", n.ID, err, said)
	}
}

// voters lists who votes on each shard.
func (r *testRegion) voters() (all [][]string) {
	r.t.Helper()
	answer, err := r.topology(east)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, s := range answer.GetRegions()[0].GetShards() {
		all = append(all, slices.Sorted(slices.Values(s.GetVoters())))
	}
	return all
}
