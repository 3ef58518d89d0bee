package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/bench/internal/wan"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/proto/client"
)

// meteredRegions is a deployment with TLS, whose traffic between regions is counted.
type meteredRegions struct {
	wanBench
	meter   wan.Meter
	names   []string // a witness is last
	dev     *deployment
	brokers []*embedded.Broker // by region
	clients []*client.Client
	loads   []*wan.Load // of the job that runs
}

// withRegions calls measure while a deployment runs. Two regions get a witness.
func (b wanBench) withRegions(ctx context.Context, regions int, measure func(*meteredRegions) error) (err error) {
	m := &meteredRegions{wanBench: b, names: []string{region}}
	more := append([]string{"--tls", "--delay", b.roundTrip.String()}, b.devFlags...)
	for i := range regions {
		if i > 0 {
			m.names = append(m.names, fmt.Sprint(peerRegion, i))
			more = append(more, "--regions", m.names[i])
		}
		broker, err := embedded.Start(embedded.Config{})
		if err != nil {
			return err
		}
		defer broker.Close()
		m.brokers, more = append(m.brokers, broker), append(more, "--kafka", m.names[i]+"="+broker.Addrs()[0])
	}
	if regions == 2 {
		m.names, more = append(m.names, "witness"), append(more, "--witness", "witness")
	}
	m.dev, err = deployOn(ctx, b.watershed, b.nodes, b.shards, more...)
	if err != nil {
		return err
	}
	defer m.dev.stop()
	for _, name := range m.names {
		d := deployment{dir: m.dev.dir, region: name}
		_, err := d.endpoints()
		if err := errors.Join(err, m.watchLinks(name)); err != nil {
			return err
		}
		c, err := client.New(d.grpc, client.WithAccess(m.dev.access()), client.WithPatience(time.Minute))
		if err != nil {
			return err
		}
		defer c.Close()
		m.clients = append(m.clients, c)
	}
	clock.Sleep(ctx, steadySettle)
	return measure(m)
}

// watchLinks meters the addresses at which a region dials the others. `watershed dev` gives each pair of regions its own.
func (m *meteredRegions) watchLinks(from string) error {
	text, err := os.ReadFile(filepath.Join(m.dev.dir, from, from+"-1", "node.yaml"))
	if err != nil {
		return err
	}
	var node struct {
		Regions []struct {
			Name string
			GRPC []string
		}
	}
	if err := yaml.Unmarshal(text, &node); err != nil {
		return err
	}
	for _, to := range node.Regions {
		for _, address := range to.GRPC {
			m.meter.Watch(address, wan.Direction{From: from, To: to.Name})
		}
	}
	return nil
}

// withJob calls measure while a job runs, once every region has events of every other.
func (m *meteredRegions) withJob(ctx context.Context, j wan.Job, measure func() error) error {
	m.loads = nil
	for i, broker := range m.brokers {
		l, err := wan.NewLoad(ctx, j, i, broker.Addrs()[0], m.partitions)
		if err != nil {
			return err
		}
		defer l.DeleteAndClose(ctx)
		l.Add(ctx, 100)
		m.loads = append(m.loads, l)
	}
	if _, err := m.dev.client.ApplyJob(ctx, j.Name+".sql", j.SQL()); err != nil {
		return err
	}
	if err := m.awaitReplication(ctx, j, len(m.loads)); err != nil {
		return err
	}
	if err := measure(); err != nil {
		return fmt.Errorf("%s: %w", j.Name, err)
	}
	_, err := m.dev.client.DeleteJob(ctx, j.Name)
	return err
}

// replicated returns how many events of other regions the first n regions have applied, and how many there are for them.
func (m *meteredRegions) replicated(ctx context.Context, j wan.Job, n int) (applied, produced int64, err error) {
	for i := range n {
		for _, other := range slices.Concat(m.loads[:i], m.loads[i+1:]) {
			produced += other.Produced()
		}
		shown, err := m.clients[i].ShowJobBriefly(ctx, j.Name)
		if err != nil {
			return 0, 0, err
		}
		for _, s := range shown.GetJob().GetSources() {
			if s.GetPoint().GetRegion() != m.names[i] {
				applied += s.GetPoint().GetOffset()
			}
		}
	}
	return applied, produced, nil
}

// awaitReplication waits until the first n regions have all events.
func (m *meteredRegions) awaitReplication(ctx context.Context, j wan.Job, n int) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	return workload.Await(ctx, "wait until "+j.Name+" is replicated", func() (bool, error) {
		applied, produced, err := m.replicated(ctx, j, n)
		return err == nil && applied == produced, err
	})
}

// trafficDuring returns the traffic while do runs.
func (m *meteredRegions) trafficDuring(ctx context.Context, do func() error) (wan.Traffic, error) {
	before, err := m.meter.Read(ctx)
	if err != nil {
		return wan.Traffic{}, err
	}
	if err := do(); err != nil {
		return wan.Traffic{}, err
	}
	after, err := m.meter.Read(ctx)
	return after.Since(before), err
}

func (m *meteredRegions) trafficFor(ctx context.Context, d time.Duration) (wan.Traffic, error) {
	return m.trafficDuring(ctx, func() error {
		clock.Sleep(ctx, d)
		return ctx.Err()
	})
}

// setLinks cuts or heals all links of the last region at once.
func (m *meteredRegions) setLinks(ctx context.Context, order string) error {
	last := len(m.names) - 1
	return workload.Each(last, func(i int) error {
		_, err := measure(ctx, true, m.watershed, "dev", order, m.names[i], m.names[last], "--data", m.dev.dir)
		return err
	})
}
