package service

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/cputime"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/meter"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/standby"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/base/activity"
	"github.com/watershed-db/watershed/region/base/cost"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/flow/emission"
)

// shareLooks is how long the nodes that ask this one share a look at it.
const shareLooks = 500 * time.Millisecond

// Gauges are what a node's reports need beside the other Options.
type Gauges struct {
	Disk *limit.Disk
	// Dead reports whether a node of the region has stopped sending probes.
	Dead func(node string) bool
	// Overloaded reports whether this node has lately had to wait for its cores.
	Overloaded func() bool
	// Kafka says why the node can't use its region's Kafka. It may be nil.
	Kafka func() []string
	// Waits lists the outlets of a shard whose rows wait.
	Waits func(keyspace.ShardID) []emission.Wait
	// Latencies returns those of a job's sinks. It may be nil.
	Latencies func(job string, now time.Time) []emission.Latency
	// Counts reads the counters of the node's parts.
	Counts func() map[history.Counter]float64
	Meter  *meter.Meter
}

// Reporter keeps a node's events and figures, and makes its reports.
type Reporter struct {
	*Server
	Running activity.Board

	book    cost.Book
	started time.Time
	events  history.Events
	figures history.Figures
	rates   atomic.Pointer[history.Rates]
	looks   shared[*reportv1.NodeReport]

	trials      *standby.Trials
	freshTrials shared[*reportv1.Trial]

	// Only look uses these, and looks runs one at a time.
	seen               history.Observation
	replayTo, replayed uint64 // indexes of shard 0; see hasReplayed
	still              map[crdt.GenerationID]standstill
	conflicts          map[keyspace.ShardID]conflictCount

	mu     sync.Mutex
	writes map[string]float64 // by table
}

func newReporter(s *Server) *Reporter {
	r := &Reporter{Server: s, started: time.Now(), writes: map[string]float64{}, conflicts: map[keyspace.ShardID]conflictCount{}}
	r.events.Region, r.events.Node = s.o.Region, s.o.Node
	r.looks.keep, r.looks.logger = shareLooks, s.o.Logger
	r.trials = standby.New(s.takeoverChecks, s.o.Registerer)
	r.freshTrials.logger = s.o.Logger
	r.Running.Node = s.o.Node
	s.o.Registerer.MustRegister(cost.Collector{Book: &r.book, Jobs: func() []cost.Job { return r.withSizes(r.costedJobs()) }})
	return r
}

// Run samples the figures, looks for changes and revocations, and repeats the trial, until ctx ends.
func (r *Reporter) Run(ctx context.Context) {
	defer clock.Beside(ctx, r.followRevocations)()
	// The first look after the node has caught up is what later ones are compared with, so it should not wait for a step.
	defer clock.Beside(ctx, func(ctx context.Context) {
		if r.o.Router.Replica(0).AwaitReady(ctx) == nil {
			r.current(ctx)
			r.trials.Run(ctx)
		}
	})()
	r.rates.Store(r.rates.Load().Next(time.Now().UnixMilli(), r.counts()))
	for last := r.started; clock.Sleep(ctx, clock.Next(history.Step*time.Millisecond)); {
		step := max(time.Since(last), time.Millisecond)
		last = last.Add(step)
		now := time.Now().UnixMilli()
		rates := r.rates.Load().Next(now, r.counts())
		r.rates.Store(rates)
		jobs := r.sampleCosts(step, rates)
		if report, err := r.current(ctx); err == nil {
			r.figures.Add(now, summary.Measure(report, now, rates.Total), jobs)
		}
	}
}

// current returns a recent look.
func (r *Reporter) current(ctx context.Context) (*reportv1.NodeReport, error) {
	return r.looks.get(ctx, "", r.look)
}

// report returns the parts that a request names. The caller may change the message of the node, but nothing else.
func (r *Reporter) report(ctx context.Context, in *reportv1.ReportRequest) (*reportv1.NodeReport, error) {
	out := &reportv1.NodeReport{Node: r.name(), Tokens: r.reportTokens(in)}
	if in.GetStatus() {
		var err error
		out.Trial, err = r.trial(ctx, in.GetFreshTrial())
		if err != nil {
			return nil, err
		}
	}
	if in.GetStatus() || in.GetEvents() != nil { // a look records events
		look, err := r.current(ctx)
		if err != nil {
			return nil, err
		}
		if in.GetStatus() {
			out.Node, out.Status = proto.CloneOf(look.GetNode()), look.GetStatus()
		}
	}
	if in.GetEvents() != nil {
		out.Events, out.MoreEvents, out.LastCall = r.events.List(in.GetEvents())
	}
	if in.GetCosts() != nil {
		out.Costs = r.reportCosts(in.GetCosts().GetJob(), in.GetFiguresEndMs())
	}
	if in.GetLoad() {
		out.Load = r.reportLoad()
	}
	if in.GetQueries() {
		out.Queries = &watershedv1.QueriesResponse{}
		out.Queries.Queries, out.Queries.More = activity.Oldest(r.Running.List())
	}
	known := lists.Filter(summary.FigureNames(), func(name string) bool { return slices.Contains(in.GetFigures().GetNames(), name) })
	out.Figures = r.figures.List(known, in.GetFiguresEndMs())
	return out, nil
}

// counts reads all counters, and forgets those of dropped tables.
func (r *Reporter) counts() map[history.Counter]float64 {
	counts, catalog := r.o.Gauges.Counts(), r.o.Router.State(0).Catalog()
	counts[history.Counter{Figure: summary.Cores}] = cputime.Used().Seconds()
	for _, l := range r.o.Bounds.Uses() {
		counts[history.Counter{Figure: summary.Refusals, Of: l.Name}] = float64(l.Refused)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.writes, func(name string, _ float64) bool { _, live := catalog.Table(name); return !live })
	for name, n := range r.writes {
		counts[history.Counter{Figure: summary.Writes, Of: name}] = n
	}
	return counts
}

// countWrite counts a client's write to a table that exists.
func (r *Reporter) countWrite(table string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes[table]++
}

// recordCall makes an event of an audited call, on the node that the caller has asked.
func (r *Reporter) recordCall(ctx context.Context, method string, in, out any, err error) {
	who := r.o.Guard.Caller(ctx)
	if who.Forwards {
		return
	}
	call := history.Call{Who: who.Name, Method: method[strings.LastIndexByte(method, '.')+1:], In: in, Out: out}
	if p, ok := grpcpeer.FromContext(ctx); ok {
		call.From = p.Addr.String()
	}
	if err != nil {
		call.Error = status.Convert(err).Message()
	}
	if change, ok := call.Change(); ok {
		r.events.Add(time.Now().UnixMilli(), change)
	}
}
