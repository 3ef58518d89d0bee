package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/base/config"
)

const rosterFile = "identities.yaml"

// roster has what was given out and must not change, whatever the order of the operator's file. It forgets no region and no node, so no
// name or number is used twice.
type roster struct {
	Deployment string         `yaml:"deployment"`
	Shards     int            `yaml:"shards"`
	Regions    []*regionEntry `yaml:"regions"`
	Files      []string       `yaml:"files"` // that the last run made; no others are ever deleted
}

type regionEntry struct {
	Name    string       `yaml:"name"`
	Member  uint16       `yaml:"member"`
	GRPC    []string     `yaml:"grpc,omitempty"`
	Witness bool         `yaml:"witness,omitempty"`
	Added   bool         `yaml:"added,omitempty"`
	Removed bool         `yaml:"removed,omitempty"`
	Nodes   []*nodeEntry `yaml:"nodes,omitempty"`
	Pods    int          `yaml:"founding_pods,omitempty"`
	// Targets has a hash of each target. Retargeted counts the runs in which one has changed or gone, which takes a restart.
	Targets    map[string]string `yaml:"targets,omitempty"`
	Retargeted int               `yaml:"retargeted,omitempty"`
}

type nodeEntry struct {
	ID      string `yaml:"id"`
	Host    string `yaml:"host"`
	Data    string `yaml:"data,omitempty"`
	Founder bool   `yaml:"founder,omitempty"`
	Removed bool   `yaml:"removed,omitempty"`
}

// identify gives regions their member numbers and hosts their ids. It refuses what a running deployment can't follow.
func (b *builder) identify(removed []string) error {
	if err := b.readRoster(); err != nil {
		return err
	}
	if b.Deployment != b.roster.Deployment {
		b.fail(b.root, "deployment", "that name, or another --out", "%s holds the deployment %s", b.Dir, b.roster.Deployment)
		return b.mistakes()
	}
	if member(b.root, "shards") == nil { // the default of the first run, which may have been another
		b.Shards = b.roster.Shards
	}
	splits := member(member(b.withData()[0].tree, "checkpoints"), "split") != nil
	if b.Shards != b.roster.Shards && !splits {
		b.fail(b.root, "shards", b.orAnew("the same, or a restore as in docs/operations/more-shards.md"), "shards is %d, and was %d", b.Shards, b.roster.Shards)
	}
	b.roster.Shards = b.Shards
	for _, e := range b.roster.Regions {
		if b.region(e.Name) == nil && !e.Removed {
			e.Removed = true
			b.confirmRemoval(b.root, "region", e.Name, removed)
		}
	}
	for _, r := range b.regions {
		b.identifyRegion(r)
		if r.Kubernetes == nil {
			b.identifyHosts(r, removed)
		} else {
			r.identifyPods()
		}
	}
	slices.SortStableFunc(b.regions, func(x, y *region) int {
		return slices.Index(b.roster.Regions, x.entry) - slices.Index(b.roster.Regions, y.entry)
	})
	return b.mistakes()
}

func (b *builder) readRoster() error {
	path := b.path(rosterFile)
	src, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		b.first = true
		b.roster = roster{Deployment: b.Deployment, Shards: b.Shards}
		return nil
	} else if err != nil {
		return err
	}
	tree, err := config.ReadTree(path, src, "what `watershed init` has written")
	if err != nil {
		return err
	}
	return config.Decode(path, tree, &b.roster)
}

func (b *builder) orAnew(expected string) string {
	return fmt.Sprintf("%s. If nothing is installed yet, delete %s", expected, b.Dir)
}

func (b *builder) confirmRemoval(at *yaml.Node, kind, name string, removed []string) {
	if !slices.Contains(removed, name) {
		b.reader.Fail(at, b.orAnew(fmt.Sprintf("`watershed %s remove %s` first, and then --removed %[2]s", kind, name)), "the %s %s is missing from the file", kind, name)
	}
}

func (b *builder) identifyRegion(r *region) {
	var highest uint16
	for _, e := range b.roster.Regions {
		highest = max(highest, e.Member)
	}
	e, known := lists.Find(b.roster.Regions, func(e *regionEntry) bool { return e.Name == r.Name })
	switch {
	case !known:
		e = &regionEntry{Name: r.Name, Member: highest + 1, Witness: r.Witness, Added: !b.first}
		b.roster.Regions = append(b.roster.Regions, e)
	case e.Removed:
		b.fail(r.tree, "name", "a name that no region has had", "%s was removed", r.Name)
	case e.Witness != r.Witness:
		b.fail(r.tree, "witness", b.orAnew("a new region instead"), "witness of %s was %t", r.Name, e.Witness)
	case (e.Pods > 0) != (r.Kubernetes != nil):
		b.fail(r.tree, "name", b.orAnew("a new region instead"), "%s moves between hosts and kubernetes", r.Name)
	}
	if r.Member != 0 && r.Member != e.Member {
		if r.Member <= highest && !b.first {
			b.fail(r.tree, "member", fmt.Sprintf("%d, or for a restore more than %d", e.Member, highest), "member is %d", r.Member)
		}
		e.Member = r.Member
		r.reborn = true
	}
	e.Added = e.Added || r.Added
	r.entry = e
}

func (b *builder) identifyHosts(r *region, removed []string) {
	founding := len(r.entry.Nodes) == 0 || r.reborn
	var fresh []*node
	for _, n := range r.nodes {
		n.entry, _ = lists.Find(r.entry.Nodes, func(e *nodeEntry) bool { return e.Host == n.Host && !e.Removed })
		if n.entry == nil {
			fresh = append(fresh, n)
		} else if n.ID != "" && n.ID != n.entry.ID {
			b.fail(n.tree, "id", b.orAnew(n.entry.ID), "the id of %s is %s", n.Host, n.ID)
		}
	}
	for _, e := range r.entry.Nodes {
		if !e.Removed && !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.entry == e }) {
			e.Removed = true
			if !founding {
				b.confirmRemoval(r.tree, "node", e.ID, removed)
			}
		}
	}
	for _, n := range fresh {
		if b.roster.hasNode(n.ID) {
			b.fail(n.tree, "id", "an id that no node has had", "the id of %s is %s", n.Host, n.ID)
		}
		n.entry = &nodeEntry{ID: cmp.Or(n.ID, b.roster.nextID(r.entry)), Host: n.Host}
		r.entry.Nodes = append(r.entry.Nodes, n.entry)
	}
	if founding {
		for _, e := range r.entry.Nodes {
			e.Founder = !e.Removed
		}
	}
	slices.SortFunc(r.nodes, func(x, y *node) int {
		return slices.Index(r.entry.Nodes, x.entry) - slices.Index(r.entry.Nodes, y.entry)
	})
	b.checkReplication(r)
	r.addFounders()
	r.entry.GRPC = nil
	for _, n := range r.nodes {
		n.ID = n.entry.ID
		r.entry.GRPC = append(r.entry.GRPC, address(n.Host, grpcPort))
	}
}

func (r *region) identifyPods() {
	// As with hosts, there are as many founders as replicas: see addFounders.
	r.entry.Pods = max(cmp.Or(r.entry.Pods, min(r.Kubernetes.Nodes, 3)), min(r.Kubernetes.Nodes, r.replication()))
	for i := range r.entry.Pods {
		id := fmt.Sprint("watershed-", i)
		r.nodes = append(r.nodes, &node{hostFields: hostFields{ID: id, Host: id + podDomain}, entry: &nodeEntry{Founder: true}})
	}
	r.entry.GRPC = nil
	if r.Kubernetes.Address != "" {
		r.entry.GRPC = []string{address(r.Kubernetes.Address, grpcPort)}
	}
}

func (l *roster) hasNode(id string) bool {
	return slices.ContainsFunc(l.Regions, func(r *regionEntry) bool {
		return slices.ContainsFunc(r.Nodes, func(n *nodeEntry) bool { return n.ID == id })
	})
}

func (l *roster) nextID(r *regionEntry) string {
	for i := len(r.Nodes) + 1; ; i++ {
		if id := fmt.Sprintf("%s-%d", r.Name, i); !l.hasNode(id) {
			return id
		}
	}
}

// recordTargets counts a run in which a node loses a target as it was.
func (r *region) recordTargets() {
	now := map[string]string{}
	for _, n := range r.nodes {
		for kind, targets := range n.config.Targets {
			for _, t := range targets {
				now[n.ID+"/"+kind+"/"+t.Name] = hash(render(treeOf(t.Settings)))
			}
		}
	}
	for name, was := range r.entry.Targets {
		if now[name] != was {
			r.entry.Retargeted++
			break
		}
	}
	r.entry.Targets = now
}

// addRoster comes last, when all files are known.
func (b *builder) addRoster() error {
	before := lists.Filter(b.roster.Files, filepath.IsLocal)
	b.roster.Files = lists.SortedKeys(b.files)
	b.files[rosterFile] = file{text: render(treeOf(b.roster)), hidden: true}
	return b.compare(except(before, b.roster.Files...))
}
