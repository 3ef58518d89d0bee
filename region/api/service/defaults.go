package service

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/absence"
)

// Defaults implements the service.
func (s lifecycleService) Defaults(ctx context.Context, _ *watershedv1.DefaultsRequest) (*watershedv1.DefaultsResponse, error) {
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	if err := s.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.describeDefaults(s.o.Router.State(0).Catalog().Defaults()), nil
}

// SetDefaults implements the service.
func (s lifecycleService) SetDefaults(ctx context.Context, in *watershedv1.SetDefaultsRequest) (*watershedv1.DefaultsResponse, error) {
	d, err := absence.ParseDefaults(in.GetUnreachable())
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	result, err := s.Workflows.Submit(ctx, &catalog.SetDefaults{Defaults: d})
	if err != nil {
		return nil, err
	}
	if !result.Code.Accepted() {
		return nil, status.Errorf(codes.Internal, "internal error: the catalog did not accept the new defaults (%v: %s). If this repeats, report a bug", result.Code, result.Reason)
	}
	out := s.describeDefaults(d)
	out.Changed = result.Code == shard.Applied
	if out.Changed {
		_, out.Missing = s.Workflows.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 { return r.PositionOf(result.Generation) })
	}
	return out, nil
}

func (s *Server) describeDefaults(d catalog.Defaults) *watershedv1.DefaultsResponse {
	out := &watershedv1.DefaultsResponse{Unreachable: absence.DefaultsText(d), Auto: d.Auto}
	out.Jobs, out.Folds = namesOfJobs(s.o.Router.State(0), absence.Unchosen)
	return out
}

// namesOfJobs returns the names of the serving jobs that match, with those of folds apart.
func namesOfJobs(first *shard.State, match func(*plan.Plan) bool) (jobs, folds []string) {
	for _, ref := range refsOf(first.Catalog(), false) {
		switch g := first.Generation(ref.generation.ID); {
		case g == nil || !match(g.Plan):
		case absence.Folds(g.Plan):
			folds = append(folds, ref.name())
		default:
			jobs = append(jobs, ref.name())
		}
	}
	return jobs, folds
}

// waitingSinks returns the sinks that would wait for a lost region, although nobody has chosen that, and the setting that lets them go on.
func (s *Server) waitingSinks(j *plan.Plan) (names, advice string) {
	choice := absence.ChoiceOf(j, s.o.Router.State(0).Catalog().Defaults())
	if choice.Partial || j.SaysUnreachable() || len(s.Workflows.Holders()) < 2 || j.Scope.Regional {
		return "", ""
	}
	return absence.Names(absence.Stoppable(j)), outageAdvice(j)
}

// outageAdvice says how a job chooses between partial rows and waiting, in the language that it is written in.
func outageAdvice(j *plan.Plan) string {
	const away = "; during an outage, `watershed region away REGION` unblocks the sinks"
	either := j.SourceMap().Either
	partial := either("emit.unreachable to {partial: 400ms}", "emit.unreachable.partial = '400ms' on the view")
	wait := either("to `wait`", "emit.unreachable = 'wait'") + " to keep waiting"
	switch {
	case absence.Folds(j): // SQL has no folds
		return "set emit.unreachable to wait, or to {partial: 30s} if the fold may get that region's events late"
	case j.Emit.Waits: // the deployment's default does not hold for appended rows
		return "set " + partial + " if appended rows may lack that region's events, or " + wait + away
	}
	return "set " + partial + " to emit partial rows, or " + wait +
		"; `watershed job defaults --unreachable " + absence.Advised + "` sets the default for all jobs" + away
}

// waitWarnings says what it means that a job waits for all regions, unless somebody has chosen that.
func (s *Server) waitWarnings(j *plan.Plan) []string {
	names, advice := s.waitingSinks(j)
	if names == "" {
		return nil
	}
	return []string{"its sinks get no new rows while any region or its log is down (" + names + "): " + advice}
}
