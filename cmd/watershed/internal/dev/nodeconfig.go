package dev

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

// Sizes for a node that shares its machine with all others.
const (
	workerMemory = 64 << 20
	storeCache   = 32 << 20
	storeTable   = 4 << 20
)

// DefaultLogBytes is the default of Options.LogBytes.
const DefaultLogBytes config.Size = 32 << 20

// takeoverAfter is how long a region must be lost before its sources are continued from their copies. It is short, so that
// nobody has to wait.
const takeoverAfter = config.Duration(2 * time.Second)

// nodeConfig returns the configuration of a node. It dials other regions through the links.
func (d *Deployment) nodeConfig(r *regionLayout, n nodeLayout) config.Config {
	c := config.Config{
		Deployment: "dev", Region: r.Name, Node: n.ID, Data: filepath.Join(d.nodeDir(r.Name, n.ID), "data"),
		Shards: d.layout.Shards, Owner: d.layout.Regions[0].Name,
		Worker:      config.Worker{Memory: workerMemory, FlushInterval: config.Duration(d.options.FlushInterval)},
		Raft:        config.Raft{LogBytes: d.options.LogBytes},
		Store:       config.Store{Cache: storeCache, Table: storeTable},
		Peers:       config.Peers{Fixed: true}, // otherwise nodes could bypass the links, and a cut would have no effect
		Checkpoints: config.Checkpoints{URL: d.options.Checkpoints}, Processors: d.options.Processors, Targets: d.options.Targets,
		Traces: d.options.Traces, HTTP: config.HTTP{API: true},
	}
	c.Kafka, c.Pulsar = d.logOf(r)
	c.Peers.Compression = d.options.Compression
	c.Memory, c.SQL = d.options.Memory, d.options.SQL
	if c.Memory != 0 { // the sizes follow from it
		c.Worker.Memory, c.Store = 0, config.Store{}
	}
	if !r.Witness {
		c.SchemaRegistries, c.Archive.URL = d.options.SchemaRegistries, d.options.Archive
	}
	if lease := 2 * d.options.Delay; lease > time.Second { // the default is too short for this round trip
		c.Ownership.Lease = config.Duration(lease)
	}
	if d.options.Mirror {
		c.Peers.TakeoverAfter = takeoverAfter
	}
	for i, other := range d.layout.Regions {
		c.Regions = append(c.Regions, config.Region{Name: other.Name, Member: uint16(i + 1), GRPC: d.linkTo(r.Name, other.Name),
			Witness: other.Witness})
	}
	if r.Witness {
		c.Store, c.Worker, c.Checkpoints, c.Processors = config.Store{}, config.Worker{}, config.Checkpoints{}, nil
	}
	for _, node := range r.Nodes {
		c.Nodes = append(c.Nodes, config.Node{ID: node.ID, Raft: local(node.Raft), GRPC: local(node.GRPC), HTTP: local(node.HTTP)})
	}
	return c
}

// linkTo lists the addresses where nodes of one region dial those of another. It returns nil within a region.
func (d *Deployment) linkTo(from, to string) []string {
	link, _ := lists.Find(d.layout.Links, func(l linkLayout) bool { return l.From == from && l.To == to })
	return lists.Map(link.Ports, local)
}

// writeConfig writes a node's configuration and returns the name of the file.
func (d *Deployment) writeConfig(r *regionLayout, n nodeLayout) (string, error) {
	dir := d.nodeDir(r.Name, n.ID)
	c := d.nodeConfig(r, n)
	var err error
	c.TLS, c.Access, err = d.certify(dir, secure.Name{Region: r.Name, Role: secure.Node, Name: n.ID})
	if err != nil {
		return "", fmt.Errorf("configure %s: %w", n.ID, err)
	}
	if err := c.Validate(); err != nil {
		return "", fmt.Errorf("configure %s: %w", n.ID, err)
	}
	folders := c.Targets.Folders()
	for _, folder := range lists.SortedKeys(folders) {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return "", fmt.Errorf("create the directory of target %s: %w", folders[folder], err)
		}
	}
	if filepath.IsAbs(c.Archive.URL) {
		if err := os.MkdirAll(c.Archive.URL, 0o755); err != nil {
			return "", fmt.Errorf("create the archive's directory: %w", err)
		}
	}
	name := filepath.Join(dir, "node.yaml")
	if err := writeYAML(name, c); err != nil {
		return "", fmt.Errorf("configure %s: %w", n.ID, err)
	}
	return name, nil
}
