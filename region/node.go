package region

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/capture"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/topicscan"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	"github.com/watershed-db/watershed/region/api/httpapi"
	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/api/pgwire"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/api/standby"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/flow/consistency"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/flow/feeding"
	"github.com/watershed-db/watershed/region/flow/folding"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/jobs/audit"
	"github.com/watershed-db/watershed/region/jobs/capturing"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/writing"
	"github.com/watershed-db/watershed/region/node/admission"
	"github.com/watershed-db/watershed/region/node/integrity"
	"github.com/watershed-db/watershed/region/node/peering"
	"github.com/watershed-db/watershed/region/node/replicaset"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/probe"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/wan/freshness"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/owner"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/stepdown"
)

var (
	// ErrOld says that Run ended because the data folder is an old copy. The next Open puts it aside.
	ErrOld = admission.ErrStale
	// ErrRemoved says that Run ended because the node was removed from its region. The error is a *RemovedError.
	ErrRemoved = admission.ErrRemoved
)

// Parts are what a node runs beside its replicas. The caller supplies them.
type Parts struct {
	// Logs is the region's log. It is required, except in a witness region, which has no Parts.
	Logs coordinator.Logs
	// Ends is the same log. Without it nobody notices that the log is dead, or that a source has caught up.
	Ends logwatch.Cluster
	// Prove confirms other regions' points by reading the logs; see peer.Options. Without it, regions may need an operator
	// to converge after one has read another's sources.
	Prove peer.Prover
	// Reread reads the region's logs again; without it the node recounts nothing.
	Reread Rereader
	// Topics reads them for queries of sources; without it the node answers none.
	Topics topicscan.Topics
	// Subjects is the region's schema registry; without it every source must declare its columns.
	Subjects service.Subjects
	// Databases has the targets that can be captured, and CaptureTopics is the log that captures write; without them none runs.
	Databases     capturing.Databases
	CaptureTopics capture.Topics
	// TableTopics is the log that has the tables which SQL writes. It may be nil.
	TableTopics writing.Topics
	// Functions returns why the parts can't call a job's function, or nil; without it no job has one.
	Functions func(context.Context, *plan.Process) error
	// Folds calls the folds of jobs; without it no job has one.
	Folds Folds
	// DeadLetters takes the events that folds refuse; without it they are only counted.
	DeadLetters emit.DeadLetters
	// Held, if set, lists what the parts can't do although the node is ready, for people.
	Held func() []string
	// Check, if set, tries the services that the configuration in force names.
	Check func(ctx context.Context, env *Env) *reportv1.Checks
	// Run lists what runs for as long as the node does, such as its worker. An error, or a return before ctx ends, ends
	// the node.
	Run []func(ctx context.Context, env *Env) error
	// Sinks sends rows; nil for a node that sends none.
	Sinks emit.Opener
	// InForce returns the configuration with the targets that the parts have taken since the start. Without it there are none.
	InForce func() *config.Config
}

// Rereader reads a region's logs for a recount.
type Rereader = audit.Logs

// Listeners are ports that are open already, for tests; a nil one is opened as configured. The node owns them.
type Listeners struct{ Raft, GRPC, HTTP net.Listener }

// Options says what a Node runs on.
type Options struct {
	Config  config.Config // as config.Parse returns it
	Version string
	Parts   Parts
	Logger  hclog.Logger // default: none
	Cores   int          // that reads get their share of; 0 for all that the process can use
	// Fatal is called with failures after which nothing that this process says about its state can be trusted. It must end
	// the process and not return. Required.
	Fatal     func(error)
	Listeners Listeners
	// CheckEvery is the interval between comparisons of a shard's replicas, ScrubEvery between passes over all tables, and
	// LearnEvery between requests for other regions' addresses. 0 means 10 s, an hour and 5 s.
	CheckEvery, ScrubEvery, LearnEvery time.Duration
	// AuditEvery is the interval between comparisons of the same cells with another region's, for tests; 0 means 20 s.
	AuditEvery time.Duration
	// StallAfter is how long due work may stand still before it counts as stalled, for tests; 0 means 25 s.
	StallAfter time.Duration
	// StatFS reports the free space of a folder's disk, for tests; nil asks the system.
	StatFS func(path string) (limit.Space, error)
	// Clock is what leases between regions are measured by; nil for the machine's.
	Clock owner.Clock

	foundingFormat uint32 // of a new region, for tests; 0 lets it decide
	inPhases       bool   // see service.Options
}

// Node is one node of a region.
type Node struct {
	o        Options
	env      *Env
	metrics  *metrics.Registries
	commands *metrics.Commands
	scrubber *integrity.Scrubber
	lock     *durable.LockedFile
	cache    *keyspace.Cache
	merges   *keyspace.MergeBudget
	tables   *keyspace.TableBudget
	bounds   *limit.Set
	disk     *limit.Disk
	readers  *limit.Readers
	poller   clock.Poller // for the shards that are idle
	memories
	host               *group.Host
	admission          *admission.Node
	replicas           *replicaset.Set
	local              *router.Local
	reassigner         *reassignment.Reassigner
	replicaTasks       sync.WaitGroup // tasks that open replicas, or admit them
	expelled           chan struct{}  // closed when another node says that this one was removed
	grpc               net.Listener
	http               net.Listener
	httpConnections    *limit.Limit
	httpAPI            *httpapi.API // nil without http.api
	sql                net.Listener // nil without listen.sql
	sqlServer          *pgwire.Server
	peers              *peering.Peers
	owners             *owners
	emissions          sync.Map // by shard, of the replicas that are here
	sinkWatch          *stepdown.Watch
	handovers          *prometheus.CounterVec
	scans              *repair.Scans
	emissionMetrics    *emission.Metrics
	courier            *feeding.Courier
	gate               *backpressure.Gate
	transactions       *beat.Quota // of all Kafka sinks
	feedingMetrics     *feeding.Metrics
	consistencyMetrics *consistency.Metrics
	foldMetrics        *folding.Metrics
	stalls             *stall.Board
	captures           *capturing.Captures
	written            *writing.Tables
	logs               logwatch.Watch
	freshness          freshness.Monitor
	objects            objects.Store // of checkpoints; nil without
	prober             *probe.Prober
	slack              overload.Slack
	stopProbing        func() // ends the prober
	server             *service.Server
	pages              *service.Pages
	compared           comparison
	closing            sync.Once
	closed             error
}

// Open acquires the node's folder and ports and starts its replicas. Nothing is served yet. Every error is one line, and
// leaves the folder as it was.
func Open(o Options) (node *Node, err error) {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	n := &Node{o: o, metrics: metrics.NewRegistries(o.Version), commands: metrics.NewCommands(o.Config.RegionID()), expelled: make(chan struct{})}
	n.env = &Env{Config: o.Config, Conns: router.NewConns().LogTo(o.Logger).WithSlack(&n.slack), Registerer: n.metrics.Node, Meter: meter.New(), Logger: o.Logger, LimitBulk: n.limitBulk}
	n.env.Pacer = beat.NewPacer(runtime.GOMAXPROCS(0))
	n.gate = backpressure.New(n.env.Pacer.Short)
	n.compared.ended = make(chan struct{})
	n.handovers = newHandoverCounter(n.metrics.Node)
	defer func() {
		if err != nil {
			err = errors.Join(err, n.Close())
		}
	}()
	if err := o.Config.Validate(); err != nil {
		return nil, err
	}
	if err := n.openGuard(); err != nil {
		return nil, err
	}
	n.lock, err = datadir.Open(o.Config)
	if err != nil {
		return nil, err
	}
	n.local = router.NewLocal(o.Config.Shards)
	n.transactions = beat.NewQuota(o.Config.Limits.KafkaTransactions)
	n.admission, err = admission.Open(context.Background(), admission.Options{Config: o.Config, Conns: n.env.Conns, Local: n.local, Logger: o.Logger})
	if err != nil {
		return nil, err
	}
	if err := n.openBounds(); err != nil {
		return nil, err
	}
	if err := n.openTraces(); err != nil {
		return nil, err
	}
	if err := n.listen(); err != nil {
		return nil, err
	}
	if err := n.openHost(); err != nil {
		return nil, err
	}
	if err := n.openReplicas(); err != nil {
		return nil, err
	}
	if err := n.wire(); err != nil {
		return nil, err
	}
	n.recordResidency()
	return n, nil
}

// wire connects router, coordinator and services to the replicas.
func (n *Node) wire() (err error) {
	c := n.o.Config
	first := n.local.Get(0)
	founded := n.admission.FirstTable()
	layout := reassignment.LayoutOf(founded)
	if c.Joins() {
		founded, layout.Holders = nil, nil
	}
	n.env.Router = router.New(router.Options{
		Deployment: c.Deployment, Self: c.Node, Layout: layout, Local: n.local, Conns: n.env.Conns,
		Dead: n.dead, ProbedLeader: n.probedLeader, TellRegions: n.tellRegions(),
		Ahead: func(id keyspace.ShardID, g crdt.GenerationID) []crdt.Source { return n.peers.Ahead(id, g) },
	})
	n.peers = peering.New(peering.Options{Config: c, Router: n.env.Router, Conns: n.env.Conns, Guard: n.env.Guard, Queue: n.peerQueue(),
		Memory: n.bufferMemory, Prove: n.o.Parts.Prove, Logger: n.o.Logger})
	if err := n.openProbe(); err != nil {
		return err
	}
	n.reassigner = reassignment.New(reassignment.Options{
		Deployment: c.Deployment, Self: c.Node, Router: n.env.Router, Conns: n.env.Conns, Founding: founded, Restored: n.admission.Restored(),
		Found: n.found,
		Unfit: n.unfitToLead, Log: n.reachesLog, Logger: n.o.Logger.Named("carrier"),
	})
	leads := n.newCoordinator(first)
	o := service.Options{
		Config: c, Version: n.o.Version, Router: n.env.Router, Conns: n.env.Conns, Coordinator: leads, Reassigner: n.reassigner,
		Logger: n.o.Logger.Named("service"), Registerer: n.metrics.Node, Readers: n.readers, Bounds: n.bounds, Admission: n.admission,
		CancelStatement: n.cancelStatement, Guard: n.env.Guard, ProbeKey: n.prober.Key(), Stalls: n.openStalls(first, leads), Memory: n.bufferMemory,
		ReadMemory: n.readMemory, InPhases: n.o.inPhases,
	}
	o.Checks = lifecycle.Checks{Functions: n.o.Parts.Functions, Folds: n.o.Parts.Folds, CheckSink: n.o.Parts.checkSink, Rules: n.rules,
		Fits: n.o.Parts.fitSink, TrySink: n.o.Parts.trySink, Places: n.o.Parts.placeOf}
	o.Topics, o.Subjects, o.Check, o.Captures, o.Written = n.o.Parts.Topics, n.o.Parts.Subjects, n.check, n.captures, n.written
	o.Logs, _ = n.o.Parts.Logs.(standby.Logs)
	o.Audit = audit.Options{Logs: n.o.Parts.Reread, Dir: filepath.Join(c.Data, datadir.RecountFolder), Room: n.disk.Room, Fatal: n.o.Fatal,
		Every: n.o.AuditEvery}
	o.Checkpoints, err = n.openCheckpoints()
	if err != nil {
		return err
	}
	n.admission.Connect(admission.Region{Router: n.env.Router, Reassigner: n.reassigner, Peers: n.peers, Store: n.objects, Dead: n.dead})
	first.Lead(n.admission.RecordFoundedRegions)
	n.owners = newOwners(n.env, n.peers, n.o.Clock, &n.slack)
	o.Owners = n.owners
	o.LogWatch, o.Liveness, o.Freshness = &n.logs, n.peers.Liveness, &n.freshness
	o.NotReady, o.Gauges = n.notReady, n.gauges()
	o.Peers, o.Lag, o.Exchange = n.peers.Server, n.peers.Lag, n.owners.exchange
	o.Compressor = n.peers.Compressor
	o.Addresses = func(region string) []string { return n.peers.Directory.Addresses(crdt.RegionID(region)) }
	o.Emission = n.emission
	n.scans = repair.NewScans(taggingOpener{n}, n.o.Config.Data, gatherScans)
	n.courier = feeding.NewCourier(n.env.Router)
	n.makeTaskMetrics()
	n.server = service.New(o)
	first.Lead(n.reassigner.Run) // it founds the region through the server
	if !c.Witness() {
		first.Lead(leads.Run) // it asks other regions through the server
		first.Lead(n.captures.Run)
		first.Lead(n.written.Run)
	}
	n.sinkWatch = stepdown.New(stepdown.Options{Try: n.server.TryOutlet, Ask: n.server.TryOutletsElsewhere, Local: writesToOwnLog})
	for _, r := range n.local.All() {
		n.attach(r)
	}
	n.registerMetrics()
	n.scrubber = integrity.NewScrubber(n.metrics.Node, n.host, n.o.ScrubEvery)
	n.exportBounds()
	n.sqlServer = n.newSQL()
	n.leadCatalog(first, leads)
	return errors.Join(n.openPages(), n.server.Auditor.Clean())
}

// newCoordinator returns the coordinator, which runs while this node leads shard 0 of a region that holds data. So do the captures.
func (n *Node) newCoordinator(first *replica.Replica) (leads *coordinator.Coordinator) {
	c := n.o.Config
	n.captures = capturing.New(capturing.Options{
		Deployment: c.Deployment, Region: c.RegionID(), Founders: c.RegionIDs(), State: first.State, Changed: first.Reconfigured,
		Databases: n.o.Parts.Databases, Topics: n.o.Parts.CaptureTopics, Created: func() { leads.LookAgain() },
		Rules: n.rules, Regions: n.allRegions,
		TakeoverAfter: c.Peers.TakeoverAfter.D(), Logger: n.o.Logger.Named("capture"),
	})
	n.written = n.newWritten(first, func() { leads.LookAgain() })
	return coordinator.New(coordinator.Options{
		Deployment: c.Deployment, Region: c.RegionID(), Members: c.RegionIDs(), Shards: n.env.Router, Logs: n.o.Parts.Logs,
		TakeoverAfter: c.Peers.TakeoverAfter.D(), Unreadable: n.unreadable, Resident: c.Residency.Keeps,
		Logger: n.o.Logger.Named("coordinator"), Changed: first.Changed, Dead: n.dead, Slack: &n.slack, Isolated: n.reassigner.Isolated,
		Witnesses:  c.Witnesses(),
		Nodes:      n.nodeIDs,
		WithinBulk: n.withinBulk(first),
		Clusters:   n.peers,
		Captures:   n.captures,
		CheckTable: n.written.CheckDeclaration,
		Reported:   n.peers.Reported,
		Holders:    n.peers.Holders,
		FirstPointsIn: func(ctx context.Context, regions []crdt.RegionID, id crdt.GenerationID) (crdt.Frontier, error) {
			return n.server.FirstPointsIn(ctx, regions, id)
		},
		Archived: c.Archive.URL != "",
		Elsewhere: func(ctx context.Context, topics []string) []coordinator.RegionTopics {
			return n.server.TopicsElsewhere(ctx, topics)
		},
		NotLeader: func() error { return n.env.Router.Status(&group.NotLeaderError{Leader: first.Leader()}) },
	})
}

// GRPC returns the address that gRPC is served at.
func (n *Node) GRPC() string { return n.grpc.Addr().String() }

// HTTP returns the address that the pages are served at.
func (n *Node) HTTP() string { return n.http.Addr().String() }

// errEnded says that a part of the node returned though nothing told it to.
var errEnded = errors.New("a component of the node stopped unexpectedly: see the node's log, and restart the node")

// Run serves until ctx ends or a part of the node fails, and closes the node: leadership is handed over first. It returns
// nil if ctx ended it and everything closed cleanly.
func (n *Node) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return n.server.Serve(n.grpc) })
	running.Go(func() error {
		n.followPeers(ctx)
		return nil
	})
	running.Go(func() error {
		n.compareCatalogAtStart(ctx)
		return nil
	})
	stopSampling := clock.Beside(ctx, n.server.Auditor.Sample)
	stopReporting := clock.Beside(ctx, n.server.Reporter.Run)
	stopWatchingLogs := clock.Beside(ctx, n.watchLogs)
	stopWatchingRegions := clock.Beside(ctx, n.peers.Liveness.Run)
	stopWatchingSinks := clock.Beside(ctx, n.watchSinks)
	stopScrubbing := clock.Beside(ctx, func(ctx context.Context) { n.scrubber.Run(ctx, n.local, n.o.Logger) })
	running.Go(func() error { return n.pages.Serve(n.http) })
	running.Go(func() error { return n.serveSQL(ctx) })
	running.Go(func() error { return n.watchDisk(ctx) })
	running.Go(func() error { return n.exportTraces(ctx) })
	running.Go(func() error { return n.admission.CountStarts(ctx) })
	running.Go(func() error {
		n.admission.Announce(ctx)
		return nil
	})
	n.replicaTasks.Add(2)
	running.Go(func() error {
		defer n.replicaTasks.Done()
		return n.replicas.Reconcile(ctx, n.env.Router, n.reassigner, n.expelled)
	})
	running.Go(func() error {
		defer n.replicaTasks.Done()
		return n.admission.Enter(ctx)
	})
	var parts sync.WaitGroup
	for _, run := range n.o.Parts.Run {
		parts.Add(1)
		running.Go(func() error {
			defer parts.Done()
			err := run(ctx, n.env)
			if err == nil && ctx.Err() == nil {
				err = errEnded
			}
			if errors.Is(err, context.Canceled) && ctx.Err() != nil {
				err = nil
			}
			return err
		})
	}
	c := n.o.Config
	n.o.Logger.Info("node runs", "deployment", c.Deployment, "region", c.Region, "node", c.Node, "shards", c.Shards,
		"grpc", n.GRPC(), "http", n.HTTP(), "version", n.o.Version)
	n.warnOfExposure()
	<-ctx.Done()
	stopping := time.Now()
	n.o.Logger.Info("stopping: the node hands on its leaderships and sources")
	n.server.Drain()
	n.replicas.StepDown(&parts)
	stopScrubbing()
	stopSampling()
	stopReporting()
	stopWatchingSinks()
	stopWatchingLogs()
	stopWatchingRegions()
	closed := n.Close()
	err := errors.Join(running.Wait(), closed)
	n.o.Logger.Info("stopped", "took", time.Since(stopping).Round(time.Millisecond).String())
	return err
}

const (
	// callsWithin is how long calls in progress have when a node stops.
	callsWithin = 2 * time.Second
	// requestsWithin is the same for requests of the pages.
	requestsWithin = 500 * time.Millisecond
)

// Close ends everything that Open began. It may be called twice. A node that Run closes needs no Close.
func (n *Node) Close() error {
	n.closing.Do(func() { n.closed = n.close() })
	return n.closed
}

func (n *Node) close() error {
	var errs []error
	if n.server != nil {
		n.peers.Server.Close()
		errs = append(errs, n.owners.close())
		n.server.Stop(callsWithin)
		n.peers.Server.Wait()
		errs = append(errs, n.closePages())
	}
	for _, l := range [...]net.Listener{n.grpc, n.http, n.sql} {
		if l != nil {
			l.Close() // already closed if it was served
		}
	}
	if n.stopProbing != nil {
		n.stopProbing()
	}
	n.replicaTasks.Wait()
	if n.replicas != nil {
		errs = append(errs, n.replicas.Close())
	}
	if n.host != nil {
		errs = append(errs, n.host.Close())
	} else if l := n.o.Listeners.Raft; l != nil {
		errs = append(errs, l.Close())
	}
	if n.peers != nil {
		errs = append(errs, n.peers.Close())
	}
	if n.objects != nil {
		n.objects.Close()
	}
	errs = append(errs, n.env.Conns.Close())
	if n.env.Guard != nil {
		n.env.Guard.Close()
	}
	if n.cache != nil {
		n.cache.Release()
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}
