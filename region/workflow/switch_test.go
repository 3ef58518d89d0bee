package workflow

import (
	"context"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// surveyed is what region a says of its own jobs.
type surveyed struct{}

func (surveyed) OwnSurvey(context.Context, *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	return &peerv1.SurveyResponse{}, nil
}

func (surveyed) OwnProgress(context.Context, string) (*watershedv1.Progress, error) {
	return &watershedv1.Progress{CaughtUp: true}, nil
}
