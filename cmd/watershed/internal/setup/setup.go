// Package setup makes all files of a deployment from the one that describes it. deploy/deployment.yaml has that file's fields.
//
// The folder that it writes is also its memory: member numbers, ids, certificates and tokens stay as they are there. It asks no node,
// so it takes whatever it has written to be running.
package setup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"

	"github.com/watershed-db/watershed/region/base/config"
)

// Options says what to set up.
type Options struct {
	File string
	Out  string // default: a folder with the deployment's name, beside File
	// Removed are the nodes and regions that, the operator says, the running deployment no longer has.
	Removed []string
	Now     time.Time
	// Checked says that the caller compares the Plan's Configs with the running deployment.
	Checked bool
}

// Plan is what a run changes. Nothing is written before Write.
type Plan struct {
	*folder
	Restarts []string // of processes on machines
	Notes    []string
	Next     []string // commands

	// What a check of the running deployment needs: the nodes' new files, and how the operator reaches it.
	Configs   []config.Config // of the nodes that keep topics in their region
	Endpoints []string
	Access    string
}

// builder makes a Plan.
type builder struct {
	Plan
	*description
	now    time.Time
	roster roster
	issuer issuer
}

// Prepare reads the file and the folder.
func Prepare(o Options) (*Plan, error) {
	src, err := os.ReadFile(o.File)
	if err != nil {
		return nil, err
	}
	d, err := describe(o.File, src)
	if err != nil {
		return nil, err
	}
	if o.Out == "" {
		o.Out = filepath.Join(filepath.Dir(o.File), d.Deployment)
	}
	b := &builder{description: d, now: o.Now}
	b.folder = &folder{Dir: o.Out, files: map[string]file{}}
	if err := b.identify(o.Removed); err != nil {
		return nil, err
	}
	for _, step := range []func() error{b.configure, b.openIssuer, b.addTokens, b.addACLs, b.addMachines, b.addBalancers, b.addReleases, b.addDesk, b.addRoster} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	b.advise()
	b.adviseOnResidency(o)
	return &b.Plan, nil
}

func (b *builder) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(b.Notes, text) {
		b.Notes = append(b.Notes, text)
	}
}

// suggest names a command that is due if a file changes.
func (b *builder) suggest(name, command string) {
	if !bytes.Equal(b.read(name), b.files[name].text) {
		b.Next = append(b.Next, command)
	}
}

// advise notes what a deployment in production should have, and this one lacks.
func (b *builder) advise() {
	if len(b.regions) == 2 {
		b.note("without a witness, neither region takes over from the other by itself: add a region with witness: true")
	}
	for _, r := range b.withData() {
		c := r.config()
		if founders := r.entry.Pods + lists.Count(r.entry.Nodes, func(n *nodeEntry) bool { return n.Founder }); founders < 3 {
			b.note("%s is founded by fewer than three nodes, so it has one replica of each shard, and does not survive the loss of a node: "+
				"give it three nodes and replication: 3, as in docs/operations/grow.md", r.Name)
		}
		if c.Checkpoints.URL == "" {
			b.note("%s has no backup: set checkpoints.url", r.Name)
		}
		if c.Pulsar == nil && c.Kafka.TLS == nil {
			b.note("the Kafka of %s is reached in plain text: set kafka.tls", r.Name)
		}
	}
}
