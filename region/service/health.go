package service

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/watershed-db/watershed/internal/clock"
)

// healthService reports by gRPC what the page /readyz says.
type healthService struct {
	*health.Server // knows the watchers, and whether the node is stopping
	ready          func() bool
	watchers       *atomic.Int64
}

func newHealthService(ready func() bool) healthService {
	return healthService{health.NewServer(), ready, new(atomic.Int64)}
}

// watchedEvery is how often watchers' status is updated.
const watchedEvery = 500 * time.Millisecond

// Check implements the service.
func (h healthService) Check(ctx context.Context, in *healthv1.HealthCheckRequest) (*healthv1.HealthCheckResponse, error) {
	h.update()
	return h.Server.Check(ctx, in)
}

// List implements the service.
func (h healthService) List(ctx context.Context, in *healthv1.HealthListRequest) (*healthv1.HealthListResponse, error) {
	h.update()
	return h.Server.List(ctx, in)
}

// Watch implements the service.
func (h healthService) Watch(in *healthv1.HealthCheckRequest, stream healthv1.Health_WatchServer) error {
	h.watchers.Add(1)
	defer h.watchers.Add(-1)
	h.update()
	return h.Server.Watch(in, stream)
}

// update sets the status. A node that is stopping stays NOT_SERVING.
func (h healthService) update() {
	now := healthv1.HealthCheckResponse_NOT_SERVING
	if h.ready() {
		now = healthv1.HealthCheckResponse_SERVING
	}
	h.SetServingStatus("", now)
}

// run updates the status for the watchers, if there are any, until ctx ends. Every other call updates it by itself.
func (h healthService) run(ctx context.Context) {
	for clock.Sleep(ctx, clock.Next(watchedEvery)) {
		if h.watchers.Load() > 0 {
			h.update()
		}
	}
}

// NotReady says what the node is waiting for before it is ready, or returns "".
func (s *Server) NotReady() string {
	if s.stopping.Load() {
		return "the node is stopping"
	}
	return s.o.NotReady()
}
