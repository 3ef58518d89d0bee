package history

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Observation is what a node sees at one moment, of the things whose changes are events.
type Observation struct {
	Shards map[uint32]Shard // its replicas
	// Catalog is nil until the node has caught up with its region: until then it sees old changes again.
	Catalog *Catalog
}

// Shard is what a replica knows.
type Shard struct {
	Leads bool
	Term  uint64
	Owner string
}

// Catalog is what every node of a region sees, each thing by its name.
type Catalog struct {
	Jobs   map[string]Job
	Tables map[string]string // their ids
	Nodes  map[string]string // their states
	Dead   map[string]bool   // nodes
	Apart  map[string]bool   // regions that count as unreachable
	Blank  bool              // it has no entry
	Copied bool              // another region owns it
}

// Job is a job, a pipe, or a generation that does not serve.
type Job struct {
	Pipe       bool
	State      string
	Generation string // its name
	Position   uint64 // of its file in the catalog
}

// Changes returns what has changed between two observations of a node.
func Changes(region, node string, was, is Observation) []Change {
	list := shardChanges(region, node, was.Shards, is.Shards, was.Catalog != nil)
	if was.Catalog == nil || is.Catalog == nil {
		return list
	}
	a, b := was.Catalog, is.Catalog
	if a.Blank && b.Copied { // a region that came back empty catches up; of real news the owner tells
		a = new(*a)
		a.Jobs = b.Jobs
		a.Tables = b.Tables
	}
	add := func(kind string, about *watershedv1.Subject, format string, args ...any) {
		list = append(list, Change{Kind: kind, About: about, Text: fmt.Sprintf(format, args...)})
	}
	for _, name := range changed(a.Jobs, b.Jobs) {
		kind := "Job"
		if a.Jobs[name].Pipe || b.Jobs[name].Pipe {
			kind = "Pipe"
		}
		add("job", &watershedv1.Subject{Job: name}, "%s %s %s", kind, name, jobChange(name, a.Jobs[name], b.Jobs))
	}
	for _, name := range changed(a.Tables, b.Tables) {
		add("table", &watershedv1.Subject{Table: name}, "Table %s was %s", name, either(b.Tables[name] == "", "dropped", "created"))
	}
	for _, id := range changed(a.Nodes, b.Nodes) {
		add("node", &watershedv1.Subject{Region: region, Node: id}, "Node %s of %s is %s", id, region, either(b.Nodes[id] == "", "removed", b.Nodes[id]))
	}
	for _, id := range changed(a.Dead, b.Dead) {
		if b.Nodes[id] != "" {
			add("node", &watershedv1.Subject{Region: region, Node: id}, "Node %s of %s %s", id, region, either(b.Dead[id], "has fallen silent", "answers again"))
		}
	}
	for _, peer := range changed(a.Apart, b.Apart) {
		add("link", &watershedv1.Subject{Region: region, Peer: peer}, "Region %s %s %s", region, either(b.Apart[peer], "has lost its link to", "has regained its link to"), peer)
	}
	return list
}

// shardChanges tells of the shards that the node has begun to lead, and as their leader of those that its region has begun to own.
func shardChanges(region, node string, was, is map[uint32]Shard, caughtUp bool) (list []Change) {
	var led []uint32
	taken := map[string][]uint32{} // by the owner before
	for _, id := range changed(was, is) {
		a, b := was[id], is[id]
		if b.Leads && (!a.Leads || a.Term != b.Term) {
			led = append(led, id)
		}
		if caughtUp && b.Leads && b.Owner == region && a.Owner != "" && a.Owner != region {
			taken[a.Owner] = append(taken[a.Owner], id)
		}
	}
	if len(led) > 0 {
		list = append(list, Change{Kind: "leader", Text: fmt.Sprintf("Node %s of %s has become the leader of", node, region), Shards: led,
			About: &watershedv1.Subject{Region: region, Node: node}})
	}
	for _, from := range lists.SortedKeys(taken) {
		list = append(list, Change{Kind: "owner", Text: fmt.Sprintf("Region %s has replaced %s as the owner of", region, from), Shards: taken[from],
			About: &watershedv1.Subject{Region: region, Peer: from}})
	}
	return list
}

func jobChange(name string, was Job, jobs map[string]Job) string {
	switch is := jobs[name]; {
	case is == Job{}:
		for job, other := range jobs {
			if other.Generation == name {
				return "serves as " + job
			}
		}
		return "was deleted"
	case was == Job{} && is.State == "running":
		return "has started"
	case was != Job{} && was.Generation != is.Generation:
		return "has switched to " + is.Generation
	case was.State != is.State:
		return "is " + is.State
	}
	return "has a new file"
}

// changed lists the keys whose values differ, in order. A missing key has the zero value.
func changed[K uint32 | string, V comparable](was, is map[K]V) (keys []K) {
	for _, m := range [...]map[K]V{was, is} {
		for k := range m {
			if was[k] != is[k] {
				keys = append(keys, k)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func either(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
