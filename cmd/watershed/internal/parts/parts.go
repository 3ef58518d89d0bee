// Package parts creates what a node runs besides its replicas: its log, its worker and its sinks.
package parts

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/worker"
	"github.com/watershed-db/watershed/region"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/link"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Node holds the parts of one node.
type Node struct {
	config     config.Config                 // at the start
	inForce    atomic.Pointer[config.Config] // that, with what it has followed of its file
	kafka      *cluster
	sinks      openers
	rejects    *emit.Rejects
	processors *processors
	file       *File // nil if it can't be read again
	catalogs   Catalogs
	letters    *deadLetters                  // of folds
	router     atomic.Pointer[router.Router] // set when the node runs
}

// New returns the parts of a node. They are not connected yet; its processors start, and follow the file unless that is nil.
func New(c config.Config, file *File, logger hclog.Logger) *Node {
	n := &Node{config: c, file: file, processors: newProcessors(logger.Named("processor")),
		kafka: &cluster{config: c.Kafka, pulsar: c.Pulsar, skipped: c.SkippedClusters(), archive: c.Archive.URL, region: c.RegionID(), memory: int64(c.FetchMemory()),
			logger: logger.Named("kafka"), up: make(chan struct{})}}
	n.kafka.config.Rack = c.Rack()
	n.kafka.trialID = fmt.Sprintf("watershed-%s-check-%s", c.Deployment, c.Node)
	n.letters = &deadLetters{kafka: n.kafka}
	if c.Pulsar != nil {
		n.kafka.logger = logger.Named("pulsar")
	}
	n.inForce.Store(&c)
	n.follow()
	var err error
	n.catalogs, err = NewCatalogs(n.inForce.Load().SchemaRegistries, c.Region)
	if err != nil { // the check of the configuration finds the same
		logger.Error("a schema registry can't be used; sources that need it wait", "error", err)
	}
	n.kafka.schemas = n.catalogs[c.RegionID()]
	n.rejects = emit.NewRejects(logger.Named("sink"))
	n.kafka.rejects = n.rejects
	n.sinks = newOpeners(&n.inForce, n.kafka, n.rejects, logger.Named("sink"))
	return n
}

// Parts returns the parts in the form that a node needs. A witness region only follows its file.
func (n *Node) Parts() region.Parts {
	if n.config.Witness() {
		return region.Parts{Run: []func(context.Context, *region.Env) error{n.followFile}, Check: n.check}
	}
	return region.Parts{
		Logs: n.kafka, Ends: n.kafka, Prove: n.prove, Reread: rereader{n}, Functions: n.processors.Check, Folds: n.processors, Held: n.kafka.Held,
		Run: []func(context.Context, *region.Env) error{n.work, n.watchKafka, n.keepCursorsApart, n.followFile}, Sinks: n.sinks,
		InForce: n.inForce.Load, Check: n.check, Topics: topics{n.kafka, n.catalogs}, DeadLetters: n.letters,
		Databases: databases{&n.inForce}, CaptureTopics: n.kafka, TableTopics: n.kafka,
		Subjects: n.catalogs.subjectsOf(n.config.RegionID()),
	}
}

// Close closes the connections to the Kafka cluster and ends the processors. Call it when the node has ended.
func (n *Node) Close() {
	n.sinks.close()
	n.letters.Close()
	n.kafka.close()
	n.processors.Close()
	n.catalogs.Close()
}

// work connects to the cluster and runs the worker.
func (n *Node) work(ctx context.Context, env *region.Env) error {
	n.router.Store(env.Router)
	env.Registerer.MustRegister(n.rejects)
	n.kafka.buffers = env.Buffers
	if err := n.kafka.connect(ctx); err != nil {
		return nil // ctx has ended
	}
	var tracer worker.Tracer
	if env.Tracer != nil {
		tracer = env.Tracer
	}
	w, err := worker.New(worker.Config{
		Deployment: n.config.Deployment, Tracer: tracer, Meter: env.Meter, Resident: n.config.Residency.Keeps,
		Region: worker.RegionConfig{ID: n.config.RegionID(), Link: &link.Link{
			Deployment: n.config.Deployment, Node: n.config.Node, Router: env.Router, Conns: env.Conns,
			Logger: env.Logger.Named("link"), Functions: n.processors.Functions,
		}},
		Cluster: n.kafka.own, Copies: func(of crdt.RegionID) log.Readable { return mirror.NewLog(n.kafka.shared, of) },
		Partitions: n.kafka.partitionsOf,
		ForgoesPartitions: func(id crdt.GenerationID, origin crdt.RegionID) bool {
			return coordinator.ForgoesPartitions(env.Router.State(0), id, origin, n.config.RegionID())
		},
		Shards: n.config.Shards, Group: fmt.Sprintf("watershed-%s", n.config.Deployment),
		Memory: int64(n.config.Worker.Memory), FlushInterval: n.config.Worker.FlushInterval.D(),
		EmptyInterval: n.config.Worker.EmptyInterval.D(), Tasks: n.config.Worker.Tasks, Buffers: env.Buffers, Pacer: env.Pacer,
		Followed: func() bool {
			st := env.Router.State(0)
			return alwaysFollowed(&n.config, st.Catalog().RegionAt())
		},
		RoundTrip: func() (longest time.Duration) {
			for _, r := range n.config.Regions {
				if !r.Witness {
					longest = max(longest, env.Conns.RoundTrip(r.Name))
				}
			}
			return longest
		},
		Replicated: len(n.config.Regions) > 1,
		Catalogs:   n.catalogs.Of,
		Functions:  n.processors, Logger: env.Logger, Metrics: worker.NewMetrics(env.Registerer),
	})
	if err != nil {
		return err
	}
	env.Bounds.Show("worker_memory_bytes", w.Memory, w.Used, nil)
	if cached := n.kafka.cached; cached != nil {
		env.Registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "watershed_fetch_memory_bytes",
			Help: "Memory of the records that were fetched for all jobs."}, func() float64 { return float64(cached.Used()) }))
		env.Registerer.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "watershed_fetched_bytes_total",
			Help: "Bytes of records that were fetched for all jobs, as Kafka stores them."}, func() float64 { return float64(cached.Fetched()) }))
	}
	env.Registerer.MustRegister(w)
	env.Router.SetWorker(w)
	return w.Run(ctx)
}

// alwaysFollowed reports whether a flush interval is set, or other regions may read without this node hearing of it, since the node's
// file lacks them. regionAt is the registry's last entry about a region.
func alwaysFollowed(c *config.Config, regionAt crdt.GenerationID) bool {
	return c.Worker.FlushInterval != 0 || len(c.Regions) <= 1 && regionAt != crdt.GenerationID{}
}

// Formats returns the versions of what the parts store, by name.
func Formats() map[string]int { return map[string]int{"expired cursor": worker.ExpiredCursorVersion} }
