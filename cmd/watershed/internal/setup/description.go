package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/region/base/config"
)

// description is the operator's file. Names in it become paths and words of scripts, so they are checked before anything else.
type description struct {
	deploymentFields
	reader  strict.Reader
	root    *yaml.Node
	regions []*region
}

type deploymentFields struct {
	Deployment string `yaml:"deployment"`
	Shards     int    `yaml:"shards,omitempty"`
}

type region struct {
	regionFields
	tree      *yaml.Node // its entry, over what the file says of all regions
	nodes     []*node    // in Kubernetes, those that found it
	entry     *regionEntry
	container container
	// reborn says that it has just got a new member number, for a restore. Its nodes may all be new then.
	reborn bool
}

type regionFields struct {
	Name        string            `yaml:"name"`
	Witness     bool              `yaml:"witness,omitempty"`
	Member      uint16            `yaml:"member,omitempty"`
	Added       bool              `yaml:"added,omitempty"`
	Kubernetes  *cluster          `yaml:"kubernetes,omitempty"`
	Topics      topics            `yaml:"topics,omitempty"`
	Logins      logins            `yaml:"logins,omitempty"`
	Principals  principals        `yaml:"principals,omitempty"`
	Environment map[string]string `yaml:"environment,omitempty"`
}

type cluster struct {
	Address string `yaml:"address,omitempty"` // of its load balancer
	Nodes   int    `yaml:"nodes,omitempty"`
}

// topics are patterns: a name, or a prefix and a star.
type topics struct {
	Read   []string `yaml:"read,omitempty"`
	Write  []string `yaml:"write,omitempty"`
	Copies []string `yaml:"copies,omitempty"`
}

// logins are those of a region's log that leave its machines.
type logins struct {
	Mirror *login `yaml:"mirror,omitempty"`
	Drill  *login `yaml:"drill,omitempty"`
}

// login replaces fields of kafka or pulsar.
type login struct {
	Brokers []string     `yaml:"brokers,omitempty"`
	TLS     *config.TLS  `yaml:"tls,omitempty"`
	SASL    *config.SASL `yaml:"sasl,omitempty"`
	Token   string       `yaml:"token,omitempty"`
}

type principals struct {
	Nodes  string `yaml:"nodes,omitempty"`
	Mirror string `yaml:"mirror,omitempty"`
	Drill  string `yaml:"drill,omitempty"`
}

type node struct {
	hostFields
	tree   *yaml.Node // its entry
	entry  *nodeEntry
	file   *yaml.Node
	config config.Config
}

type hostFields struct {
	Host string `yaml:"host"`
	ID   string `yaml:"id,omitempty"`
	Zone string `yaml:"zone,omitempty"`
}

var (
	// settings are the fields of a node's file that the operator may set.
	settings = except(config.Fields(config.Config{}), "deployment", "region", "node", "shards", "regions", "nodes", "join", "advertise", "tls")
	// mirrorSettings are those of a mirror's.
	mirrorSettings = except(config.Fields(config.Mirror{}), "deployment", "region", "kafka", "pulsar", "origins", "relays", "tls", "access")
	// shared may stand at the top of the file, for all regions. A witness takes only ofWitnesses from there.
	shared      = slices.Concat(settings, []string{"topics", "logins", "principals", "environment", "mirror", "helm"})
	ofWitnesses = []string{"data", "owner", "access", "http", "ownership", "peers", "raft", "log", "helm"}

	namePattern     = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
	topicPattern    = regexp.MustCompile(`^([A-Za-z0-9._-]+\*?|\*)$`)
	variablePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
)

func except(all []string, names ...string) []string {
	return lists.Filter(all, func(name string) bool { return !slices.Contains(names, name) })
}

func isHost(s string) bool { return namePattern.MatchString(s) || net.ParseIP(s) != nil }

// defaultShards is for a new deployment whose file names no number. docs/operations/sizing.md gives the reasons.
const defaultShards = 32

func describe(file string, src []byte) (*description, error) {
	root, err := config.ReadTree(file, src, "a deployment with its regions")
	if err != nil {
		return nil, err
	}
	d := &description{reader: strict.Reader{File: file}, root: root}
	d.Shards = defaultShards
	d.checkTree(root)
	if !d.allow(root, "the file", config.Fields(d.deploymentFields), []string{"regions"}, shared) || !decode(d, root, &d.deploymentFields) {
		return nil, d.mistakes()
	}
	if !namePattern.MatchString(d.Deployment) {
		d.fail(root, "deployment", "letters, digits, dots, dashes and underscores", "deployment is %q", d.Deployment)
	}
	for _, entry := range d.list(root, "regions", "a list of regions, each with name, hosts and kafka") {
		d.addRegion(entry)
	}
	if d.mistakes() == nil && len(d.withData()) == 0 {
		d.fail(root, "regions", "a region that holds data", "there is only a witness")
	}
	return d, d.mistakes()
}

func (d *description) addRegion(entry *yaml.Node) {
	r := new(region)
	if !d.allow(entry, "a region", config.Fields(r.regionFields), []string{"hosts"}, shared) || !decode(d, only(entry, "name", "witness"), &r.regionFields) {
		return
	}
	r.tree = merge(only(d.root, shared...), entry)
	if r.Witness {
		r.tree = merge(only(d.root, ofWitnesses...), entry)
	}
	if !decode(d, r.tree, &r.regionFields) {
		return
	}
	if crdt.RegionID(r.Name).Validate() != nil || !namePattern.MatchString(r.Name) || d.region(r.Name) != nil {
		d.fail(entry, "name", "a unique name of a-z, 0-9 and dashes", "a region is called %q", r.Name)
	}
	d.regions = append(d.regions, r)
	d.checkRegion(r)
	if r.Kubernetes != nil {
		d.checkCluster(r)
		r.container = d.readContainer(r)
		return
	}
	for _, host := range d.list(entry, "hosts", "a list of the region's machines, or the field kubernetes") {
		d.addHost(r, host)
	}
}

func (d *description) checkRegion(r *region) {
	for _, topic := range slices.Concat(r.Topics.Read, r.Topics.Write, r.Topics.Copies) {
		if !topicPattern.MatchString(topic) {
			d.fail(r.tree, "topics", "a topic's name, or a prefix with * at its end", "topics has %q", topic)
		}
	}
	for name, value := range r.Environment {
		if !variablePattern.MatchString(name) || strings.ContainsAny(value, "'\n\r") {
			d.fail(r.tree, "environment", "a variable's name, and one line without single quotes", "environment has a wrong entry %q", name)
		}
	}
	if m := member(r.tree, "mirror"); m != nil && m.Value != "false" {
		d.allow(m, "mirror", mirrorSettings, []string{"renewed"})
	}
	if values := member(r.tree, "helm"); values != nil && (!isMapping(values) || len(only(values, "config", "replicas").Content) > 0) {
		d.reader.Fail(values, "a mapping with values of the chart, other than config and replicas", "helm has an invalid value")
	}
}

func (d *description) checkCluster(r *region) {
	k := r.Kubernetes
	if k.Nodes == 0 && r.Witness {
		k.Nodes = 1
	} else if k.Nodes == 0 {
		k.Nodes = 3
	}
	alone := len(member(d.root, "regions").Content) == 1
	switch {
	case member(r.tree, "hosts") != nil:
		d.fail(r.tree, "hosts", "one of them", "%s has both hosts and kubernetes", r.Name)
	case member(r.tree, "data") != nil:
		d.fail(r.tree, "data", "data: null in that region, since a pod keeps only its volume", "%s has both data and kubernetes", r.Name)
	case k.Nodes < 1 || k.Nodes > config.MaxNodes:
		d.fail(r.tree, "kubernetes", fmt.Sprint("1 to ", config.MaxNodes), "kubernetes.nodes is %d", k.Nodes)
	case !isHost(k.Address) && (k.Address != "" || !alone):
		d.fail(r.tree, "kubernetes", "the name of its load balancer, without a port", "kubernetes.address is %q", k.Address)
	}
}

func (d *description) addHost(r *region, entry *yaml.Node) {
	if entry.Kind == yaml.ScalarNode {
		entry = placed(mapping("host", entry), entry)
	}
	n := &node{tree: entry}
	if !d.allow(entry, "a host", config.Fields(n.hostFields), except(settings, "residency")) || !decode(d, entry, &n.hostFields) {
		return
	}
	taken := func(r *region) bool {
		return slices.ContainsFunc(r.nodes, func(other *node) bool { return strings.EqualFold(other.Host, n.Host) })
	}
	switch {
	case !isHost(n.Host):
		d.fail(entry, "host", "a name or an IP address, without a port", "a host is %q", n.Host)
	case slices.ContainsFunc(d.regions, taken):
		d.fail(entry, "host", "a separate machine for each node", "%s is listed twice", n.Host)
	case n.ID != "" && !namePattern.MatchString(n.ID):
		d.fail(entry, "id", "letters, digits, dots, dashes and underscores", "id is %q", n.ID)
	}
	r.nodes = append(r.nodes, n)
}

// checkTree refuses what merging would hide: a field that is there twice, or one without a value, such as a bare `tls:`.
func (d *description) checkTree(n *yaml.Node) {
	seen := map[string]bool{}
	for name, value := range members(n) {
		if seen[name.Value] {
			d.reader.Fail(name, "each field once", "duplicate %q", name.Value)
		}
		if value.ShortTag() == "!!null" && value.Value == "" {
			d.reader.Fail(name, "a value, or null to remove the field", "%s is empty", name.Value)
		}
		seen[name.Value] = true
	}
	for _, child := range n.Content {
		d.checkTree(child)
	}
}

// allow refuses other fields than those of some lists, and reports whether m is a mapping.
func (d *description) allow(m *yaml.Node, what string, fields ...[]string) bool {
	known := slices.Concat(fields...)
	const expected = "fields as in deploy/deployment.yaml"
	if !isMapping(m) {
		d.reader.Fail(m, expected, "%s is not a mapping", what)
	}
	for name := range members(without(m, known...)) {
		d.reader.Fail(name, expected, "%s can't have the field %q%s", what, name.Value, strict.DidYouMean(name.Value, known))
	}
	return isMapping(m)
}

// decode fills a struct from those members of a mapping that it has fields for.
func decode[T any](d *description, m *yaml.Node, into *T) bool {
	return d.passes(config.Decode(d.reader.File, only(m, config.Fields(*into)...), into))
}

// list returns the items of a field that must have some.
func (d *description) list(m *yaml.Node, name, expected string) []*yaml.Node {
	if list := member(m, name); list != nil && list.Kind == yaml.SequenceNode && len(list.Content) > 0 {
		return list.Content
	}
	d.fail(m, name, expected, "there are no %s", name)
	return nil
}

// fail reports a mistake at a field, or at the mapping that lacks it.
func (d *description) fail(m *yaml.Node, field, expected, format string, args ...any) {
	d.reader.Fail(cmp.Or(member(m, field), m), expected, format, args...)
}

// passes reports the mistakes that the package config has found.
func (d *description) passes(err error) bool {
	list, _ := errors.AsType[strict.ErrorList](err)
	for _, e := range list {
		if !slices.Contains(d.reader.Errs, e) { // each node has the mistakes of its region
			d.reader.Errs = append(d.reader.Errs, e)
		}
	}
	return err == nil
}

func (d *description) mistakes() error {
	if len(d.reader.Errs) == 0 {
		return nil
	}
	return slices.Clone(d.reader.Errs).Sorted()
}

func (d *description) region(name string) *region {
	r, _ := lists.Find(d.regions, func(r *region) bool { return r.Name == name })
	return r
}

func (d *description) withData() []*region {
	return lists.Filter(d.regions, func(r *region) bool { return !r.Witness })
}

func (d *description) onMachines() []*region {
	return lists.Filter(d.regions, func(r *region) bool { return r.Kubernetes == nil })
}

// others returns the other regions that hold data.
func (d *description) others(r *region) []*region {
	return lists.Filter(d.withData(), func(other *region) bool { return other != r })
}

// config returns the settings that the region's nodes share.
func (r *region) config() config.Config { return r.nodes[0].config }
