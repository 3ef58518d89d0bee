package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Join says how a node without data enters its region.
type Join string

// The values of the field join.
const (
	JoinNo   Join = ""     // the nodes found the region by themselves when none of them has data
	JoinYes  Join = "true" // the region is there, and the node waits until an operator adds it
	JoinAuto Join = "auto" // an operator founds the region; a node that is not among Nodes adds itself
)

// MarshalYAML implements yaml.Marshaler.
func (j Join) MarshalYAML() (any, error) {
	if j == JoinAuto {
		return string(j), nil
	}
	return j == JoinYes, nil
}

func (j *Join) parse(s string) error {
	switch s {
	case "true", "True", "TRUE":
		*j = JoinYes
	case "false", "False", "FALSE":
		*j = JoinNo
	case "auto":
		*j = JoinAuto
	default:
		return errors.ErrUnsupported
	}
	return nil
}

func (*Join) expects() string { return "true, false or auto" }

// Advertise says where the others reach a node that is not among Nodes. In each address {node} stands for the node's id.
type Advertise struct {
	Raft string `yaml:"raft"`
	GRPC string `yaml:"grpc"`
	HTTP string `yaml:"http"`
}

// of returns the entry of a node.
func (a *Advertise) of(id string) Node {
	fill := strings.NewReplacer("{node}", id).Replace
	return Node{ID: id, Raft: fill(a.Raft), GRPC: fill(a.GRPC), HTTP: fill(a.HTTP)}
}

// Flags are a node's command-line settings, which let all nodes of a region share one file. A non-empty one overrides the
// field of the same name.
type Flags struct {
	Node, Zone string
	SQL        string // from SQLVariable; it counts only if the file has no listen.sql
}

// SQLVariable is the variable of the environment that has the default of listen.sql.
const SQLVariable = "WATERSHED_LISTEN_SQL"

// listed reports whether this node is among Nodes.
func (c Config) listed() bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.ID == c.Node })
}

// Joins reports whether this node takes no part in founding its region.
func (c Config) Joins() bool { return c.Join == JoinYes || c.Join == JoinAuto && !c.listed() }

// Known returns Nodes, and this node if it is not among them.
func (c Config) Known() []Node {
	if self, ok := c.Self(); ok && !c.listed() {
		return append(slices.Clone(c.Nodes), self)
	}
	return c.Nodes
}

// Rack returns the broker.rack that is near this node, or "".
func (c Config) Rack() string {
	self, _ := c.Self()
	zone := cmp.Or(c.Zone, self.Zone)
	return cmp.Or(c.Kafka.Racks[zone], strings.ReplaceAll(c.Kafka.Rack, "{zone}", zone))
}

// self checks the fields that identify this node.
func (k *checker) self(c Config) {
	k.refuse(len(c.Zone) > MaxName, "zone", fmt.Sprintf("at most %d bytes", MaxName), "is %q", c.Zone)
	k.refuse(c.Join == JoinYes && len(c.Nodes) < 2, "join", "at least one other node of the region to join through", "is set, and nodes lists only this node")
	k.refuse(c.Advertise != nil && c.Join != JoinAuto, "advertise", "join: auto as well", "is set without join: auto")
	switch {
	case c.Node == "":
		k.refuse(true, "node", "this node's id, in the file or as --node ID", "is missing")
	case c.listed():
	case c.Join != JoinAuto:
		k.refuse(true, "node", "the id of one of nodes", "is %q", c.Node)
	case c.Advertise == nil:
		k.refuse(true, "node", "the id of one of nodes, or the section advertise with its addresses", "is %q", c.Node)
	default:
		k.name("node", c.Node)
	}
	if c.Advertise == nil {
		return
	}
	own := c.Advertise.of(c.Node)
	for _, a := range [...]struct{ name, address string }{{"raft", own.Raft}, {"grpc", own.GRPC}, {"http", own.HTTP}} {
		host, _, _ := net.SplitHostPort(a.address)
		k.refuse(!isAddress(a.address) || host == "" || strings.ContainsAny(a.address, "{}"), "advertise."+a.name,
			"HOST:PORT, where {node} stands for the node's id", "is %q", a.address)
	}
}
