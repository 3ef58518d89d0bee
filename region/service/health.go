package service

import (
	"context"
	"time"

	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/watershed-db/watershed/internal/clock"
)

// healthService reports by gRPC what the page /readyz says.
type healthService struct {
	*health.Server // knows the watchers, and whether the node is stopping
	ready          func() bool
}

// watchedEvery is how often watchers' status is updated.
const watchedEvery = 500 * time.Millisecond

// Check implements the service.
func (h healthService) Check(ctx context.Context, in *healthv1.HealthCheckRequest) (*healthv1.HealthCheckResponse, error) {
	h.update()
	return h.Server.Check(ctx, in)
}

// Watch implements the service.
func (h healthService) Watch(in *healthv1.HealthCheckRequest, stream healthv1.Health_WatchServer) error {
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

// run updates the status until done is closed.
func (h healthService) run(ctx context.Context) {
	for clock.Sleep(ctx, clock.Next(watchedEvery)) {
		h.update()
	}
}

// NotReady says what the node is waiting for before it is ready, or returns "".
func (s *Server) NotReady() string {
	if s.stopping.Load() {
		return "the node is stopping"
	}
	return s.o.NotReady()
}
