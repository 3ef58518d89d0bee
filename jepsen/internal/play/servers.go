package play

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/iceberg"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/jepsen/valkey"
)

// The first arguments with which Options.Self is run by a play.
const (
	BrokerRole    = "-as-broker"
	ProcessorRole = "-as-processor"
)

// startServers starts all servers, and returns the address of each region's broker.
func (p *Play) startServers(ctx context.Context) ([]string, error) {
	s := p.stage
	var mu sync.Mutex
	public := map[string]string{}
	names := lists.Map(p.regionNames(), stage.Broker)
	errs := lists.Concurrently(slices.Concat(names, schedule.OwnHosts(s.Schedule.Servers)), func(name string) error {
		server, err := p.startServer(ctx, name, func(target string) (address string, err error) {
			address, err = s.Network.AddServer(name, target)
			mu.Lock()
			defer mu.Unlock()
			public[name] = address
			return address, err
		})
		if err != nil {
			return fmt.Errorf("start %s: %w", name, err)
		}
		s.Cleanup(server.Kill)
		mu.Lock()
		defer mu.Unlock()
		s.Servers[name] = server
		return nil
	})
	if s.Postgres != "" {
		s.Cluster.Env = append(s.Cluster.Env, stage.PostgresEnv+"="+s.Postgres)
	}
	if s.Valkey != "" {
		s.Cluster.Env = append(s.Cluster.Env, stage.ValkeyEnv+"="+s.Valkey)
	}
	if s.Pulsar != nil {
		s.Cluster.Env = append(s.Cluster.Env, stage.PulsarEnv+"=pulsar://"+public[names[0]])
	}
	return lists.Map(names, func(name string) string { return public[name] }), errors.Join(errs...)
}

// startServer starts one. expose makes its address that of a host of the network.
func (p *Play) startServer(ctx context.Context, name string, expose func(target string) (string, error)) (stage.Server, error) {
	s, dir := p.stage, filepath.Join(p.o.Dir, strings.ReplaceAll(name, "/", "-"))
	switch {
	case name == schedule.Postgres:
		server, err := postgres.Start(ctx)
		if err != nil {
			return nil, err
		}
		s.Cleanup(server.Close)
		public, err := expose(server.Addr())
		s.Postgres = strings.Replace(server.DSN(), server.Addr(), public, 1)
		return restartable{server.Kill, server.Run}, err
	case name == schedule.Valkey:
		server, err := valkey.Start(ctx)
		if err != nil {
			return nil, err
		}
		s.Cleanup(server.Close)
		public, err := expose(server.Addr())
		s.Valkey = strings.Replace(server.URL(), server.Addr(), public, 1)
		return server, err
	case name == schedule.S3:
		server, err := s3.Start(ctx, dir)
		if err != nil {
			return nil, err
		}
		public, err := expose(server.Addr())
		at := func(prefix string) string {
			return fmt.Sprintf("s3://%s/%s?endpoint=http://%s", s3.Bucket, prefix, public)
		}
		s.Bucket = at("rows")
		s.Checkpoints = func(shards int) string { return at(fmt.Sprint("checkpoints-", shards)) }
		return server, errors.Join(err, s3.SetCredentials()) // nodes inherit them
	case name == schedule.Iceberg:
		return p.startLake(ctx, dir, expose)
	case slices.Contains(s.Schedule.Servers, schedule.Pulsar) && name == stage.Broker(s.Schedule.Topology.Regions()[0]):
		return p.startPulsar(ctx, name, expose)
	case slices.Contains(s.Schedule.Servers, schedule.Kafka):
		broker, err := kafka.Start(ctx, kafka.Options{DataDir: dir, Advertise: expose})
		if err != nil {
			return nil, err
		}
		return restartable{broker.Kill, broker.Restart}, nil
	}
	number, err := port.Reserve()
	if err != nil {
		return nil, err
	}
	public, err := expose(port.Address(number))
	if err != nil {
		return nil, err
	}
	control, err := port.Reserve()
	if err != nil {
		return nil, err
	}
	b := &broker{self: p.o.Self, dir: dir, port: number, public: public, control: port.Address(control)}
	return b, b.Run(ctx)
}

func (p *Play) startLake(ctx context.Context, dir string, expose func(string) (string, error)) (stage.Server, error) {
	catalog, err := iceberg.NewCatalog(dir)
	if err != nil {
		return nil, err
	}
	public, err := expose(catalog.Addr())
	if err != nil {
		return nil, err
	}
	lake := &iceberg.Lake{Catalog: catalog, URL: "http://" + public}
	p.stage.Lake = lake
	p.stage.Cleanup(lake.Close)
	return lake, lake.Run(ctx)
}

// pulsarFormat is the shard format that brings Pulsar.
const pulsarFormat = 12

func (p *Play) startPulsar(ctx context.Context, name string, expose func(string) (string, error)) (stage.Server, error) {
	s := p.stage
	if s.Formats[0] < pulsarFormat {
		return nil, fmt.Errorf("a build with format %d can't read Pulsar", s.Formats[0])
	}
	// Without the broker's own topics it starts in half the time.
	b, err := pulsar.New("transactionCoordinatorEnabled=false", "systemTopicEnabled=false", "topicLevelPoliciesEnabled=false")
	if err != nil {
		return nil, err
	}
	s.Cleanup(b.Close)
	public, err := expose(strings.TrimPrefix(b.URL(), "pulsar://"))
	if err != nil {
		return nil, err
	}
	admin, err := s.Network.AddServerPort(name, strings.TrimPrefix(b.AdminURL(), "http://"))
	if err != nil {
		return nil, err
	}
	b.Advertise(public)
	s.Pulsar, p.pulsar = b, fmt.Sprintf("{url: %q, admin_url: %q}", "pulsar://"+public, "http://"+admin)
	return b, b.Run(ctx)
}

// restartable is a stage.Server of two functions.
type restartable struct {
	kill func()
	run  func(context.Context) error
}

func (r restartable) Kill()                         { r.kill() }
func (r restartable) Run(ctx context.Context) error { return r.run(ctx) }
