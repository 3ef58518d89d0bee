package service

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/apivalue"
)

// freshService is the name under which the health service says what /freshz does. The empty name stands for /readyz.
const freshService = "fresh"

// healthService reports by gRPC what those pages say.
type healthService struct {
	*health.Server                          // knows the watchers, and whether the node is stopping
	checks         map[string]func() string // by name; each returns why it fails, or ""
	watchers       *atomic.Int64
}

func newHealthService(checks map[string]func() string) healthService {
	return healthService{health.NewServer(), checks, new(atomic.Int64)}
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
	for name, check := range h.checks {
		now := healthv1.HealthCheckResponse_NOT_SERVING
		if check() == "" {
			now = healthv1.HealthCheckResponse_SERVING
		}
		h.SetServingStatus(name, now)
	}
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

// NotFresh says why clients should use another node or region, or returns "".
func (s *Server) NotFresh() string {
	switch {
	case s.o.Witness():
		return "this node is a witness, and serves no data"
	case s.o.Router.State(0).Removed():
		return "this region was removed from the deployment"
	}
	return cmp.Or(s.NotReady(), s.o.Freshness.Verdict().String())
}

// warnIfStale adds a warning to the response to a read, if the node is stale.
func (s *Server) warnIfStale(ctx context.Context) {
	if warning := s.o.Freshness.Warning(); warning != "" {
		_ = grpc.SetHeader(ctx, metadata.Pairs(apivalue.StaleHeader, warning)) // it fails only if the call has ended
	}
}
