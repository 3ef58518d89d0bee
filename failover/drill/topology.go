package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// Topology is the deployment that a drill is to play in.
type Topology struct {
	Regions []Region
	// Witness is the region that holds no data, "" for none.
	Witness string
	Shards  int
	// Hands says that the drill can control its processes and links directly.
	Hands bool
	// Owner is the region that owns most shards.
	Owner string
	// NoKafka lists the regions that the drill can't write events to.
	NoKafka []string
}

// The roles by which a file may name regions, so that it fits any deployment. They are cast when the drill begins.
const (
	Owner   = "$owner"   // the region that owns most shards
	Standby = "$standby" // the first other one that holds data
)

// Cast returns the drill with the regions of a place for its roles.
func (d *Drill) Cast(p Topology) *Drill {
	standby, _ := lists.Find(p.Data(), func(region string) bool { return region != p.Owner })
	regions := map[string]string{Owner: p.Owner, Standby: standby}
	cast := *d
	cast.Steps = lists.Map(d.Steps, func(s Step) Step {
		for _, name := range []*string{&s.Target, &s.Other, &s.By} {
			*name = cmp.Or(regions[*name], *name)
		}
		return s
	})
	return &cast
}

// Region is a region and its nodes.
type Region struct {
	Name  string
	Nodes []string
}

// Region returns a region by name.
func (p Topology) Region(name string) (Region, bool) {
	return lists.Find(p.Regions, func(r Region) bool { return r.Name == name })
}

// Nodes returns the nodes that a name stands for: those of a region, or itself; none where nothing is called so.
func (p Topology) Nodes(name string) []string {
	if r, ok := p.Region(name); ok {
		return r.Nodes
	}
	if _, nodes := p.names(); slices.Contains(nodes, name) {
		return []string{name}
	}
	return nil
}

// Data lists the regions that hold data.
func (p Topology) Data() (names []string) {
	names, _ = p.names()
	return lists.Filter(names, func(name string) bool { return name != p.Witness })
}

func (p Topology) names() (regions, nodes []string) {
	for _, r := range p.Regions {
		regions, nodes = append(regions, r.Name), append(nodes, r.Nodes...)
	}
	return regions, nodes
}

// Check says which steps can't be played in a place: a strict.ErrorList, or nil.
func (d *Drill) Check(filename string, p Topology) error {
	r := strict.Reader{File: filename}
	regions, nodes := p.names()
	data := p.Data()
	for _, s := range d.Steps {
		region := func(name string, among []string) {
			if !slices.Contains(among, name) {
				r.FailAt(s.Line, s.Column, "one of "+strings.Join(among, ", "), "%s: there is no region %q%s", s, strict.Shorten(name),
					strict.DidYouMean(name, among))
			}
		}
		switch {
		case !p.Hands && d.missingCommand(s.Verb) != "":
			r.FailAt(s.Line, s.Column, fmt.Sprintf("a command under commands.%s, here or in the file of --config", d.missingCommand(s.Verb)),
				"%s: no API can do this to your deployment", s)
		case s.Verb == Flip, s.Verb == Force:
			region(s.Target, data)
			if s.Shard >= p.Shards {
				r.FailAt(s.Line, s.Column, "", "%s: there are %d shards", s, p.Shards)
			}
		case s.Verb == Cut, s.Verb == Heal:
			region(s.Target, regions)
			region(s.Other, regions)
		case s.Leader, s.Verb == Block, s.Verb == Unblock, s.Verb == Consume:
			region(s.Target, data)
		case s.Verb == Wait && s.By != "":
			region(s.By, data)
		case s.Load.Events && len(p.NoKafka) > 0:
			r.FailAt(s.Line, s.Column, "--config FILE with brokers, and a login that may create, write and read the topics drill-*",
				"%s: the drill has no login for a Kafka of %s", s, strings.Join(p.NoKafka, ", "))
		case s.Verb.Manual() && p.Nodes(s.Target) == nil:
			known := append(slices.Clone(regions), nodes...)
			r.FailAt(s.Line, s.Column, "one of "+strings.Join(known, ", "), "%s: there is no node or region %q%s", s,
				strict.Shorten(s.Target), strict.DidYouMean(s.Target, known))
		}
	}
	if len(r.Errs) > 0 {
		return r.Errs.Sorted()
	}
	return nil
}

// missingCommand returns the first verb that a step or its repair needs and that has no operator's command, or "".
func (d *Drill) missingCommand(v Verb) Verb {
	mends := repairs[v]
	switch {
	case v.Manual() && d.Commands[v] == "":
		return v
	case mends != "" && d.Commands[mends] == "":
		return mends
	}
	return ""
}

// Faults is what a drill has broken and not repaired. The zero value is ready.
type Faults struct {
	links map[[2]string]bool
	nodes map[string]Verb // Kill or Pause
	// blocked has regions.
	blocked map[string]bool
}

// Note records that a verb was carried out on a link's ends, a node or a region. It ignores verbs that don't act on processes or
// links.
func (b *Faults) Note(v Verb, ends ...string) {
	if b.links == nil {
		b.links, b.nodes = map[[2]string]bool{}, map[string]Verb{}
		b.blocked = map[string]bool{}
	}
	switch v {
	case Cut, Heal:
		link := [2]string{min(ends[0], ends[1]), max(ends[0], ends[1])}
		if delete(b.links, link); v == Cut {
			b.links[link] = true
		}
	case Block:
		b.blocked[ends[0]] = true
	case Unblock:
		delete(b.blocked, ends[0])
	case Kill, Pause:
		if b.nodes[ends[0]] != Kill { // a dead process can't be paused
			b.nodes[ends[0]] = v
		}
	case Restart:
		delete(b.nodes, ends[0])
	case Resume:
		if b.nodes[ends[0]] == Pause {
			delete(b.nodes, ends[0])
		}
	}
}

// Blocked lists the regions that are blocked.
func (b *Faults) Blocked() []string { return lists.SortedKeys(b.blocked) }

// Order is a verb and what it is carried out on: a node, a region, or the ends of a link.
type Order struct {
	Verb Verb
	Ends []string
}

// String says the order in words.
func (o Order) String() string { return string(o.Verb) + " " + strings.Join(o.Ends, " and ") }

// Repairs returns the orders that repair everything, links first: nodes may wait for other regions when they start.
func (b *Faults) Repairs() (out []Order) {
	for _, link := range slices.SortedFunc(maps.Keys(b.links), func(x, y [2]string) int { return slices.Compare(x[:], y[:]) }) {
		out = append(out, Order{Heal, []string{link[0], link[1]}})
	}
	for _, region := range b.Blocked() {
		out = append(out, Order{Unblock, []string{region}})
	}
	for _, node := range lists.SortedKeys(b.nodes) {
		verb := Restart
		if b.nodes[node] == Pause {
			verb = Resume
		}
		out = append(out, Order{verb, []string{node}})
	}
	return out
}
