package service

import (
	"context"
	"runtime/debug"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/phrases"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
)

// callMetrics counts and times calls.
type callMetrics struct {
	seconds *prometheus.HistogramVec
	panics  prometheus.Counter
}

func newCallMetrics(r prometheus.Registerer) *callMetrics {
	m := &callMetrics{
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "watershed_grpc_call_seconds", Help: "Time of gRPC calls by method and status code.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		}, []string{"method", "code"}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "watershed_grpc_panics_total", Help: "gRPC calls that ended in a panic.",
		}),
	}
	r.MustRegister(m.seconds, m.panics)
	return m
}

func newRefused(r prometheus.Registerer) *prometheus.CounterVec {
	c := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "watershed_refused_total", Help: "Calls and streams that were refused because they don't fit the deployment.",
	}, []string{"reason"})
	r.MustRegister(c)
	return c
}

// errBug is all that a caller is told of a panic.
var errBug = status.Error(codes.Internal, "internal error in the node: see its log")

// finish turns a call's error or panic into a status, and counts it.
func (s *Server) finish(method string, began time.Time, err *error) {
	if p := recover(); p != nil {
		s.metrics.panics.Inc()
		s.o.Logger.Error("a call panicked", append([]any{"method", method}, phrases.OfPanic(s.o.Logger, p, debug.Stack())...)...)
		*err = errBug
	}
	*err = s.o.Router.Status(*err)
	s.metrics.seconds.WithLabelValues(method, status.Code(*err).String()).Observe(time.Since(began).Seconds())
}

func (s *Server) unary(ctx context.Context, in any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (out any, err error) {
	defer releaseSlot(ctx)
	nameJobs(in)
	ctx, audit := s.o.Guard.Audit(ctx, info.FullMethod, in)
	if audit != nil {
		defer func() {
			audit(out, err)
			s.Reporter.recordCall(ctx, info.FullMethod, in, out, err)
		}()
	}
	defer s.finish(info.FullMethod, time.Now(), &err)
	if err := router.CheckVersion(ctx, info.FullMethod); err != nil {
		return nil, err
	}
	if err := s.checkHoldsData(info.FullMethod); err != nil {
		return nil, err
	}
	if err := s.checkSender(ctx, in); err != nil {
		return nil, err
	}
	if isPublic(info.FullMethod) {
		out, err = s.answerPublic(ctx, info.FullMethod, in, next)
	} else {
		out, err = next(ctx, in)
	}
	if err != nil {
		return out, err
	}
	return s.atBorder(ctx, out), nil
}

func (s *Server) stream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	stream = namingStream{stream}
	defer s.finish(info.FullMethod, time.Now(), &err)
	if err := router.CheckVersion(stream.Context(), info.FullMethod); err != nil {
		return err
	}
	if err := s.checkHoldsData(info.FullMethod); err != nil {
		return err
	}
	bound := s.bounds.stream(info.FullMethod)
	if err := bound.Take(1); err != nil {
		return err
	}
	defer bound.Give(1)
	if isPublic(info.FullMethod) {
		return s.streamPublic(srv, stream, info.FullMethod, next)
	}
	stream = s.checked(stream)
	if there := s.leaderOf(stream.Context(), info.FullMethod); there != nil {
		return forwardStream(stream, there, info.FullMethod)
	}
	return next(srv, stream)
}

// refusals counts callers that don't belong to the deployment, and logs each kind at most once a minute.
type refusals struct {
	logger  hclog.Logger
	counter *prometheus.CounterVec

	logged clock.LogLimiter
}

func (r *refusals) note(from, reason string) {
	r.counter.WithLabelValues(reason).Inc()
	if r.logged.Due(reason) {
		const most = 160
		r.logger.Warn("refused", "reason", reason, "says", from[:min(len(from), most)])
	}
}

// checkHoldsData refuses calls for data in a witness region.
func (s *Server) checkHoldsData(method string) error {
	if !s.o.Witness() {
		return nil
	}
	for _, about := range [...]string{
		watershedv1.StateService_ServiceDesc.ServiceName, watershedv1.JobService_ServiceDesc.ServiceName,
		watershedv1.PipeService_ServiceDesc.ServiceName, watershedv1.LifecycleService_ServiceDesc.ServiceName,
		watershedv1.TableService_ServiceDesc.ServiceName, watershedv1.AuditService_ServiceDesc.ServiceName,
		watershedv1.CatalogService_ServiceDesc.ServiceName,
	} {
		if strings.HasPrefix(method, "/"+about+"/") {
			names := lists.Map(s.Workflows.Holders(), func(r config.Region) string { return r.Name })
			return status.Errorf(codes.FailedPrecondition, "region %s is a witness and holds no data: connect to a node of %s", s.o.Region,
				strings.Join(names, " or "))
		}
	}
	return nil
}
