package service

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// List implements the service.
func (s jobService) List(ctx context.Context, in *watershedv1.ListJobsRequest) (out *watershedv1.ListJobsResponse, err error) {
	err = s.atCoordinator(ctx, func(ctx context.Context, there watershedv1.JobServiceClient) error {
		if there != nil {
			out, err = there.List(ctx, in, answer.TakesAny)
			return err
		}
		if err := s.reads.SyncCatalog(ctx, "which "+s.call().Kind()+"s there are"); err != nil {
			return err
		}
		out = &watershedv1.ListJobsResponse{}
		states := s.o.Router.States()
		var size answer.Page
		for _, ref := range refsFor(states[0].Catalog(), in) {
			e := ref.Entry
			if ref.Name() <= in.GetAfter() || !s.call().Serves(e) && (s.pipes || !in.GetWithPipes()) {
				continue
			}
			if in.After != nil && size.Full() {
				out.More = true
				break
			}
			j := &watershedv1.Job{
				Name: ref.Name(), Generation: e.Generation[:], File: sourcemap.Strip(e.File), Pipe: job.PinsAPipe(e.Pinned),
				Columns: answer.ColumnsOf(states[0].Generation(e.Generation)), Lineage: lifecycle.LineageMessage(ref.Lineage), FromSql: sourcemap.Has(e.File), Regional: regionalOf(states[0], e),
			}
			if !in.GetFilesOnly() {
				stands, _ := s.remoteStates(ctx, e.Generation)
				j = s.describe(ref, states, stands)
			}
			if in.GetWithReads() && e.Generation == ref.Lineage.Serving().ID {
				j.Reads = readsOf(states[0], ref.Lineage)
			}
			listTypes(j, states[0], ref)
			j.Teams = s.o.Guard.EditorsOf(ref.Lineage.Job)
			out.Jobs = append(out.Jobs, j)
			size.Add(j)
		}
		s.addPauses(ctx, out.Jobs...)
		if stage, _ := states[0].Catalog().Region(crdt.RegionID(s.o.Region)); stage > catalog.Member {
			addLogEnds(out.Jobs, s.o.Region, s.o.Coordinator.Reaches(ctx))
		}
		return nil
	})
	return out, err
}

// refsFor returns the jobs that a request lists.
func refsFor(r *catalog.Catalog, in *watershedv1.ListJobsRequest) []lifecycle.Ref {
	if in.GetOnly() == "" {
		return lifecycle.RefsOf(r, in.GetGenerations())
	}
	if l, ok := r.Lineage(in.GetOnly()); ok {
		return []lifecycle.Ref{lifecycle.NewRef(r, l, l.Serving(), false)}
	}
	if l, _, ok := r.Resolve(in.GetOnly()); ok { // a generation, which is rarely read
		return lists.Filter(lifecycle.RefsOf(r, in.GetGenerations()), func(ref lifecycle.Ref) bool { return ref.Lineage.Job == l.Job })
	}
	return nil
}

// addLogEnds fills in how far this region's logs go, for a region that takes no new records: its workers have stopped, and don't
// report it.
func addLogEnds(jobs []*watershedv1.Job, region string, reaches map[crdt.Source]coordinator.Reach) {
	for _, j := range jobs {
		for _, src := range j.GetSources() {
			if log := catalog.LogOf(apivalue.SourceOf(src.GetPoint())); string(log.Region) == region && !src.GetSealed() {
				if r, ok := reaches[log]; ok {
					src.LogEnd, src.Read = r.End, max(src.GetRead(), r.Read(src.GetPoint().GetOffset()))
				}
			}
		}
	}
}

// listTypes tells what the columns of a listed job are to SQL.
func listTypes(j *watershedv1.Job, first *shard.State, ref lifecycle.Ref) {
	g := first.Generation(ref.Entry.Generation)
	if g == nil {
		return
	}
	var others []*plan.Plan
	for segment := range ref.Lineage.Assignment().Segments() {
		if other := first.Generation(segment.Generation); other != nil && !ref.Only {
			others = append(others, other.Plan)
		}
	}
	answer.ListTypes(j, g.Plan, others)
}
