// Package audit checks a job's cells while it runs. It compares them with those of other regions, when asked and all the time, and
// with a recount from the log. Package digest decides what must be equal; this one keeps the snapshots and asks the nodes.
package audit

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/digest"
)

// Options says what an Auditor works with, beside its node's region.
type Options struct {
	Logs Logs // nil: this node recounts nothing
	// Dir is the folder of a recount's store. The Auditor creates and deletes it.
	Dir   string
	Room  func() error  // refuses while the disk is nearly full
	Fatal func(error)   // as for any store on that disk
	Every time.Duration // between the beginnings of Sample's passes over the same cells (default 20 s)
}

// Auditor is a node's part in audits. It is safe for concurrent use.
type Auditor struct {
	o          Options
	region     *workflow.Runner
	router     *router.Router
	logger     hclog.Logger
	metrics    *metrics
	recounting chan struct{} // held by the one recount that runs
}

// New returns the Auditor of a node.
func New(o Options, region *workflow.Runner, r *router.Router, registerer prometheus.Registerer) *Auditor {
	return &Auditor{o: o, region: region, router: r, logger: region.Logger.Named("audit"), metrics: newMetrics(registerer),
		recounting: make(chan struct{}, 1)}
}

// subject is what is audited of a generation.
type subject struct {
	id      crdt.GenerationID
	name    string
	shards  keyspace.ShardRange
	spec    *plan.Stage
	edge    int // whose slots it has; 0 for those that topics give, to any stage
	cells   plan.Cells
	origins []crdt.RegionID
	asked   digest.Range
}

func (s *subject) regional() bool { return s.spec.Plan.Scope.Regional }

var errRegional = status.Error(codes.PermissionDenied, shard.ErrRegional.Error())

// subjectOf returns a generation of a job as a subject; false if it has no cells, or has not arrived yet.
func (a *Auditor) subjectOf(l catalog.Lineage, of catalog.Generation) (*subject, bool) {
	g := a.router.State(0).Generation(of.ID)
	if g == nil || !g.Plan.Needs().Shards {
		return nil, false
	}
	s := &subject{id: g.ID, name: of.Name, shards: g.Shards, spec: g.Plan.First(), cells: g.Plan.First().Cells(), origins: g.Origins(), asked: digest.Everything()}
	if len(l.Generations) > 1 {
		s.name = of.Label()
	}
	for _, r := range a.region.Holders() {
		if origin := crdt.RegionID(r.Name); !slices.Contains(s.origins, origin) && (!g.Regional() || r.Name == a.region.Region) {
			s.origins = append(s.origins, origin)
		}
	}
	return s, true
}

// subjects returns what a request means.
func (a *Auditor) subjects(ctx context.Context, in *watershedv1.AuditRequest) (out []*subject, err error) {
	if in.FromMs != nil && in.ToMs != nil && in.GetFromMs() >= in.GetToMs() {
		return nil, status.Error(codes.InvalidArgument, "the audit's time range is empty: from must be earlier than to")
	}
	if err := a.region.Calls.CatchUp(ctx); err != nil {
		return nil, err
	}
	l, only, ok := a.router.State(0).Catalog().Resolve(in.GetName())
	if !ok {
		return nil, status.Errorf(codes.NotFound, "there is no job %.64q; `watershed job list` lists the jobs", in.GetName())
	}
	for _, g := range l.Generations {
		s, ok := a.subjectOf(l, g)
		if !ok || only != nil && only.ID != g.ID {
			continue
		}
		if scope := s.spec.Plan.Scope; !scope.RunsIn(a.region.RegionID()) {
			return nil, status.Errorf(codes.FailedPrecondition, "job %s runs only in %s: connect to a node there", l.Job, scope.Where())
		}
		if origin := crdt.RegionID(in.GetOrigin()); origin != "" {
			if !slices.Contains(s.origins, origin) {
				return nil, status.Errorf(codes.NotFound, "there is no region %.64q that stores data; `watershed region list` lists the regions", origin)
			}
			s.origins = []crdt.RegionID{origin}
		}
		s.narrow(in)
		out = append(out, s)
	}
	if len(out) == 0 {
		return nil, status.Errorf(codes.FailedPrecondition, "%s has no state to audit: it is a pipe (a stateless topic-to-topic job), or has not started yet", in.GetName())
	}
	return out, nil
}

// narrow keeps the slots of the windows that a request asks for.
func (s *subject) narrow(in *watershedv1.AuditRequest) {
	stages := []*plan.Stage{s.spec}
	if s.edge == 0 {
		stages = s.spec.Plan.TopicStages()
	}
	if slices.ContainsFunc(stages, func(stage *plan.Stage) bool { return stage.Window.Kind == keyspace.Global }) {
		return
	}
	slots := func(t int64) []int64 {
		return lists.Map(stages, func(stage *plan.Stage) int64 { return slotOf(stage, t) })
	}
	if in.FromMs != nil && in.GetFromMs() > crdt.MinTime {
		s.asked.Above = slices.Min(slots(in.GetFromMs() - 1))
	}
	if in.ToMs != nil {
		s.asked.Through = slices.Max(slots(max(in.GetToMs(), crdt.MinTime+1) - 1))
	}
}

// slotOf returns the time of the slot that counts an event time. No earlier event is in a later slot.
func slotOf(stage *plan.Stage, eventTime int64) int64 {
	time, _, _ := stage.Window.Original().Place(eventTime, crdt.MinTime, 0)
	return time
}

// others lists the other regions that hold data.
func (a *Auditor) others() (list []crdt.RegionID) {
	for _, r := range a.region.Holders() {
		if r.Name != a.region.Region {
			list = append(list, crdt.RegionID(r.Name))
		}
	}
	return list
}

// part is one origin's cells of a generation in one shard. Every region holds a copy of it.
type part struct {
	*subject
	shard  keyspace.ShardID
	origin crdt.RegionID
}
