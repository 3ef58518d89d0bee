// Package mirrorcmd has `mirror`, which copies topics and the offsets of consumer groups between regions' logs.
package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/daemon"
	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/cmd/watershed/internal/regionlog"
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/archive"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/mirror/groups"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// refusedPause is the pause between two tries at a cluster that refuses the mirror. Someone has to change that first.
	refusedPause = 10 * time.Second
	// jobsPatience bounds the request for the topics that jobs read.
	jobsPatience = 5 * time.Second
)

// New returns `watershed mirror`.
func New() *cobra.Command {
	var file string
	var check bool
	cmd := &cobra.Command{
		Use:   "mirror --config FILE",
		Short: "Replicate other regions' topics to a region's Kafka, or archive its topics",
		Long: "Copy topics of other regions to one region's Kafka, each committed record exactly once, until SIGTERM or Ctrl-C. With\n" +
			"the copies, the region can continue to read the partitions of a lost region. Topic rides of us-east becomes\n" +
			"us-east.rides. While a region of origin is unreachable, its records come from another region's copy, if that has more\n" +
			"of them. With `archives`, it also writes the region's own topics as Parquet files to a directory or an object store.\n" +
			"Jobs read them wherever Kafka has deleted records. With `offsets`, it translates the offsets of the origins' consumer\n" +
			"groups, so that they can move to this region. deploy/mirror.yaml describes every field of the configuration file.",
		Example: "  watershed mirror --config /etc/watershed/mirror.yaml",
		Args:    cli.ExactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return cli.Usagef("%s needs --config FILE", cmd.CommandPath())
			}
			src, err := os.ReadFile(file)
			if err != nil {
				return fmt.Errorf("configuration: %w", err)
			}
			c, err := config.ParseMirror(file, src)
			if err != nil {
				return err
			}
			if check {
				return daemon.PrintChecks(cmd, file, parts.CheckMirror(cmd.Context(), c))
			}
			return runMirror(cmd.Context(), c, cmd.ErrOrStderr())
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "the mirror's configuration file")
	cmd.Flags().BoolVar(&check, "check", false, "only check the configuration file, its certificates, and the credentials for all clusters")
	return cmd
}

// runMirror mirrors until ctx ends.
func runMirror(ctx context.Context, c config.Mirror, stderr io.Writer) error {
	daemon.IgnoreSIGPIPE()
	logger := daemon.NewLogger("mirror", c.Log, stderr)
	guard, err := access.Open(access.Options{Self: secure.Name{Deployment: c.Deployment}, TLS: c.TLS, Access: c.Access, Logger: logger})
	if err != nil {
		return err
	}
	defer guard.Close()
	topics, err := mirroredTopics(c, guard)
	if err != nil {
		return err
	}
	defer topics.close()
	clusters := make([]*mirror.Cluster, 0, len(c.Origins)+len(c.Relays)) // origins, then relays
	logs := make([]regionlog.Log, 0, cap(clusters))
	for _, o := range c.Origins {
		clusters, logs = append(clusters, mirror.NewCluster(crdt.RegionID(o.Region))), append(logs, regionlog.Log{Kafka: o.Kafka, Pulsar: o.Pulsar})
	}
	for _, r := range c.Relays {
		clusters, logs = append(clusters, mirror.NewCluster(crdt.RegionID(r.Region))), append(logs, regionlog.Log{Kafka: r.Kafka, Pulsar: r.Pulsar})
	}
	mirrors := newMirrors(c, clusters, topics, logger)
	writers, closeArchives, err := openArchives(ctx, c, topics, logger)
	if err != nil {
		return err
	}
	defer closeArchives()
	local := mirror.NewCluster(crdt.RegionID(c.Region))
	translators, closeTranslators, err := newTranslators(c, local, clusters, guard, logger)
	if err != nil {
		return err
	}
	defer closeTranslators()
	stop, err := serveMirrors(c.HTTP, mirrors, writers, translators, guard, logger)
	if err != nil {
		return err
	}
	defer stop()
	to, err := regionlog.Log{Kafka: c.Kafka, Pulsar: c.Pulsar}.Dial(ctx, logger)
	if err != nil {
		return ended(ctx, fmt.Errorf("region %s: %w", c.Region, err))
	}
	defer to.Close()
	local.Connect(to)
	var dialing, running sync.WaitGroup
	for i, cluster := range clusters {
		dialing.Go(func() { dial(ctx, cluster, logs[i], logger) })
	}
	defer func() {
		dialing.Wait()
		for _, cluster := range clusters {
			if client, err := cluster.Client(); err == nil {
				client.Close()
			}
		}
	}()
	for _, m := range mirrors {
		running.Go(func() { m.Run(ctx, regionlog.StoreOf(to)) })
	}
	for _, w := range writers {
		running.Go(func() { w.Run(ctx, to) })
	}
	for _, t := range translators {
		running.Go(func() { t.Run(ctx) })
	}
	running.Wait()
	return nil
}

// newMirrors returns one for each origin. The clusters are those of the origins, and then of the relays.
func newMirrors(c config.Mirror, clusters []*mirror.Cluster, topics *topicList, logger hclog.Logger) mirror.Mirrors {
	var mirrors mirror.Mirrors
	for i, o := range c.Origins {
		renewed := make(map[string]log.TopicID)
		for _, r := range o.Renewed {
			renewed[r.Topic] = r.TopicID()
		}
		from := &originTopics{topicList: topics, origin: o.Region, logger: logger}
		from.onlyNamed = c.Offsets != nil && c.Offsets.Only
		mirrors = append(mirrors, mirror.New(mirror.Config{
			Name: c.Deployment, From: clusters[i], Others: slices.Concat(clusters[:i], clusters[i+1:]), To: crdt.RegionID(c.Region),
			Topics: from.toCopy, Renewed: renewed, Replicas: int16(c.Replication), Interval: c.Interval.D(), Heartbeat: c.Heartbeat.D(),
			Logger: logger,
		}))
	}
	return mirrors
}

// openArchives returns a writer for each archive, and a function that closes their connections.
func openArchives(ctx context.Context, c config.Mirror, topics *topicList, logger hclog.Logger) (writers archive.Writers, closeAll func(), err error) {
	var opened []*archive.Archive
	for _, a := range c.Archives {
		place, err := archive.Open(ctx, a.URL, crdt.RegionID(c.Region))
		if err != nil {
			return nil, nil, err
		}
		own := topics
		if len(a.Topics) > 0 {
			own = &topicList{named: a.Topics}
		}
		opened = append(opened, place)
		how := archive.Config{Topics: own.toArchive(c.Region), Interval: a.Interval.D(), Microseconds: a.Microseconds, Logger: logger}
		writers = append(writers, archive.NewWriter(place, how))
	}
	return writers, func() {
		for _, a := range opened {
			a.Close()
		}
	}, nil
}

// ended returns nil if the process was told to end, even before it was ready.
func ended(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// dial connects a cluster as soon as it answers, until ctx ends. A cluster that refuses the mirror does not hold up others.
func dial(ctx context.Context, c *mirror.Cluster, of regionlog.Log, logger hclog.Logger) {
	for {
		client, err := of.Dial(ctx, logger)
		if err == nil {
			c.Connect(client)
			return
		}
		c.Wait(err)
		if ctx.Err() == nil {
			logger.Error("a region can't be read; retrying", "region", c.Region, "error", err, "in", refusedPause)
		}
		if !clock.Sleep(ctx, refusedPause) {
			return
		}
	}
}

// serveMirrors serves metrics and health until stop is called.
func serveMirrors(address string, mirrors mirror.Mirrors, writers archive.Writers, translators groups.Translators, guard *access.Guard, logger hclog.Logger,
) (stop func(), err error) {
	if address == "" {
		return func() {}, nil
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(mirrors, writers, translators, guard)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) {
		mirrors.ServeHTTP(w, r)
		writers.ServeHTTP(w, r)
	})
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve HTTP: %w", err)
	}
	logger.Info("serving /metrics and /healthz", "address", listener.Addr())
	server := &http.Server{Handler: guard.Pages(mux), ConnContext: secure.ConnContext, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second,
		WriteTimeout: 30 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	go func() {
		if err := server.Serve(guard.HTTP(listener)); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("the metrics server has stopped", "error", err)
		}
	}()
	return func() { _ = server.Close() }, nil
}
