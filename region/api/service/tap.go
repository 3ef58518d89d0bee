package service

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/tap"

	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/router"
)

// callSlot is the context key for a unary call's place in a bound. The call holds it from before its message is read until it
// ends.
type callSlot struct{}

// tap checks who calls and takes a place for a unary call, or refuses the call. An interceptor would be too late, since gRPC reads
// and decodes the message before it calls one, and the memory is used by then. gRPC calls tap for one call per connection at a
// time, so whatever waits here holds up its connection.
func (s *Server) tap(ctx context.Context, call *tap.Info) (context.Context, error) {
	if err := s.checkWanted(call); err != nil {
		return ctx, err
	}
	unary := s.isUnary[call.FullMethodName]
	ctx, err := s.o.Guard.Admit(ctx, call.FullMethodName, call.Header, !unary, s.relation)
	if err != nil {
		return ctx, err
	}
	bound := s.bounds.unary(call.FullMethodName)
	if s.o.Guard.Mode().TakesTLS() && strings.HasPrefix(call.FullMethodName, "/grpc.health.") {
		bound = s.bounds.health // a stream gives its place back when its message is read
	} else if bound == nil || !unary {
		return ctx, nil
	}
	if err := bound.Take(1); err != nil {
		s.metrics.seconds.WithLabelValues(call.FullMethodName, codes.ResourceExhausted.String()).Observe(0)
		if full, ok := errors.AsType[*limit.Exhausted](err); ok {
			err = router.Exhausted(full)
		}
		return ctx, err
	}
	if _, ok := ctx.Deadline(); !ok && unary { // also bounds the reading of the message: a caller that never sends it would keep the place
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callWithin)
		context.AfterFunc(ctx, cancel)
	}
	leave := sync.OnceFunc(func() { bound.Give(1) })
	stop := context.AfterFunc(ctx, leave) // for a call whose message never arrives completely
	return context.WithValue(ctx, callSlot{}, func() {
		stop() // or each call would end with a goroutine of its own
		leave()
	}), nil
}

// checkWanted refuses a call that is for another node.
func (s *Server) checkWanted(call *tap.Info) error {
	wanted, ok := router.Wanted(call.Header)
	if !ok {
		return nil
	}
	self := router.Target{Deployment: s.o.Deployment, Region: s.o.Region, Node: s.o.Node}
	other, err := wanted.Receive(self, call.FullMethodName, s.o.Router.NodeAt)
	if other != "" {
		s.refusals.note(wanted.String()+" at "+wanted.Address, "a call for "+other)
	}
	return err
}

// releaseSlot gives back a call's place before the caller gets its answer, since the next call may come at once.
func releaseSlot(ctx context.Context) {
	if give, ok := ctx.Value(callSlot{}).(func()); ok {
		give()
	}
}

// unaryMethods returns the methods that take one message and return one.
func (s *Server) unaryMethods() map[string]bool {
	unary := map[string]bool{}
	for name, service := range s.grpc.GetServiceInfo() {
		for _, m := range service.Methods {
			unary["/"+name+"/"+m.Name] = !m.IsClientStream && !m.IsServerStream
		}
	}
	return unary
}

// callWithin bounds a unary call without a deadline.
const callWithin = 30 * time.Second
