package dev

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
)

// layoutVersion is the version of the layout file.
const layoutVersion = 1

// Formats returns the versions of the files in a dev folder, by name.
func Formats() map[string]int {
	return map[string]int{"dev layout": layoutVersion, "dev endpoints": endpointsVersion}
}

// layout is the permanent description of a deployment in its folder: its regions and nodes, and every port.
type layout struct {
	Version int            `json:"version"`
	Shards  int            `json:"shards"`
	Regions []regionLayout `json:"regions"` // in member order
	Links   []linkLayout   `json:"links"`
}

type regionLayout struct {
	Name    string       `json:"name"`
	Kafka   int          `json:"kafka"` // port of the embedded Kafka, kept even if --kafka names another
	Nodes   []nodeLayout `json:"nodes"`
	Witness bool         `json:"witness,omitempty"` // it holds no data and has no Kafka
}

type nodeLayout struct {
	ID   string `json:"id"`
	Raft int    `json:"raft"`
	GRPC int    `json:"grpc"`
	HTTP int    `json:"http"`
	SQL  int    `json:"sql"` // 0 in the folder of an older build
}

// linkLayout is a directed link: the ports where nodes of one region dial those of another, in node order.
type linkLayout struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Ports []int  `json:"ports"`
}

// NodeID returns the id of a region's node, counted from 0.
func NodeID(region string, i int) string { return fmt.Sprintf("%s-%d", region, i+1) }

// newLayout chooses all ports. The witness region, if there is one, comes last and has one node.
func newLayout(regions []string, witness string, nodes, shards int) (*layout, error) {
	l := &layout{Version: layoutVersion, Shards: shards}
	l.Regions = lists.Map(regions, func(name string) regionLayout { return regionLayout{Name: name, Nodes: make([]nodeLayout, nodes)} })
	if witness != "" {
		l.Regions = append(l.Regions, regionLayout{Name: witness, Nodes: make([]nodeLayout, 1), Witness: true})
	}
	most := 0
	for _, r := range l.Regions {
		most += 1 + (4+len(l.Regions)-1)*len(r.Nodes)
	}
	ports, err := freePorts(most)
	if err != nil {
		return nil, err
	}
	next := func() (p int) { p, ports = ports[0], ports[1:]; return p }
	for i := range l.Regions {
		r := &l.Regions[i]
		if !r.Witness {
			r.Kafka = next()
		}
		for j := range r.Nodes {
			r.Nodes[j] = nodeLayout{ID: NodeID(r.Name, j), Raft: next(), GRPC: next(), HTTP: next(), SQL: next()}
		}
	}
	for _, from := range l.Regions {
		for _, to := range l.Regions {
			if from.Name == to.Name {
				continue
			}
			link := linkLayout{From: from.Name, To: to.Name}
			for range to.Nodes {
				link.Ports = append(link.Ports, next())
			}
			l.Links = append(l.Links, link)
		}
	}
	return l, nil
}

// openLayout reads a folder's layout, or creates one from o and writes it. If there is one, o must not contradict it.
func openLayout(o Options) (*layout, error) {
	name := layoutFile(o.Data)
	l, err := readLayout(o.Data)
	if errors.Is(err, fs.ErrNotExist) {
		if len(o.Regions) == 0 {
			o.Regions = []string{"us-east", "eu-west"}
		}
		l, err := newLayout(o.Regions, o.Witness, cmp.Or(o.Nodes, 3), cmp.Or(o.Shards, 8))
		if err == nil {
			err = cmp.Or(l.knows(o.Kafka), l.checkPulsar(o))
		}
		if err != nil {
			return nil, err
		}
		if err := writeJSON(name, l); err != nil {
			return nil, fmt.Errorf("write %s: %w", name, err)
		}
		return l, nil
	}
	if err != nil {
		return nil, err
	}
	if err := l.fits(name, o); err != nil {
		return nil, err
	}
	return l, l.addSQLPorts(name)
}

// addSQLPorts chooses the ports that the layout of an older build lacks, and writes it to its file.
func (l *layout) addSQLPorts(name string) error {
	own := l.ports()
	if !slices.Contains(own, 0) {
		return nil
	}
	ports, err := freePorts(2 * len(own)) // the deployment's own are free now, and may be among them
	if err != nil {
		return err
	}
	ports = slices.DeleteFunc(ports, func(p int) bool { return slices.Contains(own, p) })
	for _, r := range l.Regions {
		for i := range r.Nodes {
			r.Nodes[i].SQL, ports = ports[0], ports[1:]
		}
	}
	if err := writeJSON(name, l); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

func layoutFile(dir string) string { return filepath.Join(dir, "dev.json") }

// readLayout reads the layout of a deployment's folder.
func readLayout(dir string) (*layout, error) {
	name := layoutFile(dir)
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read the deployment's saved port layout: %w", err)
	}
	l := &layout{}
	if err := json.Unmarshal(text, l); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", name, err)
	}
	return l, l.check(name)
}

// check refuses a layout that has another version, or lacks regions or shards.
func (l *layout) check(name string) error {
	if l.Version != layoutVersion {
		return fmt.Errorf("%s has version %d, and this build reads up to version %d: use the build that wrote it, or another directory with --data", name, l.Version, layoutVersion)
	}
	if len(l.Regions) == 0 || l.Shards == 0 {
		return fmt.Errorf("%s is damaged: it names no regions or no shards; restore the file, or use another directory with --data", name)
	}
	return nil
}

func (l *layout) fits(name string, o Options) error {
	differs := func(what string, is, want any) error {
		return fmt.Errorf("the data directory %s holds a deployment with %s %v, not %v as requested. This can't be changed later: use another directory with --data", o.Data, what, is, want)
	}
	names, witness := l.dataRegions(), l.witness()
	switch nodes := len(l.Regions[0].Nodes); {
	case len(o.Regions) > 0 && !slices.Equal(names, o.Regions):
		return differs("regions", strings.Join(names, ","), strings.Join(o.Regions, ","))
	case o.Witness != "" && o.Witness != witness:
		return differs("the witness", cmp.Or(witness, "none"), o.Witness)
	case o.Nodes != 0 && o.Nodes != nodes:
		return differs("nodes", nodes, o.Nodes)
	case o.Shards != 0 && o.Shards != l.Shards:
		return differs("shards", l.Shards, o.Shards)
	}
	return cmp.Or(l.knows(o.Kafka), l.checkPulsar(o))
}

// knows checks that every region with its own Kafka exists.
func (l *layout) knows(kafka map[string][]string) error {
	names := l.dataRegions()
	for region := range kafka {
		if !slices.Contains(names, region) {
			return fmt.Errorf("%w: --kafka names %q, which is not one of the regions %s", ErrOptions, region, strings.Join(names, ", "))
		}
	}
	return nil
}

// ports lists every port of the deployment.
func (l *layout) ports() []int {
	var out []int
	for _, r := range l.Regions {
		if !r.Witness {
			out = append(out, r.Kafka)
		}
		for _, n := range r.Nodes {
			out = append(out, n.Raft, n.GRPC, n.HTTP, n.SQL)
		}
	}
	for _, link := range l.Links {
		out = append(out, link.Ports...)
	}
	return out
}

func (l *layout) names() []string {
	return lists.Map(l.Regions, func(r regionLayout) string { return r.Name })
}

// dataRegions returns the names of the regions that hold data.
func (l *layout) dataRegions() []string {
	return slices.DeleteFunc(l.names(), func(name string) bool { return name == l.witness() })
}

// witness returns the name of the witness region, or "" if there is none.
func (l *layout) witness() string {
	r, _ := lists.Find(l.Regions, func(r regionLayout) bool { return r.Witness })
	return r.Name
}

// writeJSON replaces a file atomically: readers see either the old or the new content.
func writeJSON(name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return writeWhole(name, append(text, '\n'), 0o644)
}

func writeWhole(name string, text []byte, mode fs.FileMode) error {
	next := name + ".next"
	if err := os.WriteFile(next, text, mode); err != nil {
		return err
	}
	return os.Rename(next, name)
}

// writeYAML writes a configuration file, and makes its folder.
func writeYAML(name string, v any) error {
	text, err := yaml.Marshal(v)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return writeWhole(name, text, 0o644)
}
