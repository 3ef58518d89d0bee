package workflow

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// surveyed is what region a says of its own jobs.
type surveyed struct{}

func (surveyed) OwnSurvey(context.Context, *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	return &peerv1.SurveyResponse{}, nil
}

func (surveyed) CheckFit(context.Context, registry.Lineage, crdt.GenerationID, bool) ([]string, error) {
	return nil, nil
}

func (surveyed) OwnProgress(context.Context, string) (*watershedv1.Progress, error) {
	return &watershedv1.Progress{CaughtUp: true}, nil
}
