package service

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sqljob"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// forwarded marks a call that a node of this region has forwarded to the leader of shard 0. The node that receives it answers
// it.
const forwarded = router.Forwarded

// jobService serves the catalog of jobs: its jobs, or its pipes.
type jobService struct {
	watershedv1.UnsafeJobServiceServer
	watershedv1.UnsafePipeServiceServer
	*Server
	pipes bool
}

// call begins a request to the service.
func (s jobService) call() lifecycle.Call { return lifecycle.Call{Manager: s.Jobs, Pipes: s.pipes} }

// Validate implements the service.
func (s jobService) Validate(ctx context.Context, in *watershedv1.ValidateJobRequest) (*watershedv1.ValidateJobResponse, error) {
	c := s.call()
	c.AcceptsMissingHistory = in.GetAcceptMissingHistory()
	if in.GetTogether() != nil {
		b, err := c.BatchOfRequest(in.GetFileName(), in.GetTogether())
		if err != nil {
			return nil, err
		}
		return b.Validate(ctx)
	}
	c.ForReplay = in.GetReplay()
	if name, ok := sqljob.Untranslated(in.GetFileName(), in.GetFile()); ok {
		return s.validateSQL(ctx, c, name, in.GetFile())
	}
	return c.Validate(ctx, in.GetFileName(), in.GetFile())
}

// Apply implements the service.
func (s jobService) Apply(ctx context.Context, in *watershedv1.ApplyJobRequest) (_ *watershedv1.ApplyJobResponse, err error) {
	c := s.call()
	c.AcceptsMissingHistory = in.GetAcceptMissingHistory()
	c.Expected, err = s.conditionOf(ctx, in.GetExpected())
	if err != nil {
		return nil, err
	}
	if in.GetTogether() != nil {
		b, err := c.BatchOfRequest(in.GetFileName(), in.GetTogether())
		if err != nil {
			return nil, err
		}
		return b.Apply(ctx)
	}
	if name, ok := sqljob.Untranslated(in.GetFileName(), in.GetFile()); ok {
		return s.applySQL(ctx, c, name, in.GetFile())
	}
	return c.Apply(ctx, in.GetFileName(), in.GetFile())
}

// Delete implements the service.
func (s jobService) Delete(ctx context.Context, in *watershedv1.DeleteJobRequest) (*watershedv1.DeleteJobResponse, error) {
	return s.call().Delete(ctx, in)
}

// show returns what this region knows of a job.
func (s jobService) show(ctx context.Context, in *watershedv1.ShowJobRequest) (out *watershedv1.ShowJobResponse, err error) {
	err = s.atCoordinator(ctx, func(ctx context.Context, there watershedv1.JobServiceClient) error {
		if there != nil {
			out, err = there.Show(ctx, in, answer.TakesAny)
			return err
		}
		ref, err := s.call().FindJob(ctx, in.GetName())
		e := ref.Entry
		if err == nil && !s.call().Serves(e) {
			err = status.Error(codes.NotFound, lifecycle.OtherKind(ref, "show"))
		}
		if err != nil {
			return err
		}
		out = &watershedv1.ShowJobResponse{}
		var stands map[keyspace.ShardID]*regionv1.StandResponse
		if in.GetFromShard() == 0 {
			var behind *watershedv1.Progress
			if ref.Only {
				behind = s.progress.Of(ctx, ref.Lineage, ref.Generation)
			}
			stands, _ = s.remoteStates(ctx, e.Generation)
			out.Job = s.describe(ref, s.o.Router.States(), stands)
			out.Job.Progress = behind
			out.Job.Additions = s.additionsOf(ctx, ref.Lineage, e.Generation)
			warn(out.Job, switching.ConversionWarnings(ref.Lineage, e.Generation)...)
			if warning, _ := s.o.Coordinator.ReadsNothing(e.Generation); warning != "" && len(s.Workflows.Holders()) > 1 {
				warn(out.Job, warning)
			}
			out.Job.Sql, out.Job.SourceMap = sourcemap.Of(e.File).Text(), sourcemap.Line(e.File)
			out.Job.Cut = s.cutOf(ctx, e.Generation)
			s.addPauses(ctx, out.Job)
			s.addStalls(ctx, e.Generation, out.Job, true)
			warn(out.Job, s.Jobs.ConflictWarnings(e.Generation)...)
			if e.Generation == ref.Lineage.Serving().ID {
				out.Job.Autoscale = s.Autoscaler.Show(e.Generation)
				addDependencies(out.Job, s.o.Router.State(0), ref.Lineage)
				if g := s.o.Router.State(0).Generation(e.Generation); g != nil {
					warnOfFile(out.Job, sqljob.Outdated(ctx, g.Plan)...)
					warn(out.Job, retired.Warnings(g.Plan)...)
					out.Job.Stored = retired.Kept(g.Plan)
				}
			}
		}
		out.Shards, out.NextShard = s.shardStates(ctx, e.Generation, in, stands)
		return nil
	})
	return out, err
}

// describe returns everything this node knows about a job, from its own replicas and from the leaders of other shards.
func (s *Server) describe(ref lifecycle.Ref, states []*shard.State, stands map[keyspace.ShardID]*regionv1.StandResponse) *watershedv1.Job {
	e := ref.Entry
	out := &watershedv1.Job{
		Name: ref.Name(), Generation: e.Generation[:], State: lifecycle.StateOf(ref.Lineage, ref.Generation), File: sourcemap.Strip(e.File), Pipe: job.PinsAPipe(e.Pinned),
		Columns: answer.ColumnsOf(states[0].Generation(e.Generation)),
		Lineage: lifecycle.LineageMessage(ref.Lineage), FromSql: sourcemap.Has(e.File), Sources: s.sourcesOf(e, states, stands), Regional: regionalOf(states[0], e),
	}
	out.Shards = shardRangeOf(e, len(states))
	warn(out, s.o.Coordinator.Warnings(e.Generation)...)
	if summary, reason := s.o.Coordinator.PassedOver(e.Generation); summary != "" {
		warnQuoting(out, summary+" ", "("+reason+")")
	}
	if g := states[0].Generation(e.Generation); g != nil {
		warnOfFile(out, g.Plan.Review.Warnings...)
		warnOfFile(out, lists.Map(lifecycle.MisfitsOf(g.Plan), func(e strict.Error) string { return e.What })...)
		warnOfFile(out, sharedTargetWarnings(g, states)...)
		warn(out, lifecycle.HistoryWarnings(states[0], g)...)
		out.Outage = s.outageOf(states[0], g)
	}
	for _, id := range job.ShardsOf(e.Pinned, len(states)).Trackers() {
		if st := states[id]; st == nil && stands[id].GetState() == nil || st != nil && st.Generation(e.Generation) == nil {
			warn(out, "not every shard of "+s.o.Region+" has been told of the job yet")
			break
		}
	}
	addLeftOut(out, func(p *watershedv1.SourcePoint) coordinator.SourceStatus {
		return s.o.Coordinator.Status(coordinator.Task{Generation: e.Generation, Source: apivalue.SourceOf(p)})
	}, time.Now())
	return out
}

// atCoordinator is Server.atCoordinatingNode with a client of the same service.
func (s jobService) atCoordinator(ctx context.Context, call func(ctx context.Context, there watershedv1.JobServiceClient) error) error {
	return s.atCoordinatingNode(ctx, func(ctx context.Context, there grpc.ClientConnInterface) error {
		if there == nil {
			return call(ctx, nil)
		}
		return call(ctx, s.call().Client(there))
	})
}

// shardRangeOf returns a generation's range as the API has it.
func shardRangeOf(e catalog.Entry, shards int) *watershedv1.ShardRange {
	if job.PinsAPipe(e.Pinned) {
		return nil
	}
	r := job.ShardsOf(e.Pinned, shards)
	return &watershedv1.ShardRange{First: uint32(r.First), Count: uint32(r.Count)}
}
