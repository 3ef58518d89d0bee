package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sqljob"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// jobService serves the catalog of jobs: its jobs, or its pipes.
type jobService struct {
	watershedv1.UnsafeJobServiceServer
	watershedv1.UnsafePipeServiceServer
	*Server
	pipes  bool
	replay bool         // files are checked as those of a new generation
	before []*plan.Plan // files are checked as if these were applied

	together              []string // the jobs of all files of its batch
	replayed              []string // the jobs that are replaced before the file is applied
	acceptsMissingHistory bool
	expected              []catalog.Expected // the condition on which files are applied
}

// forwarded marks a call that a node of this region has forwarded to the leader of shard 0. The node that receives it answers
// it.
const forwarded = router.Forwarded

// check parses a job file and asks the log about its topics.
func (s jobService) check(ctx context.Context, name string, file []byte) (*plan.Plan, findings) {
	name = cmp.Or(name, s.kind()+".yaml")
	parsed, err := s.parse(ctx, name, file)
	if err != nil {
		return nil, findingsOf(err)
	}
	return s.checkParsed(ctx, name, parsed)
}

func (s jobService) checkParsed(ctx context.Context, name string, j *plan.Plan) (*plan.Plan, findings) {
	err := j.Review.Unsaid
	if err != nil {
		return nil, findingsOf(err)
	}
	raised, regions := s.Workflows.Raised(ctx)
	if j, err = s.pin(ctx, name, j, regions); err != nil {
		return nil, findingsOf(err)
	}
	ofShards, err := checkParallelism(s.o.Router.State(0), j, s.o.Shards)
	if err != nil {
		return nil, findings{problems: []string{name + ": " + err.Error()}}
	}
	ofShards = append(ofShards, overtakingWarnings(j, runningShards(s.o.Router.State(0), j.Name, s.o.Shards), s.o.Shards)...)
	problems, ofSinks := s.checkSinks(name, j)
	if problems != nil {
		return nil, findings{problems: problems}
	}
	live, _ := s.liveJobs(j.Name)
	crossing, ofRegions, err := s.checkTargets(live, j, regions)
	if err != nil {
		return nil, findings{problems: []string{name + ": " + err.Error()}}
	}
	problems, ofTargets := s.tryTargets(ctx, name, j)
	if problems != nil {
		return nil, findings{problems: problems}
	}
	found := s.missingFunctions(ctx, name, j)
	lacking := slices.Concat(found.problems, found.uncallable)
	if lacking != nil && !s.callsAlready(j) {
		found.problems = lacking
		return nil, found
	}
	var warnings []string
	if _, err = s.copiesToStart(j, s.before...); err == nil {
		warnings, err = s.o.Coordinator.Check(ctx, j, s.before...)
	}
	warnings = slices.Concat(j.Review.Warnings, j.Review.Consistency, lacking, ofShards, ofSinks, ofRegions, ofTargets, s.unwritable(j), s.waitWarnings(j), s.scopeWarnings(j), warnings)
	if err != nil {
		return nil, findings{problems: []string{name + ": " + err.Error()}, warnings: warnings}
	}
	return j, findings{warnings: warnings, uncallable: found.uncallable, crossing: crossing, beforeRaise: !raised}
}

// pin loads a checked job file again, with all that the catalog stores beside it.
func (s jobService) pin(ctx context.Context, name string, j *plan.Plan, regions []*watershedv1.Region) (*plan.Plan, error) {
	if err := s.checkScope(j, regions); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	pinned, err := s.asStored(name, j)
	if err != nil {
		return nil, err
	}
	if pinned, err = s.keepTopics(name, pinned); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	pinned.Review.Warnings = append(job.KeptTopics(pinned, j), pinned.Review.Warnings...)
	return pinned, s.checkFile(ctx, pinned)
}

// Validate implements the service.
func (s jobService) Validate(ctx context.Context, in *watershedv1.ValidateJobRequest) (*watershedv1.ValidateJobResponse, error) {
	s.acceptsMissingHistory = in.GetAcceptMissingHistory()
	if in.GetTogether() != nil {
		b, err := s.batchOfRequest(in.GetFileName(), in.GetTogether())
		if err != nil {
			return nil, err
		}
		return b.validate(ctx)
	}
	s.replay = in.GetReplay()
	if name, ok := sqljob.Untranslated(in.GetFileName(), in.GetFile()); ok {
		return s.validateSQL(ctx, name, in.GetFile())
	}
	return s.validate(ctx, in.GetFileName(), in.GetFile())
}

func (s jobService) validate(ctx context.Context, name string, file []byte) (*watershedv1.ValidateJobResponse, error) {
	j, found := s.check(ctx, name, file)
	if found.denied != nil {
		return nil, found.denied
	}
	if j != nil {
		if err := s.begin(ctx, j, &found); err != nil {
			return nil, err
		}
	}
	out := &watershedv1.ValidateJobResponse{Problems: found.problems, Warnings: found.warnings}
	out.Findings = &watershedv1.Findings{Uncallable: found.uncallable, Starting: found.reason == reasonStarting,
		TooNew: &found.tooNew, Edition: job.Edition}
	if j != nil {
		out.Name = j.Name
		out.Crossing = found.crossing
	}
	if j != nil && !s.replay {
		out.Findings.Refusal = status.Convert(cmp.Or(s.sureRefusal(j), found.beginning.refusal)).Message()
		out.CopyOf = found.beginning.upstream
	}
	if j != nil && found.beforeRaise && (s.replay || s.checkUnchanged(j) != nil) {
		out.Findings.Refusal = status.Convert(workflow.ErrNotRaised).Message()
	}
	return out, nil
}

// Apply implements the service.
func (s jobService) Apply(ctx context.Context, in *watershedv1.ApplyJobRequest) (_ *watershedv1.ApplyJobResponse, err error) {
	s.acceptsMissingHistory = in.GetAcceptMissingHistory()
	s.expected, err = s.conditionOf(ctx, in.GetExpected())
	if err != nil {
		return nil, err
	}
	if in.GetTogether() != nil {
		b, err := s.batchOfRequest(in.GetFileName(), in.GetTogether())
		if err != nil {
			return nil, err
		}
		return b.apply(ctx)
	}
	if name, ok := sqljob.Untranslated(in.GetFileName(), in.GetFile()); ok {
		return s.applySQL(ctx, name, in.GetFile())
	}
	return s.apply(ctx, in.GetFileName(), in.GetFile())
}

// admit checks all that the catalog does not, except for room.
func (s jobService) admit(ctx context.Context, name string, file []byte) (*plan.Plan, findings, error) {
	j, found := s.check(ctx, name, file)
	if j == nil {
		return nil, found, found.refusal(codes.InvalidArgument)
	}
	if found.beforeRaise {
		if err := s.Workflows.Sync(ctx); err != nil {
			return nil, found, err
		}
		return j, found, s.checkUnchanged(j)
	}
	if err := s.missingFunctionsElsewhere(ctx, name, j).refusal(codes.FailedPrecondition); err != nil {
		return nil, found, err
	}
	if e, runs := s.o.Router.State(0).Catalog().Serving(j.Name); runs && !slices.Equal(e.File, j.File) && e.Means(j) {
		found.warnings = append(found.warnings, s.widenForChange(ctx, j)...)
		s.yieldRescale(ctx, j.Name)
	}
	if err := s.begin(ctx, j, &found); err != nil {
		return nil, found, err
	}
	if err := cmp.Or(s.checkApplied(j), s.checkFormerReaders(ctx, j), found.beginning.refusal); err != nil {
		return j, found, err
	}
	return j, found, s.acceptHistory(ctx, j)
}

func (s jobService) apply(ctx context.Context, name string, file []byte) (*watershedv1.ApplyJobResponse, error) {
	j, found, err := s.admit(ctx, name, file)
	if err != nil {
		return nil, err
	}
	if found.beforeRaise {
		out, err := s.applyUnchanged(ctx, j, found.warnings)
		if err == nil {
			s.awaitRegions(ctx, j, out)
		}
		return out, err
	}
	if err := s.roomForJob(j.Name); err != nil {
		return nil, err
	}
	if out, err := s.applyWithCopies(ctx, j, found); out != nil || err != nil {
		return out, err
	}
	before, _ := s.o.Router.State(0).Catalog().Serving(j.Name)
	result, err := s.Workflows.Apply(ctx, j)
	if err != nil {
		return nil, err
	}
	out, err := s.entered(j, before, result, found.warnings)
	if err != nil {
		return nil, err
	}
	// A duplicate may be of a prepared job that this node has yet to hear of, or that has just been taken back.
	if l, _ := s.o.Router.State(0).Catalog().Lineage(j.Name); l.Prepared() || result.Code == shard.Duplicate {
		if err := s.startPrepared(ctx, out); err != nil {
			return nil, err
		}
	}
	if _, err := s.addCopies(ctx, j, out); err != nil {
		return nil, s.lacksCopies(j, err)
	}
	s.awaitRegions(ctx, j, out)
	return out, nil
}

// entered returns the answer for a file that the catalog was given. before is the job's entry until then.
func (s jobService) entered(j *plan.Plan, before catalog.Entry, result shard.Result, warnings []string) (*watershedv1.ApplyJobResponse, error) {
	switch result.Code {
	case shard.Applied, shard.Duplicate:
	case shard.Refused:
		return nil, s.refused(j, result)
	default:
		return nil, status.Errorf(codes.Internal, "internal error: the catalog did not accept the job (%v: %s). If this repeats, report a bug", result.Code, result.Reason)
	}
	// SQL that is only laid out anew is stored, so that messages point into it, but it changes no job.
	onlySQL := before.Generation == result.Generation && !slices.Equal(before.File, j.File) && sourcemap.Same(before.File, j.File)
	return &watershedv1.ApplyJobResponse{
		Changed: result.Code == shard.Applied && !onlySQL, Warnings: slices.Clone(warnings), Sinks: sinkChangesSince(before, j),
		Job: &watershedv1.Job{Name: j.Name, Generation: result.Generation[:], State: "running", File: sourcemap.Strip(j.File), Warnings: warnings, Pipe: s.pipes},
	}, nil
}

// startPrepared starts an entered job if it is prepared, and tells of that in its answer.
func (s *Server) startPrepared(ctx context.Context, out *watershedv1.ApplyJobResponse) error {
	started, err := s.Workflows.Start(ctx, out.Job.Name, crdt.GenerationID(out.Job.Generation))
	out.Changed = out.Changed || started
	return err
}

// addCopies is startCopies for an entered job, and tells of them in its answer.
func (s *Server) addCopies(ctx context.Context, j *plan.Plan, out *watershedv1.ApplyJobResponse) (notes []string, err error) {
	notes, err = s.startCopies(ctx, j)
	noteCopies(out, notes)
	return notes, err
}

func noteCopies(out *watershedv1.ApplyJobResponse, notes []string) {
	out.Changed = out.Changed || notes != nil
	out.Warnings = slices.Concat(notes, out.Warnings)
}

// awaitRegions waits until the regions that answer have an entered job, and completes its answer.
func (s jobService) awaitRegions(ctx context.Context, j *plan.Plan, out *watershedv1.ApplyJobResponse) {
	id := crdt.GenerationID(out.Job.Generation)
	out.Regions, out.Missing = s.Workflows.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 {
		e, ok := r.Serving(j.Name)
		if !ok || e.Generation != id || !sourcemap.Same(e.File, j.File) {
			return 0
		}
		return max(e.Position, r.PositionOf(r.LineageOf(e).At))
	})
	out.Regions = running(j, out.Regions)
	if s.o.Router.State(0).Catalog().Paused(id) {
		out.Job.State = "paused"
		out.Warnings = append(out.Warnings, fmt.Sprintf("it stays paused: watershed %s resume %s", s.kind(), j.Name))
	}
}

// refused says why a changed file was refused for a live job.
func (s *Server) refused(j *plan.Plan, result shard.Result) error {
	live, ok := s.o.Router.Replica(0).State().Catalog().Serving(j.Name)
	old, err := job.Load(j.Name, live.File, live.Pinned)
	if !ok || live.Generation != result.Generation || err != nil {
		return status.Errorf(codes.FailedPrecondition, "job %s: %s", j.Name, result.Reason)
	}
	meaning, _ := old.Changes(j)
	if j.Needs().Shards {
		return router.WithReason(codes.FailedPrecondition, reasonOtherMeaning, "job %s is already running, and this change affects its results: %s changed; watershed job apply FILE --replace "+
			"copies or replays its state for the new file, and switches to it", j.Name, strings.Join(meaning, ", "))
	}
	return router.WithReason(codes.FailedPrecondition, reasonOtherMeaning,
		"pipe %s is already running, and this change affects its results: %s changed; apply it under another name to run both", j.Name, strings.Join(meaning, ", "))
}

// Delete implements the service.
func (s jobService) Delete(ctx context.Context, in *watershedv1.DeleteJobRequest) (*watershedv1.DeleteJobResponse, error) {
	if err := s.mayDelete(ctx, in.GetName()); err != nil {
		return nil, err
	}
	if ref, _ := refTo(s.o.Router.State(0).Catalog(), in.GetName()); ref.only && !ref.plain() {
		return s.deleteGeneration(ctx, in.GetName(), in.GetForce())
	}
	if err := s.grantsOf(ctx).needJob(in.GetName()); err != nil { // an operator of the deployment deletes only generations
		return nil, err
	}
	s.awaitReaders(ctx, in.GetName())
	existed, missing, err := s.Workflows.Delete(ctx, &catalog.JobDelete{Name: in.GetName()}, catalog.JobDeleted)
	return &watershedv1.DeleteJobResponse{Existed: existed, Missing: missing}, err
}

// show returns what this region knows of a job.
func (s jobService) show(ctx context.Context, in *watershedv1.ShowJobRequest) (out *watershedv1.ShowJobResponse, err error) {
	err = s.atCoordinator(ctx, func(ctx context.Context, there watershedv1.JobServiceClient) error {
		if there != nil {
			out, err = there.Show(ctx, in, answer.TakesAny)
			return err
		}
		ref, err := s.findJob(ctx, in.GetName())
		e := ref.entry
		if err == nil && !s.serves(e) {
			err = status.Error(codes.NotFound, otherKind(ref, "show"))
		}
		if err != nil {
			return err
		}
		out = &watershedv1.ShowJobResponse{}
		var stands map[keyspace.ShardID]*regionv1.StandResponse
		if in.GetFromShard() == 0 {
			var progress *watershedv1.Progress
			if ref.only {
				progress = s.progress(ctx, ref.lineage, ref.generation)
			}
			stands, _ = s.remoteStates(ctx, e.Generation)
			out.Job = s.describe(ref, s.states(), stands)
			out.Job.Progress = progress
			out.Job.Additions = s.additionsOf(ctx, ref.lineage, e.Generation)
			warn(out.Job, switching.ConversionWarnings(ref.lineage, e.Generation)...)
			if warning, _ := s.o.Coordinator.ReadsNothing(e.Generation); warning != "" && len(s.Workflows.Holders()) > 1 {
				warn(out.Job, warning)
			}
			out.Job.Sql, out.Job.SourceMap = sourcemap.Of(e.File).Text(), sourcemap.Line(e.File)
			out.Job.Cut = s.cutOf(ctx, e.Generation)
			s.addPauses(ctx, out.Job)
			s.addStalls(ctx, e.Generation, out.Job, true)
			warn(out.Job, s.conflictWarnings(e.Generation)...)
			if e.Generation == ref.lineage.Serving().ID {
				out.Job.Autoscale = s.Autoscaler.show(e.Generation)
				addDependencies(out.Job, s.o.Router.State(0), ref.lineage)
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

// atCoordinator calls call with the node that coordinates the region and knows about the work on sources, or with nil if that
// is this node. If no such node answers, this node answers with what it knows.
func (s jobService) atCoordinator(ctx context.Context, call func(ctx context.Context, there watershedv1.JobServiceClient) error) error {
	incoming, _ := metadata.FromIncomingContext(ctx)
	leader, known := s.o.Router.Leader(0)
	if s.o.Coordinator.Leading() || !known || leader.ID == s.o.Node || len(incoming.Get(forwarded)) > 0 {
		return call(ctx, nil)
	}
	conn, err := s.o.Conns.To(leader.ID, leader.GRPC)
	if err != nil {
		return call(ctx, nil)
	}
	try, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, forwarded, s.o.Node), 2*time.Second)
	defer cancel()
	if err := call(try, s.client(conn)); !router.Temporary(err) {
		return err
	}
	return call(ctx, nil)
}

// describe returns everything this node knows about a job, from its own replicas and from the leaders of other shards.
func (s *Server) describe(ref jobRef, states []*shard.State, stands map[keyspace.ShardID]*regionv1.StandResponse) *watershedv1.Job {
	e := ref.entry
	out := &watershedv1.Job{
		Name: ref.name(), Generation: e.Generation[:], State: stateOf(ref.lineage, ref.generation), File: sourcemap.Strip(e.File), Pipe: job.PinsAPipe(e.Pinned),
		Columns: answer.ColumnsOf(states[0].Generation(e.Generation)),
		Lineage: toLineage(ref.lineage), FromSql: sourcemap.Has(e.File), Sources: s.sourcesOf(e, states, stands), Regional: regionalOf(states[0], e),
	}
	out.Shards = shardRangeOf(e, len(states))
	warn(out, s.o.Coordinator.Warnings(e.Generation)...)
	if summary, reason := s.o.Coordinator.PassedOver(e.Generation); summary != "" {
		warnQuoting(out, summary+" ", "("+reason+")")
	}
	if g := states[0].Generation(e.Generation); g != nil {
		warnOfFile(out, g.Plan.Review.Warnings...)
		warnOfFile(out, lists.Map(misfitsOf(g.Plan), func(e strict.Error) string { return e.What })...)
		warnOfFile(out, sharedTargetWarnings(g, states)...)
		warn(out, historyWarnings(states[0], g)...)
		out.Outage = s.outageOf(states[0], g)
	}
	for _, id := range job.ShardsOf(e.Pinned, len(states)).Trackers() {
		if st := states[id]; st == nil && stands[id].GetState() == nil || st != nil && st.Generation(e.Generation) == nil {
			warn(out, "not every shard of "+s.o.Region+" has been told of the job yet")
			break
		}
	}
	addLeftOut(out, func(p *watershedv1.SourcePoint) coordinator.SourceStatus {
		return s.o.Coordinator.Status(coordinator.Task{Generation: e.Generation, Source: answer.SourceOf(p)})
	}, time.Now())
	return out
}
