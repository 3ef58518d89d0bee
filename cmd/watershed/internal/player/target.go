package player

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// FaultInjector carries out an order that has no API, on a node, a region or both ends of a link, and returns when it is done.
type FaultInjector func(ctx context.Context, order string, to ...string) error

const (
	// callWithin bounds a call to the deployment.
	callWithin = 5 * time.Second
	// maxEndpoints bounds the nodes that a client gets.
	maxEndpoints = 32
)

// Target is a deployment to run a drill in. Close it in the end. It is safe for concurrent use.
type Target struct {
	Place drill.Topology

	injector  FaultInjector
	kafka     map[string]kafka.Config // by region
	addresses map[string]string       // gRPC, by node
	mu        sync.Mutex
	clients   map[string]*client.Client // by the addresses of their nodes
}

// Connect returns the deployment of the given nodes when all its regions have answered. commands may lack some verbs, and clusters
// some regions: the drill's Check says which ones it needs.
func Connect(ctx context.Context, endpoints []string, commands map[drill.Verb]string, clusters map[string]kafka.Config) (*Target, error) {
	t := &Target{kafka: map[string]kafka.Config{}, addresses: map[string]string{}, clients: map[string]*client.Client{}}
	t.injector = t.shell(commands)
	maps.Copy(t.kafka, clusters)
	c, err := t.client(endpoints)
	if err != nil {
		return nil, err
	}
	if err := t.awaitTopology(ctx, c); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// awaitTopology polls the topology until every region has described itself.
func (t *Target) awaitTopology(ctx context.Context, c *client.Client) error {
	return workload.Await(ctx, "look at the deployment", func() (bool, error) {
		top, err := c.Topology(ctx)
		if err != nil {
			return false, err
		}
		t.Place = drill.Topology{Shards: int(top.GetShards())}
		for _, r := range top.GetRegions() {
			region := drill.Region{Name: r.GetName()}
			if r.GetWitness() {
				t.Place.Witness = region.Name
			}
			for _, n := range r.GetNodes() {
				region.Nodes = append(region.Nodes, n.GetId())
				t.addresses[n.GetId()] = n.GetGrpc()
			}
			if len(region.Nodes) == 0 && region.Name != t.Place.Witness {
				return false, fmt.Errorf("region %s does not respond, and a drill needs all regions to begin: %s", r.GetName(), r.GetNote())
			}
			t.Place.Regions = append(t.Place.Regions, region)
			if !r.GetWitness() {
				t.noteKafka(r)
				t.Place.Owner = cmp.Or(t.Place.Owner, mainOwner(r.GetShards()))
			}
		}
		return true, nil
	})
}

// noteKafka takes the brokers that a region names, unless the operator has named some.
func (t *Target) noteKafka(r *watershedv1.Region) {
	switch {
	case len(t.kafka[r.GetName()].Brokers) > 0:
	case len(r.GetBrokers()) > 0:
		t.kafka[r.GetName()] = kafka.Config{Brokers: r.GetBrokers()}
	default:
		t.Place.NoKafka = append(t.Place.NoKafka, r.GetName())
	}
}

// mainOwner returns the region that owns most shards.
func mainOwner(shards []*watershedv1.Shard) (owner string) {
	owns := map[string]int{}
	for _, s := range shards {
		if region := s.GetOwner(); region != "" {
			owns[region]++
			if owns[region] > owns[owner] {
				owner = region
			}
		}
	}
	return owner
}

// Running returns the deployment that a `watershed dev` runs on a folder.
func Running(ctx context.Context, dir string) (*Target, error) {
	e, err := dev.ReadEndpoints(dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", dev.ErrNotRunning, err)
	}
	return local(ctx, e, func(ctx context.Context, order string, to ...string) error { return dev.Do(ctx, dir, order, to...) })
}

// Of returns a deployment that this process runs. The caller stops it.
func Of(ctx context.Context, d *dev.Deployment) (*Target, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute) // it is already up
	defer cancel()
	return local(ctx, d.Endpoints(), d.Do)
}

func local(ctx context.Context, e dev.Endpoints, injector FaultInjector) (*Target, error) {
	var endpoints []string
	clusters := map[string]kafka.Config{}
	for name, r := range e.Regions {
		clusters[name] = kafka.Config{Brokers: r.Kafka}
		endpoints = append(endpoints, r.GRPC...)
	}
	t, err := Connect(ctx, endpoints, nil, clusters)
	if err != nil {
		return nil, err
	}
	t.Place.Hands, t.injector = true, injector
	for name, r := range e.Regions {
		region, _ := t.Place.Region(name)
		for i, node := range region.Nodes[:min(len(region.Nodes), len(r.GRPC))] {
			t.addresses[node] = r.GRPC[i] // direct addresses, not links that may be cut
		}
	}
	return t, nil
}

// shell returns a FaultInjector that runs an operator's own commands. They get a node in $NODE and the host of its address in $HOST, a
// region in $REGION, or the ends of a link in $REGION and $OTHER.
func (t *Target) shell(commands map[drill.Verb]string) FaultInjector {
	return func(ctx context.Context, order string, to ...string) error {
		cmd := exec.CommandContext(ctx, "sh", "-c", commands[drill.Verb(order)])
		host, _, _ := net.SplitHostPort(t.addresses[to[0]])
		cmd.Env = append(os.Environ(), "NODE="+to[0], "HOST="+host)
		switch drill.Verb(order) {
		case drill.Cut, drill.Heal:
			cmd.Env = append(os.Environ(), "REGION="+to[0], "OTHER="+to[1])
		case drill.Block, drill.Unblock:
			cmd.Env = append(os.Environ(), "REGION="+to[0])
		}
		cmd.WaitDelay = callWithin
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("the fault injection command for %s failed: %w: %s", order, err, lastLine(out))
		}
		return nil
	}
}

func lastLine(out []byte) string {
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

// client returns a client for nodes, which it tries in the given order. The Target closes it.
func (t *Target) client(addresses []string) (*client.Client, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := strings.Join(addresses, " ")
	if c := t.clients[key]; c != nil {
		return c, nil
	}
	c, err := client.New(addresses[:min(len(addresses), maxEndpoints)], client.WithPatience(callWithin))
	if err == nil {
		t.clients[key] = c
	}
	return c, err
}

// at returns a client for a region's nodes, except those in without.
func (t *Target) at(region string, without []string) (*client.Client, error) {
	r, _ := t.Place.Region(region)
	var addresses []string
	for _, n := range r.Nodes {
		if !slices.Contains(without, n) {
			addresses = append(addresses, t.addresses[n])
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("the drill can't send a request to region %s, because none of the region's nodes is up", region)
	}
	return t.client(addresses)
}

// from lists the addresses of data nodes for a client in a region: those of its own region come first.
func (t *Target) from(region string) []string {
	var own, others []string
	for _, name := range t.Place.Data() {
		r, _ := t.Place.Region(name)
		for _, n := range r.Nodes {
			if name == region {
				own = append(own, t.addresses[n])
			} else {
				others = append(others, t.addresses[n])
			}
		}
	}
	all := append(own, others...)
	return all[:min(len(all), maxEndpoints)]
}

// Close closes all connections.
func (t *Target) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var all error
	for _, c := range t.clients {
		all = errors.Join(all, c.Close())
	}
	clear(t.clients)
	return all
}
