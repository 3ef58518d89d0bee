package e2e

import (
	"cmp"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/log/embedded"
)

// layout is the shape of a deployment.
type layout struct {
	regions       []string // that hold data; the first one owns all shards
	witness       string
	nodes, shards int
	cuts          bool              // whether regions can be cut apart. All traffic then passes through this process
	more          string            // for the configuration of each node that holds data
	build         string            // that the nodes begin with; "" for the one under test
	brokers       map[string]string // by region; the others get an embedded one
}

// liveCluster is a whole deployment that runs. Its nodes are named by their region and a number from 0.
type liveCluster struct {
	*deployment
	cluster testCluster
	byName  map[string]*testRegion
	network *network.Network // nil without layout.cuts
	cuts    map[[2]string]*network.Impairment
}

// startCluster starts all regions, and waits until every node is ready.
func startCluster(t testing.TB, l layout) *liveCluster {
	t.Helper()
	c := newCluster(t, l.shards)
	c.More, c.Binary = l.more, cmp.Or(l.build, c.Binary)
	if l.cuts {
		c.useProxies()
	}
	live := &liveCluster{&deployment{t, endpoints{map[string]regionEndpoints{}}}, c, map[string]*testRegion{}, c.Network,
		map[[2]string]*network.Impairment{}}
	for _, name := range l.regions {
		address := l.brokers[name]
		if address == "" {
			address = startEmbedded(t)
		}
		live.byName[name] = c.addRegion(name, l.nodes, address)
	}
	if l.witness != "" {
		live.byName[l.witness] = c.addRegion(l.witness, 1)
	}
	for _, r := range live.byName {
		r.run()
	}
	for name, r := range live.byName {
		r.start()
		live.Regions[name] = r.Regions[name]
	}
	return live
}

// startEmbedded returns the address of a new broker.
func startEmbedded(t testing.TB) string {
	t.Helper()
	b, err := embedded.Start(embedded.Config{})
	noError(t, err)
	t.Cleanup(b.Close)
	return b.Addrs()[0]
}

// declare enters a further region of one node into the configurations that nodes get from their next start. It does not run yet.
func (c *liveCluster) declare(region string) *testRegion {
	c.t.Helper()
	r := c.cluster.addRegion(region, 1, startEmbedded(c.t))
	r.Added, c.byName[region] = true, r
	return r
}

func (c *liveCluster) node(region string, i int) *node { return c.byName[region].nodes[i] }

// killAll kills all nodes of a region at once.
func (c *liveCluster) killAll(region string) { c.byName[region].Nodes.Kill() }

// restartAll starts the dead nodes of a region, and waits until all are ready.
func (c *liveCluster) restartAll(region string) {
	c.t.Helper()
	c.byName[region].start()
}

// cut resets all connections between two regions, and refuses new ones.
func (c *liveCluster) cut(a, b string) {
	for _, way := range [][2]string{{a, b}, {b, a}} {
		c.cuts[way] = c.network.Impair(c.byName[way[0]].Nodes.IDs(), c.byName[way[1]].Nodes.IDs(), network.Link{Reset: true})
	}
}

// heal ends a cut.
func (c *liveCluster) heal(a, b string) {
	c.cuts[[2]string{a, b}].Mend()
	c.cuts[[2]string{b, a}].Mend()
}
