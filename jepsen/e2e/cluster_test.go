package e2e

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/internal/network"
)

// solo is the name of a deployment's only region.
const solo = "solo"

// testCluster, testRegion and node are those of package cluster, with methods that fail the test.
type testCluster struct {
	*cluster.Cluster
	t testing.TB
}

type testRegion struct {
	*cluster.Region
	*deployment
	nodes []*node
}

type node struct {
	*cluster.Node
	t testing.TB
}

// newCluster returns a deployment without regions, of the binary under test.
func newCluster(t testing.TB, shards int) testCluster {
	t.Helper()
	return testCluster{&cluster.Cluster{Name: "rides", Binary: binary(t), Dir: t.TempDir(), Shards: shards}, t}
}

// useProxies links the nodes that are added from now on through a network whose links can be broken.
func (c testCluster) useProxies() {
	c.t.Helper()
	mode := network.Proxies
	if kernel.Running() {
		mode = network.Memory
	}
	proxies, err := network.New(mode, 1)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(proxies.Close)
	c.Network = proxies
}

// addRegion adds a region whose nodes do not run yet. One without brokers is a witness.
func (c testCluster) addRegion(name string, nodes int, kafka ...string) *testRegion {
	c.t.Helper()
	added, err := c.AddRegion(name, 0, kafka...)
	if err != nil {
		c.t.Fatal(err)
	}
	r := &testRegion{Region: added, deployment: &deployment{t: c.t}}
	for i := range nodes {
		r.addNode(nodeName(name, i))
	}
	return r
}

// addSingle adds a region of one node, and returns that node.
func (c testCluster) addSingle(name string, kafka ...string) *node {
	c.t.Helper()
	return c.addRegion(name, 1, kafka...).nodes[0]
}

// newNode returns the only node of a deployment. It does not run yet.
func newNode(t testing.TB, kafka string) *node {
	t.Helper()
	return newCluster(t, 2).addSingle(solo, kafka)
}

// newThreeNodes returns the only region of a deployment. Its nodes do not run yet.
func newThreeNodes(t testing.TB, kafka string) *testRegion {
	t.Helper()
	return newCluster(t, 2).addRegion(solo, 3, kafka)
}

// addNode adds a node that does not run yet. The end of its log is printed if the test fails.
func (r *testRegion) addNode(id string) *node {
	r.t.Helper()
	n, err := r.AddNode(id)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		if r.t.Failed() && n.Process() != nil {
			r.t.Logf("%s said:\n%s", id, lastLines(n.LogFile(), 16<<10))
		}
	})
	r.nodes = append(r.nodes, &node{n, r.t})
	return r.nodes[len(r.nodes)-1]
}

// run runs the nodes that don't run yet.
func (r *testRegion) run() {
	r.t.Helper()
	for _, n := range r.nodes {
		n.run()
	}
}

// start runs all nodes, waits until they are ready, and talks to them from then on.
func (r *testRegion) start() {
	r.t.Helper()
	r.run()
	for _, n := range r.nodes {
		n.ready()
	}
	r.talkTo(r.nodes...)
}

// talkTo makes some nodes the endpoints of the region.
func (r *testRegion) talkTo(nodes ...*node) {
	e := regionEndpoints{Kafka: r.Kafka}
	for _, n := range nodes {
		e.GRPC, e.HTTP = append(e.GRPC, n.GRPC), append(e.HTTP, n.HTTP)
	}
	r.Regions = map[string]regionEndpoints{r.Name: e}
}

// lose kills all nodes at once, and removes their disks.
func (r *testRegion) lose() {
	r.t.Helper()
	r.Nodes.Kill()
	for _, n := range r.nodes {
		n.lose()
	}
}

// config writes the node's configuration and returns its file.
func (n *node) config() string {
	n.t.Helper()
	name, err := n.WriteConfig()
	if err != nil {
		n.t.Fatal(err)
	}
	return name
}

// run runs the node until the test ends. It does not wait until the node is ready.
func (n *node) run() {
	n.t.Helper()
	if err := n.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { n.Kill() }) // one that stops hands over to others, which end as well
}

// ready waits until the node is ready.
func (n *node) ready() {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readyWithin)
	defer cancel()
	if err := n.AwaitReady(ctx); err != nil {
		n.t.Fatal(err)
	}
}

// start runs the node and waits until it is ready.
func (n *node) start() {
	n.t.Helper()
	n.run()
	n.ready()
}

// startRefused runs the node, which is to refuse with status 1 and one line that holds want.
func (n *node) startRefused(want ...string) {
	n.t.Helper()
	watershed(n.t, nil, "node", "--config", n.config()).refused(n.t, 1, want...)
}

// stop ends the node cleanly.
func (n *node) stop() {
	n.t.Helper()
	if err := errors.Join(n.Stop(stopWithin), n.Process().Err()); err != nil { // Stop passes over one that has crashed
		n.t.Errorf("%s did not stop cleanly: %v", n.ID, err)
	}
}

// restart stops and starts nodes, one after the other. Each then has the configuration of the cluster as it is now.
func restart(nodes ...*node) {
	for _, n := range nodes {
		n.t.Helper()
		n.stop()
		n.start()
	}
}

// lose kills the node and removes its disk.
func (n *node) lose() {
	n.t.Helper()
	n.Kill()
	if err := os.RemoveAll(n.Data); err != nil {
		n.t.Fatal(err)
	}
}

// lives asserts that the node runs and answers.
func (n *node) lives() {
	n.t.Helper()
	if !n.Runs() {
		n.t.Fatalf("%s has ended: %v", n.ID, n.Process().Err())
	}
	if err := n.Ready(n.t.Context()); err != nil {
		n.t.Error(err)
	}
	must(n.t, "job", "list", "--endpoint", n.GRPC)
}
