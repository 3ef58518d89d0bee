package service

import (
	"context"

	"github.com/watershed-db/watershed/processor/sqljob"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// lifecycleService changes jobs that run.
type lifecycleService struct {
	watershedv1.UnimplementedLifecycleServiceServer
	*Server
}

// Replay implements the service.
func (s lifecycleService) Replay(ctx context.Context, in *watershedv1.ReplayRequest) (*watershedv1.ReplayResponse, error) {
	if err := s.syncUnlessDry(ctx, in.GetDryRun()); err != nil {
		return nil, err
	}
	if name, ok := sqljob.Untranslated(in.GetFileName(), in.GetFile()); ok {
		return s.replaySQL(ctx, name, in)
	}
	return s.Jobs.Replay(ctx, in)
}

// syncUnlessDry is workflow.Runner.Sync, except that a dry run works in a region that is cut off.
func (s *Server) syncUnlessDry(ctx context.Context, dry bool) error {
	if dry {
		return nil
	}
	return s.Workflows.Sync(ctx)
}

// Rescale implements the service.
func (s lifecycleService) Rescale(ctx context.Context, in *watershedv1.RescaleRequest) (*watershedv1.RescaleResponse, error) {
	if err := s.syncUnlessDry(ctx, in.GetDryRun()); err != nil {
		return nil, err
	}
	return s.Jobs.Rescale(ctx, in)
}

// Switch implements the service.
func (s lifecycleService) Switch(ctx context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	return s.Jobs.Switch(ctx, in)
}
