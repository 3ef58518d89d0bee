package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// change is ask for a method that changes the catalog. It fails with ErrOutcomeUnknown if any try may have taken effect.
func change[S, In, Out any](ctx context.Context, c *Client, service func(grpc.ClientConnInterface) S,
	method func(S, context.Context, *In, ...grpc.CallOption) (*Out, error), in *In,
) (out *Out, err error) {
	var (
		maybe  bool
		failed error // the last try's
		began  = time.Now()
	)
	err = c.call(ctx, whole, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		if deadline, _ := ctx.Deadline(); failed != nil && time.Until(deadline) < min(leastTry, deadline.Sub(began)/4) {
			<-ctx.Done() // a try that the deadline cuts off would turn a certain refusal into doubt
			return failed
		}
		var (
			at      peer.Peer
			trailer metadata.MD // every response has one
		)
		err = c.whileResponsive(ctx, cc, func(ctx context.Context) (err error) {
			out, err = method(service(cc), ctx, in, grpc.Peer(&at), grpc.Trailer(&trailer))
			return err
		})
		unanswered := err != nil && at.Addr != nil && (len(trailer) == 0 || status.Code(err) == codes.DeadlineExceeded)
		maybe = maybe || unanswered || Detail(err).GetReason() == "unconfirmed"
		failed = err
		return err
	})
	if dry, ok := any(in).(interface{ GetDryRun() bool }); !maybe || ok && dry.GetDryRun() {
		return out, err
	}
	if err != nil {
		return nil, unknownOutcome{err}
	}
	switch deleted := any(out).(type) { // an earlier try may have deleted it
	case *watershedv1.DeleteJobResponse:
		deleted.Existed = true
	case *watershedv1.DropTableResponse:
		deleted.Existed = true
	}
	return out, nil
}

// checkWithin is how long a node may take for a health check, while a change waits for it.
const checkWithin = 2 * time.Second

var errUnwell = status.Error(codes.Unavailable, "the node has stopped responding, or is no longer ready")

// whileResponsive makes a try that may be slow, and ends it if its node is unwell and there is another one to ask. The connection's
// keepalives would take 15 seconds to find a frozen node, and never find one that is cut off from its peers.
func (c *Client) whileResponsive(ctx context.Context, cc *grpc.ClientConn, try func(context.Context) error) error {
	if len(c.endpoints) == 1 {
		return try(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer clock.Beside(ctx, func(ctx context.Context) {
		for clock.Sleep(ctx, leastTry) {
			if c.isUnwell(ctx, cc) {
				cancel(errUnwell)
			}
		}
	})()
	err := try(ctx)
	if status.Code(err) == codes.Canceled && errors.Is(context.Cause(ctx), errUnwell) {
		return errUnwell
	}
	return err
}

// isUnwell reports whether a node's health check gets no response at all, or says that it is not ready while another endpoint is.
func (c *Client) isUnwell(ctx context.Context, cc *grpc.ClientConn) bool {
	own, err := healthOf(ctx, cc)
	if own != healthv1.HealthCheckResponse_NOT_SERVING {
		return status.Code(err) == codes.DeadlineExceeded && ctx.Err() == nil
	}
	return slices.ContainsFunc(c.endpoints, func(address string) bool {
		other, err := c.conn(address)
		if err != nil || other == cc {
			return false
		}
		theirs, _ := healthOf(ctx, other)
		return theirs == healthv1.HealthCheckResponse_SERVING
	})
}

func healthOf(ctx context.Context, cc *grpc.ClientConn) (healthv1.HealthCheckResponse_ServingStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	out, err := healthv1.NewHealthClient(cc).Check(ctx, &healthv1.HealthCheckRequest{})
	return out.GetStatus(), err
}

// unknownOutcome is the failure of a change of the catalog that may still take effect. It is an ErrOutcomeUnknown, but may be repeated.
type unknownOutcome struct{ error }

func (e unknownOutcome) Error() string {
	return "the change may or may not take effect, and it is safe to repeat: " + e.error.Error()
}

func (e unknownOutcome) Unwrap() []error { return []error{e.error, ErrOutcomeUnknown} }
