package dev

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// mirrorHeartbeat is how often a copy gets its origin's end in a dev deployment.
	mirrorHeartbeat = config.Duration(time.Second)
	// archiveInterval is short, so that nobody has to wait for files.
	archiveInterval = config.Duration(2 * time.Second)
)

// mirrors lists the pairs of regions to copy topics between: in both directions if Options.Mirror or Offsets is set. A region
// that is paired with itself archives its topics.
func (d *Deployment) mirrors() (pairs [][2]*regionLayout) {
	for i := range d.layout.Regions {
		for j := range d.layout.Regions {
			from, to := &d.layout.Regions[i], &d.layout.Regions[j]
			if (i != j && (d.options.Mirror || d.options.Offsets) || i == j && d.options.Archive != "") && !from.Witness && !to.Witness {
				pairs = append(pairs, [2]*regionLayout{from, to})
			}
		}
	}
	return pairs
}

// mirrorName returns the name of the process that copies topics from one region to another, or to its archive.
func mirrorName(pair [2]*regionLayout) string {
	if pair[0] == pair[1] {
		return pair[0].Name + "-archive"
	}
	return pair[0].Name + "-to-" + pair[1].Name
}

// runMirror starts the mirror of a pair. It copies the topics that jobs read, as the target region knows them.
func (d *Deployment) runMirror(pair [2]*regionLayout) error {
	from, to, name := pair[0], pair[1], mirrorName(pair)
	c := config.Mirror{Deployment: "dev", Region: to.Name, Heartbeat: mirrorHeartbeat, HTTP: local(0)}
	c.Kafka, c.Pulsar = d.logOf(to)
	if from == to {
		c.Archives = []config.MirrorArchive{{URL: d.options.Archive, Interval: archiveInterval}}
	} else {
		c.Origins = []config.Origin{{Region: from.Name}}
		c.Origins[0].Kafka, c.Origins[0].Pulsar = d.logOf(from)
		if c.Pulsar == nil && c.Origins[0].Pulsar == nil {
			c.Offsets = &config.Offsets{Groups: d.options.Groups, Only: !d.options.Mirror}
		}
	}
	c.Endpoints = lists.Map(to.Nodes, func(n nodeLayout) string { return local(n.GRPC) })
	dir := filepath.Join(d.options.Data, to.Name, name)
	var err error
	c.TLS, c.Access, err = d.certify(dir, secure.Name{Region: secure.NoRegion, Role: secure.Reader, Name: name})
	if err != nil {
		return fmt.Errorf("configure %s: %w", name, err)
	}
	file := filepath.Join(dir, "mirror.yaml")
	if err := writeYAML(file, c); err != nil {
		return fmt.Errorf("configure %s: %w", name, err)
	}
	_, err = d.launch(name, filepath.Join(dir, "mirror.log"), nil, "mirror", "--config", file)
	return err
}

// cutMirrors stops or continues the mirrors between two regions, since they don't use the links to reach the Kafkas.
func (d *Deployment) cutMirrors(a, b string, cut bool) error {
	for _, pair := range d.mirrors() {
		if name := mirrorName(pair); pair[0].Name == a && pair[1].Name == b || pair[0].Name == b && pair[1].Name == a {
			p := d.process(name)
			switch {
			case cut && p != nil:
				p.stop(d.options.StopWithin)
			case !cut && !d.Alive(name):
				if err := d.runMirror(pair); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
