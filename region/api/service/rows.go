package service

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// stateService serves jobs' rows, and tables' values.
type stateService struct {
	watershedv1.UnsafeStateServiceServer
	*Server
}

// Get implements the service.
func (s stateService) Get(ctx context.Context, in *watershedv1.GetRequest) (*watershedv1.GetResponse, error) {
	s.warnIfStale(ctx)
	return s.reads.Get(ctx, in)
}

// Scan implements the service.
func (s stateService) Scan(in *watershedv1.ScanRequest, stream watershedv1.StateService_ScanServer) error {
	s.warnIfStale(stream.Context())
	return s.reads.Scan(in, stream)
}

// Watch implements the service.
func (s stateService) Watch(in *watershedv1.WatchRequest, stream watershedv1.StateService_WatchServer) error {
	return s.reads.Watch(in, stream)
}
