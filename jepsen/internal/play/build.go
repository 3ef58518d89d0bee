package play

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

// nodeMemory is the limit in each node's configuration.
const nodeMemory = 512 << 20

// editionFormat is the shard format of the release that has the default forms only with an edition.
const editionFormat = 19

// build starts the servers and the nodes.
func (p *Play) build(ctx context.Context) (err error) {
	s := p.stage
	s.Network, err = network.New(p.o.Network, s.Schedule.Seed)
	if err != nil {
		return err
	}
	s.Cleanup(s.Network.Close)
	if s.Past != nil {
		if s.Journal.Now() > s.Past.Ended+2*maxDowntime {
			return errors.New("the recording is older than the simulator's clock: record it again")
		}
		if err := network.Sockets.Pin(s.Past.Addresses); err != nil {
			return err
		}
	}
	s.Cluster = &cluster.Cluster{Name: "jepsen", Dir: s.Dir, Binary: cmp.Or(p.o.Builds.Old, p.o.Builds.New), Shards: s.Schedule.Size.Shards, Network: s.Network}
	brokers, err := p.startServers(ctx)
	if err != nil {
		return err
	}
	if err := p.addRegions(brokers); err != nil {
		return err
	}
	if err := p.newWorkloads(); err != nil {
		return err
	}
	if err := p.configure(); err != nil {
		return err
	}
	s.Cleanup(func() { s.Cluster.Nodes().Kill() })
	p.nemesis, err = nemesis.New(s, p.o.Builds)
	if err != nil {
		return err
	}
	return s.Cluster.Nodes().Start()
}

// regionNames returns the regions that have a broker: those of the topology, and then those that steps add.
func (p *Play) regionNames() []string {
	t := p.o.Schedule.Topology
	return append(t.Regions(), t.Unused()[:nemesis.Spares(p.o.Schedule)]...)
}

func (p *Play) addRegions(brokers []string) error {
	s, t := p.stage, p.stage.Schedule.Topology
	for i, name := range p.regionNames() {
		if _, err := s.Cluster.AddRegion(name, t.Nodes(), brokers[i]); err != nil {
			return err
		}
	}
	s.Cluster.Regions[0].Pulsar = p.pulsar
	if t.HasWitness() {
		if _, err := s.Cluster.AddRegion(schedule.Witness, 1); err != nil {
			return err
		}
	}
	for _, r := range s.Cluster.Regions {
		others := slices.DeleteFunc(s.Cluster.Nodes(), func(n *cluster.Node) bool { return n.Region == r })
		if s.Schedule.Latency > 0 {
			s.Network.Impair(r.Nodes.IDs(), others.IDs(), network.Link{Delay: s.Schedule.Latency})
		}
	}
	for _, r := range s.Cluster.LogRegions()[len(t.Regions()):] {
		r.Added = true
		r.SetStanding(cluster.Spare)
		s.Divert(r.Name, true)
	}
	return nil
}

// configure sets what the nodes' files have beside addresses.
func (p *Play) configure() (err error) {
	s := p.stage
	set := func(field string, value any) {
		text, e := json.Marshal(value) // which is YAML too
		s.Cluster.More, err = s.Cluster.More+fmt.Sprintf("%s: %s\n", field, text), errors.Join(err, e)
	}
	set("memory", fmt.Sprintf("%dMiB", nodeMemory>>20))
	if s.Schedule.Flush > 0 {
		set("worker", map[string]any{"flush_interval": s.Schedule.Flush.String()})
	}
	if s.Schedule.Forms == schedule.DefaultForms && s.Formats[0] == editionFormat {
		set("edition", 2027)
	}
	if s.Schedule.Size.Speed > 1 {
		set("raft", map[string]any{"log_bytes": "64KiB"})
	}
	if roundTrip := 2 * s.Schedule.Latency; roundTrip > time.Second/2 {
		set("ownership", map[string]any{"lease": (2 * roundTrip).String()}) // as docs/reference/limits.md asks
	}
	if s.Bucket != "" {
		s.ConfigureCheckpoints(nil)
	}
	if s.Schedule.Has(schedule.Mirror) && s.Schedule.Timeouts != schedule.InitTimeouts {
		set("peers", map[string]any{"takeover_after": "4s"}) // so that short faults reach it
	}
	if s.Schedule.Has(schedule.Archive) {
		set("archive", map[string]any{"url": p.archive()})
		err = errors.Join(err, os.MkdirAll(p.archive(), 0o755))
	}
	if len(s.Targets) > 0 {
		set("targets", s.Targets)
	}
	if workload.HaveFunctions(s.Schedule.Workloads) {
		command := p.o.Processor
		if len(command) == 0 {
			command = []string{p.o.Self, ProcessorRole}
		}
		set("processors", []any{map[string]any{"command": command}})
	}
	if p.o.TLS {
		err = errors.Join(err, s.Cluster.UseTLS())
	}
	return err
}
