package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"strconv"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/base/limit"
)

// refusal is an error for which HTTP has a better status than that of its gRPC code.
type refusal struct {
	status int
	err    error
}

func (r refusal) Error() string { return r.err.Error() }

func invalidf(format string, args ...any) error {
	return status.Errorf(codes.InvalidArgument, format, args...)
}

// errorWriter answers in the protocol of the request: for all but gRPC and Connect's streams, that is JSON.
var errorWriter = connect.NewErrorWriter()

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	if refused, ok := errors.AsType[refusal](err); ok {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(refused.status)
		w.Write(errorJSON(r.Context(), refused.err))
		return
	}
	_ = errorWriter.Write(w, r, toConnect(r.Context(), err)) // the caller has gone
}

// errorJSON returns an error as one line of JSON, without its details.
func errorJSON(ctx context.Context, err error) []byte {
	e := toConnect(ctx, err)
	b, _ := json.Marshal(map[string]string{"code": e.Code().String(), "message": e.Message()}) // texts never fail
	return b
}

// toConnect gives the error of a request its code, its details, and the headers that go with them.
func toConnect(ctx context.Context, err error) *connect.Error {
	s := statusOf(ctx, err)
	e := connect.NewError(connect.Code(s.Code()), errors.New(s.Message()))
	for _, packed := range s.Proto().GetDetails() {
		if detail, err := connect.NewErrorDetail(packed); err == nil {
			e.AddDetail(detail)
		}
	}
	if wait, ok := retryAfter(err); ok {
		e.Meta().Set("Retry-After", strconv.Itoa(int(math.Ceil(wait.Seconds()))))
	}
	if s.Code() == codes.Unauthenticated {
		e.Meta().Set("WWW-Authenticate", "Bearer")
	}
	return e
}

func statusOf(ctx context.Context, err error) *status.Status {
	if mistake, ok := errors.AsType[*rowquery.Mistake](err); ok {
		return status.New(codes.InvalidArgument, mistake.WithoutDashes())
	}
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown): // whatever the last try was told
		return status.New(codes.Unavailable, err.Error())
	case errors.Is(err, limit.ErrExhausted):
		return status.New(codes.ResourceExhausted, err.Error())
	case errors.Is(context.Cause(ctx), http.ErrServerClosed):
		return status.New(codes.Unavailable, "the node is stopping")
	}
	if s, ok := status.FromError(err); ok {
		return s
	}
	return status.FromContextError(err)
}

func retryAfter(err error) (time.Duration, bool) {
	if full, ok := errors.AsType[*limit.Exhausted](err); ok {
		return full.Wait, true
	}
	return client.RetryAfter(err)
}
