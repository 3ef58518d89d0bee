package service

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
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
	for _, ref := range lifecycle.RefsOf(first.Catalog(), false) {
		switch g := first.Generation(ref.Generation.ID); {
		case g == nil || !match(g.Plan):
		case absence.Folds(g.Plan):
			folds = append(folds, ref.Name())
		default:
			jobs = append(jobs, ref.Name())
		}
	}
	return jobs, folds
}
