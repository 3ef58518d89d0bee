package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/autoscale"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// decideEvery is the longest interval between two decisions.
	decideEvery = 15 * time.Second
	// widenWithin bounds the request for a rescale, which then runs by itself.
	widenWithin = 30 * time.Second
	// longestTurn keeps a rescale that is stuck, as behind a dead sink, from holding up all others.
	longestTurn = 10 * time.Minute
)

var autoscaleDesc = prometheus.NewDesc("watershed_job_autoscale_state",
	"1 for the latest decision on whether a job widens. Only the leader of shard 0 has it.", []string{"job_name", "state"}, nil)

// Autoscaler widens the jobs whose parallelism is auto.
type Autoscaler struct {
	*Manager
	policy   autoscale.Policy
	latest   atomic.Pointer[scalings] // nil unless this node leads shard 0
	attempts *prometheus.CounterVec
}

type scalings map[crdt.GenerationID]scaling

// scaling is the latest decision about a generation, and its last failed attempt.
type scaling struct {
	autoscale.Decision
	job      string
	failure  string
	failedAt time.Time
}

// NewAutoscaler returns an Autoscaler, and registers its metrics.
func NewAutoscaler(m *Manager, registerer prometheus.Registerer) *Autoscaler {
	c := m.o.Autoscale.WithDefaults()
	a := &Autoscaler{Manager: m, policy: autoscale.Policy{Busy: float64(c.BusyPercent) / 100, Bytes: uint64(c.ShardBytes), After: c.After.D()}}
	a.attempts = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_autoscale_attempts_total",
		Help: "Rescales that this node has asked for by itself, by outcome: begun or refused."}, []string{"outcome"})
	registerer.MustRegister(a, a.attempts)
	return a
}

// Run decides and acts until ctx ends. It is a task of shard 0's leader.
func (a *Autoscaler) Run(ctx context.Context) {
	defer a.latest.Store(nil)
	for clock.Sleep(ctx, min(a.policy.After/4, decideEvery)) {
		a.latest.Store(new(a.round(ctx)))
	}
}

func (a *Autoscaler) current() scalings {
	if latest := a.latest.Load(); latest != nil {
		return *latest
	}
	return nil
}

// round widens one job at most, and only while no other is rescaled, since copies compete for the same spare cores and disks.
func (a *Autoscaler) round(ctx context.Context) scalings {
	st := a.o.Router.State(0)
	lineages := st.Catalog().Lineages()
	jobs := lists.Filter(lineages, func(l catalog.Lineage) bool { return a.MayWiden(st.Generation(l.Serving().ID)) })
	if len(jobs) == 0 {
		return nil
	}
	reports := a.o.Nodes.LoadReports(ctx)
	next, copying := scalings{}, slices.ContainsFunc(lineages, hasTurn)
	for _, l := range jobs {
		g := st.Generation(l.Serving().ID)
		s := a.decide(l, g, reports)
		switch {
		case s.State != autoscale.Widening || l.Rescaling():
		case copying:
			s.State, s.Reason = autoscale.Pending, s.Reason+". It waits for the rescale of another job"
		case s.Region == a.o.Region:
			copying = a.widen(ctx, &s, autoscale.Next(g.Shards.Count, a.o.Shards))
		}
		next[g.ID] = s
	}
	return next
}

// hasTurn reports whether other jobs wait for a job's rescale.
func hasTurn(l catalog.Lineage) bool {
	return l.Rescale.Pending() && time.Since(time.UnixMilli(l.Rescale.BeganAt)) < longestTurn
}

// MayWiden reports whether a generation runs here, has the parallelism auto, and is not as wide as it can get.
func (m *Manager) MayWiden(g *shard.Generation) bool {
	return g != nil && !g.Dormant() && g.Plan.Autoscales && autoscale.Next(g.Shards.Count, m.o.Shards) > g.Shards.Count
}

func (a *Autoscaler) decide(l catalog.Lineage, g *shard.Generation, reports []*reportv1.RegionReport) scaling {
	s := a.current()[g.ID]
	s.job = l.Job
	if l.Rescale.Pending() && l.Rescale.Reason != "" {
		s.Decision = autoscale.Decision{State: autoscale.Widening, Reason: l.Rescale.Reason}
		return s
	}
	if r := l.Rescale; r != nil && r.Failure != "" && r.EndedAt > s.failedAt.UnixMilli() {
		s.failure, s.failedAt = r.Failure, time.UnixMilli(r.EndedAt)
	}
	j := autoscale.Job{Parallelism: g.Shards.Count, Obstacle: obstacleToWidening(l), FailedAt: s.failedAt}
	for _, report := range reports {
		if r := report.GetRegion(); !r.GetWitness() && len(Running(g.Plan, []string{r.GetName()})) > 0 {
			j.Regions = append(j.Regions, autoscale.RegionOf(report, g.ID))
		}
	}
	s.Decision = a.policy.Decide(s.Decision, j, time.Now())
	return s
}

// obstacleToWidening returns "" if the catalog would take a rescale.
func obstacleToWidening(l catalog.Lineage) string {
	other, found := lists.Find(l.Generations, func(g catalog.Generation) bool { return g.ID != l.Serving().ID })
	switch {
	case l.Rescaling():
		return "it is being rescaled"
	case l.Copying():
		return "it is still copying the state of a view that it reads"
	case found:
		return fmt.Sprintf("it can't be rescaled while its version %s exists", other.Label())
	case l.Serving().Rate == 0:
		return "it is paused"
	}
	return ""
}

func (a *Autoscaler) widen(ctx context.Context, s *scaling, count int) (begun bool) {
	ctx, cancel := context.WithTimeout(ctx, widenWithin)
	defer cancel()
	if err := a.beginRescale(ctx, s.job, count, s.Reason); err != nil {
		s.State, s.failure, s.failedAt = autoscale.Failed, status.Convert(err).Message(), time.Now()
		a.attempts.WithLabelValues("refused").Inc()
		a.o.Logger.Warn("a job needs more shards, and can't be rescaled", "job", s.job, "why", s.Reason, "error", s.failure)
		return false
	}
	a.attempts.WithLabelValues("begun").Inc()
	a.o.Logger.Info("a job widens", "job", s.job, "parallelism", count, "why", s.Reason)
	return true
}

// Show returns the latest decision about a serving generation, or nil if none is made about it.
func (a *Autoscaler) Show(id crdt.GenerationID) *watershedv1.Autoscale {
	if !a.MayWiden(a.o.Router.State(0).Generation(id)) {
		return nil
	}
	s, known := a.current()[id]
	if !known {
		return &watershedv1.Autoscale{State: string(autoscale.Unknown), Reason: "its load has not been measured yet"}
	}
	out := &watershedv1.Autoscale{State: string(s.State), Reason: s.Reason}
	if s.State == autoscale.Failed {
		out.Error = s.failure
	}
	return out
}

// Describe implements prometheus.Collector.
func (*Autoscaler) Describe(out chan<- *prometheus.Desc) { out <- autoscaleDesc }

// Collect implements prometheus.Collector.
func (a *Autoscaler) Collect(out chan<- prometheus.Metric) {
	for _, s := range a.current() {
		out <- prometheus.MustNewConstMetric(autoscaleDesc, prometheus.GaugeValue, 1, s.job, string(s.State))
	}
}
