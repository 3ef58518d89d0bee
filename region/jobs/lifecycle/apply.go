package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// admit checks all that the catalog does not, except for room.
func (c Call) admit(ctx context.Context, name string, file []byte) (*plan.Plan, findings, error) {
	j, found := c.check(ctx, name, file)
	if j == nil {
		return nil, found, found.refusal(codes.InvalidArgument)
	}
	if found.beforeRaise {
		if err := c.o.Workflows.Sync(ctx); err != nil {
			return nil, found, err
		}
		return j, found, c.checkUnchanged(j)
	}
	if err := c.missingFunctionsElsewhere(ctx, name, j).refusal(codes.FailedPrecondition); err != nil {
		return nil, found, err
	}
	if e, runs := c.o.Router.State(0).Catalog().Serving(j.Name); runs && !slices.Equal(e.File, j.File) && e.Means(j) {
		found.warnings = append(found.warnings, c.widenForChange(ctx, j)...)
		c.yieldRescale(ctx, j.Name)
	}
	if err := c.begin(ctx, j, &found); err != nil {
		return nil, found, err
	}
	if err := cmp.Or(c.checkApplied(j), c.checkFormerReaders(ctx, j), found.beginning.refusal); err != nil {
		return j, found, err
	}
	return j, found, c.acceptHistory(ctx, j)
}

// Apply checks a job file, enters it into the catalog, and waits for the regions that answer.
func (c Call) Apply(ctx context.Context, name string, file []byte) (*watershedv1.ApplyJobResponse, error) {
	j, found, err := c.admit(ctx, name, file)
	if err != nil {
		return nil, err
	}
	if found.beforeRaise {
		out, err := c.applyUnchanged(ctx, j, found.warnings)
		if err == nil {
			c.awaitRegions(ctx, j, out)
		}
		return out, err
	}
	if err := c.o.Guard.RoomForJob(j.Name); err != nil {
		return nil, err
	}
	if out, err := c.applyWithCopies(ctx, j, found); out != nil || err != nil {
		return out, err
	}
	before, _ := c.o.Router.State(0).Catalog().Serving(j.Name)
	result, err := c.o.Workflows.Apply(ctx, j)
	if err != nil {
		return nil, err
	}
	out, err := c.entered(j, before, result, found.warnings)
	if err != nil {
		return nil, err
	}
	// A duplicate may be of a prepared job that this node has yet to hear of, or that has just been taken back.
	if l, _ := c.o.Router.State(0).Catalog().Lineage(j.Name); l.Prepared() || result.Code == shard.Duplicate {
		if err := c.startPrepared(ctx, out); err != nil {
			return nil, err
		}
	}
	if _, err := c.addCopies(ctx, j, out); err != nil {
		return nil, c.lacksCopies(j, err)
	}
	c.awaitRegions(ctx, j, out)
	return out, nil
}

// entered returns the answer for a file that the catalog was given. before is the job's entry until then.
func (c Call) entered(j *plan.Plan, before catalog.Entry, result shard.Result, warnings []string) (*watershedv1.ApplyJobResponse, error) {
	switch result.Code {
	case shard.Applied, shard.Duplicate:
	case shard.Refused:
		return nil, c.refused(j, result)
	default:
		return nil, status.Errorf(codes.Internal, "internal error: the catalog did not accept the job (%v: %s). If this repeats, report a bug", result.Code, result.Reason)
	}
	// SQL that is only laid out anew is stored, so that messages point into it, but it changes no job.
	onlySQL := before.Generation == result.Generation && !slices.Equal(before.File, j.File) && sourcemap.Same(before.File, j.File)
	return &watershedv1.ApplyJobResponse{
		Changed: result.Code == shard.Applied && !onlySQL, Warnings: slices.Clone(warnings), Sinks: sinkChangesSince(before, j),
		Job: &watershedv1.Job{Name: j.Name, Generation: result.Generation[:], State: "running", File: sourcemap.Strip(j.File), Warnings: warnings, Pipe: c.Pipes},
	}, nil
}

// startPrepared starts an entered job if it is prepared, and tells of that in its answer.
func (m *Manager) startPrepared(ctx context.Context, out *watershedv1.ApplyJobResponse) error {
	started, err := m.o.Workflows.Start(ctx, out.Job.Name, crdt.GenerationID(out.Job.Generation))
	out.Changed = out.Changed || started
	return err
}

// addCopies is startCopies for an entered job, and tells of them in its answer.
func (m *Manager) addCopies(ctx context.Context, j *plan.Plan, out *watershedv1.ApplyJobResponse) (notes []string, err error) {
	notes, err = m.startCopies(ctx, j)
	noteCopies(out, notes)
	return notes, err
}

func noteCopies(out *watershedv1.ApplyJobResponse, notes []string) {
	out.Changed = out.Changed || notes != nil
	out.Warnings = slices.Concat(notes, out.Warnings)
}

// awaitRegions waits until the regions that answer have an entered job, and completes its answer.
func (c Call) awaitRegions(ctx context.Context, j *plan.Plan, out *watershedv1.ApplyJobResponse) {
	id := crdt.GenerationID(out.Job.Generation)
	out.Regions, out.Missing = c.o.Workflows.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 {
		e, ok := r.Serving(j.Name)
		if !ok || e.Generation != id || !sourcemap.Same(e.File, j.File) {
			return 0
		}
		return max(e.Position, r.PositionOf(r.LineageOf(e).At))
	})
	out.Regions = Running(j, out.Regions)
	if c.o.Router.State(0).Catalog().Paused(id) {
		out.Job.State = "paused"
		out.Warnings = append(out.Warnings, fmt.Sprintf("it stays paused: watershed %s resume %s", c.Kind(), j.Name))
	}
}

// refused says why a changed file was refused for a live job.
func (m *Manager) refused(j *plan.Plan, result shard.Result) error {
	live, ok := m.o.Router.Replica(0).State().Catalog().Serving(j.Name)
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

// sureRefusal returns why a valid file can't be applied, as far as this node's catalog tells.
func (m *Manager) sureRefusal(j *plan.Plan) error {
	if live, runs := m.o.Router.State(0).Catalog().Serving(j.Name); runs && !live.Means(j) {
		return m.refused(j, shard.Result{Generation: live.Generation, Reason: reasonOtherMeaning})
	}
	return m.checkApplied(j)
}
