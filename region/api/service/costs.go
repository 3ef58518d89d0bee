package service

import (
	"context"
	"runtime"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/base/cost"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
)

// Costs implements the service.
func (s *overviewService) Costs(ctx context.Context, in *watershedv1.CostsRequest) (*watershedv1.CostsResponse, error) {
	name := summary.Clip(in.GetJob())
	all, err := s.costs.get(ctx, name, func() *watershedv1.CostsResponse {
		end := lastStep()
		region, unknown := s.askOwnRegion(&reportv1.ReportRequest{Costs: &watershedv1.CostsRequest{Job: name}, FiguresEndMs: end})
		var parts []*watershedv1.JobCost
		for _, n := range region.GetNodes() {
			parts = append(parts, n.GetCosts().GetJobs()...)
		}
		return &watershedv1.CostsResponse{Jobs: cost.Join(parts), Unknown: unknown, EndMs: end}
	})
	if err != nil {
		return nil, err
	}
	g := s.grantsOf(ctx)
	jobs := lists.Filter(all.GetJobs(), func(j *watershedv1.JobCost) bool { return g == nil || g.seesJob(j.GetName()) })
	return &watershedv1.CostsResponse{Region: s.o.Region, Jobs: jobs, Unknown: all.GetUnknown(), EndMs: all.GetEndMs(), StepMs: history.Step}, nil
}

// askOwnRegion collects the reports of the region's nodes, and names the nodes that have not answered.
func (s *Server) askOwnRegion(in *reportv1.ReportRequest) (_ *reportv1.RegionReport, unknown []string) {
	in.Deployment = s.o.Deployment
	region := s.collectOwnRegion(context.Background(), in) // callers share the result, so none of them may end the work
	unknown = summary.Unknown([]*reportv1.RegionReport{region})
	return region, unknown[:min(len(unknown), summary.Worst)]
}

// reportCosts returns the node's part of an answer of Costs.
func (r *Reporter) reportCosts(name string, end int64) *watershedv1.CostsResponse {
	jobs := r.costedJobs()
	if name != "" {
		ref, known := lifecycle.RefTo(r.o.Router.State(0).Catalog(), name)
		jobs = lists.Filter(jobs, func(j cost.Job) bool { return known && j.ID == ref.Generation.ID })
	}
	costs := r.book.Recent(r.withSizes(jobs))
	for _, j := range costs {
		if name != "" {
			j.History = r.figures.ListOf(j.GetName(), cost.Figures, end)
		}
	}
	return &watershedv1.CostsResponse{Jobs: costs}
}

// costedJobs lists the generations of jobs and pipes that this region runs.
func (r *Reporter) costedJobs() (jobs []cost.Job) {
	first := r.o.Router.State(0)
	for _, ref := range lifecycle.RefsOf(first.Catalog(), true) {
		if g := first.Generation(ref.Generation.ID); g != nil && !g.Dormant() {
			jobs = append(jobs, cost.Job{ID: g.ID, Name: ref.Name(), Stages: lists.Map(g.Plan.Stages, (*plan.Stage).Label)})
		}
	}
	return jobs
}

// withSizes adds the sizes in the shards that the node leads. That asks their stores, so it is done only on request.
func (r *Reporter) withSizes(jobs []cost.Job) []cost.Job {
	for _, here := range r.o.Router.Local().All() {
		if !here.IsLeader() {
			continue
		}
		st := here.State()
		for i := range jobs {
			g := st.Generation(jobs[i].ID)
			if g == nil {
				continue
			}
			for stage, bytes := range here.StageBytes(g) {
				if stage == len(jobs[i].Bytes) {
					jobs[i].Bytes = append(jobs[i].Bytes, 0)
				}
				jobs[i].Bytes[stage] += bytes
			}
		}
	}
	return jobs
}

// sampleCosts reads the meter, and returns the jobs' figures of the step that has ended, without zeros.
func (r *Reporter) sampleCosts(step time.Duration, rates *history.Rates) map[history.Counter]float32 {
	figures := map[history.Counter]float32{}
	for _, j := range r.book.Add(step, rates.Of(summary.Cores, ""), r.o.Gauges.Meter.Drain(), r.costedJobs()) {
		name := j.GetName()
		values := []float64{rates.Of(summary.Records, name), rates.Of(summary.Rows, name), j.GetCost().GetBusyCores(), j.GetCost().GetBackpressure()}
		for i, v := range values {
			if v > 0 {
				figures[history.Counter{Figure: cost.Figures[i], Of: name}] = float32(v)
			}
		}
	}
	return figures
}

// reportLoad returns what lifecycle.Autoscaler needs to know of this node.
func (r *Reporter) reportLoad() *reportv1.Load {
	load := &reportv1.Load{Cores: float64(runtime.GOMAXPROCS(0)), Overloaded: r.o.Gauges.Overloaded()}
	lineages := r.o.Router.State(0).Catalog().Lineages()
	for _, here := range r.o.Router.Local().All() {
		if !here.IsLeader() || here.Shard() == 0 { // it has no keys of a narrow job
			continue
		}
		for _, l := range lineages {
			if g := here.State().Generation(l.Serving().ID); r.Jobs.MayWiden(g) {
				s := &reportv1.ShardLoad{Generation: g.ID[:], Shard: uint32(here.Shard())}
				for _, bytes := range here.StageBytes(g) {
					s.StateBytes += bytes
				}
				load.Shards = append(load.Shards, s)
			}
		}
	}
	r.book.AddLoad(load)
	return load
}
