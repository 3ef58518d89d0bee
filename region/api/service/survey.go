package service

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// Survey implements the service.
func (s peerService) Survey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	return s.OwnSurvey(ctx, in)
}

// OwnSurvey returns how far a job's generations are in this region, once every shard has been told of a Lineage.
func (s *Server) OwnSurvey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	if in.GetCheckpoint() && s.o.Checkpoints != nil {
		if _, err := (clusterService{Server: s}).Checkpoint(ctx, &watershedv1.CheckpointRequest{}); err != nil {
			return nil, err
		}
	}
	backoff := clock.Backoff{First: 5 * time.Millisecond, Last: 100 * time.Millisecond}
	for {
		out, err := s.progress.Survey(ctx, in)
		if err == nil || !backoff.Sleep(ctx) {
			return out, err
		}
	}
}

// OwnProgress returns how far a generation is behind the serving one in this region.
func (s *Server) OwnProgress(ctx context.Context, name string) (*watershedv1.Progress, error) {
	out, err := jobService{Server: s}.Show(ctx, workflow.AskProgress(name))
	return out.GetJob().GetProgress(), err
}
