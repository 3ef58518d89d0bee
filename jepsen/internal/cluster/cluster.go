// Package cluster runs regions of `watershed node` processes, as in production. It is the one harness of the partition tests and
// the end-to-end tests.
package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/proto/client"
)

// Cluster is a deployment. Set its fields, add regions and nodes, and start them. A node's configuration is written at each of its
// starts, from the fields as they are then. The methods of Node, and changes of a region's Standing, are safe for concurrent use.
type Cluster struct {
	Name    string           // of the deployment
	Dir     string           // has a folder for each node, with its configuration, log and data
	Binary  string           // that nodes run, unless they have their own
	Env     []string         // of the nodes, beside Environment
	Shards  int              // of each region
	More    string           // further YAML for the configuration of each node that holds data
	Network *network.Network // nil: plain loopback
	Regions []*Region

	authority *authority // nil without TLS
}

// Region is a region of a Cluster.
type Region struct {
	Name    string
	Member  int
	Witness bool
	Added   bool     // it joins a running deployment
	Kafka   []string // brokers
	Pulsar  string   // the YAML of a Pulsar that is its log instead
	More    string   // further YAML for the configuration of each of its nodes
	Nodes   Nodes

	cluster  *Cluster
	standing atomic.Int32
}

// Standing says whether a region is a part of its deployment.
type Standing int32

// The standings.
const (
	Present Standing = iota
	Spare            // it has yet to be added, so no file names it
	Removed          // files still name it
)

// Standing returns whether the region is a part of the deployment now.
func (r *Region) Standing() Standing { return Standing(r.standing.Load()) }

// SetStanding changes it. No node is started or stopped.
func (r *Region) SetStanding(s Standing) { r.standing.Store(int32(s)) }

// AddRegion adds a region with nodes that are named after it, from 1. A region without brokers is a witness.
func (c *Cluster) AddRegion(name string, nodes int, kafka ...string) (*Region, error) {
	r := &Region{Name: name, Member: len(c.Regions) + 1, Witness: len(kafka) == 0, Kafka: kafka, cluster: c}
	c.Regions = append(c.Regions, r)
	for i := range nodes {
		if _, err := r.AddNode(fmt.Sprintf("%s-%d", name, i+1)); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// Region returns a region by its name, or nil.
func (c *Cluster) Region(name string) *Region {
	r, _ := lists.Find(c.Regions, func(r *Region) bool { return r.Name == name })
	return r
}

// With returns the regions that have a standing now.
func (c *Cluster) With(s Standing) []*Region {
	return lists.Filter(c.Regions, func(r *Region) bool { return r.Standing() == s })
}

// DataRegions returns the present regions that are no witnesses.
func (c *Cluster) DataRegions() []*Region {
	return lists.Filter(c.With(Present), func(r *Region) bool { return !r.Witness })
}

// LogRegions returns all regions that have a broker, spare and removed ones too.
func (c *Cluster) LogRegions() []*Region {
	return lists.Filter(c.Regions, func(r *Region) bool { return !r.Witness })
}

// Names returns the names of regions.
func Names(regions []*Region) []string {
	return lists.Map(regions, func(r *Region) string { return r.Name })
}

// Nodes returns the nodes of all present regions.
func (c *Cluster) Nodes() Nodes {
	return slices.Concat(lists.Map(c.With(Present), func(r *Region) Nodes { return r.Nodes })...)
}

// Node returns a node by its id, or nil.
func (c *Cluster) Node(id string) *Node {
	n, _ := lists.Find(c.Nodes(), func(n *Node) bool { return n.ID == id })
	return n
}

// Client returns a client of some nodes that may do everything. The caller closes it.
func (c *Cluster) Client(of Nodes, options ...client.Option) (*client.Client, error) {
	if access := c.Access(); access != "" {
		options = append(options, client.WithAccess(access))
	}
	return client.New(of.Endpoints(), options...)
}

// Command runs a command of watershed as an operator would, with the first node's build, and returns its standard output.
func (c *Cluster) Command(ctx context.Context, endpoints []string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, c.Nodes()[0].Binary(), args...)
	cmd.Env = append(Environment(), "WATERSHED_ENDPOINT="+strings.Join(endpoints, ","), "WATERSHED_ACCESS="+c.Access())
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		lines := strings.Split(strings.TrimSpace(stderr.String()), "\n")
		return nil, fmt.Errorf("watershed %s: %w: %s", strings.Join(args[:min(len(args), 2)], " "), err, lines[len(lines)-1])
	}
	return stdout.Bytes(), nil
}

// Nodes are nodes that are handled together.
type Nodes []*Node

// Endpoints returns their gRPC addresses.
func (ns Nodes) Endpoints() []string { return lists.Map(ns, func(n *Node) string { return n.GRPC }) }

// IDs returns their ids.
func (ns Nodes) IDs() []string { return lists.Map(ns, func(n *Node) string { return n.ID }) }

// Logged reports whether any has logged a text so far.
func (ns Nodes) Logged(text string) bool {
	return slices.ContainsFunc(ns, func(n *Node) bool {
		log, _ := os.ReadFile(n.LogFile()) // a node that never ran has none
		return strings.Contains(string(log), text)
	})
}

// Start starts all that don't run. It does not wait, since none can be ready without a majority.
func (ns Nodes) Start() error { return errors.Join(lists.Map(ns, (*Node).Start)...) }

// AwaitReady waits until all are ready.
func (ns Nodes) AwaitReady(ctx context.Context) error {
	return errors.Join(lists.Concurrently(ns, func(n *Node) error { return n.AwaitReady(ctx) })...)
}

// Kill kills all at once, and returns how many of them ran.
func (ns Nodes) Kill() int {
	return lists.Count(lists.Concurrently(ns, (*Node).Kill), func(ran bool) bool { return ran })
}
