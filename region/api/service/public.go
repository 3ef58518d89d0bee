package service

import (
	"context"
	"strings"

	"google.golang.org/grpc"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/base/limit"
)

func isPublic(method string) bool { return strings.HasPrefix(method, "/watershed.v1.") }

// answerPublic answers a call of the public API within its caller's grants and limits.
func (s *Server) answerPublic(ctx context.Context, method string, in any, next grpc.UnaryHandler) (any, error) {
	g := s.grantsOf(ctx)
	if err := g.check(method, in); err != nil {
		return nil, err
	}
	if g != nil && access.Methods[method].On == access.Shared {
		return g.narrow(ctx, in, next)
	}
	leave, err := s.admitRead(ctx, method)
	if err != nil {
		return nil, err
	}
	defer leave()
	out, err := next(ctx, in)
	g = s.grantsOf(ctx) // the call may have waited for its job
	clearance := g.clearanceFor(method, in)
	if err != nil {
		return nil, redactError(clearance, s.o.Router.Status(err))
	}
	if shown, ok := out.(*watershedv1.ShowJobResponse); ok && g != nil && shown.GetJob() != nil {
		clearance = g.clearanceOfJob(shown.GetJob())
		g.narrowReaders(shown.GetJob())
	}
	s.usage.ofRead(in).sent(out)
	return redactResponse(clearance, out)
}

// streamPublic is answerPublic for a stream. None lists several jobs.
func (s *Server) streamPublic(srv any, stream grpc.ServerStream, method string, next grpc.StreamHandler) error {
	if access.RightsOf(stream.Context()) != nil && access.Methods[method].On == access.Shared {
		return errNoRule
	}
	leave, err := s.admitRead(stream.Context(), method)
	if err != nil {
		return err
	}
	defer leave()
	public := &publicStream{ServerStream: stream, server: s, method: method, clearance: everything}
	defer func() {
		if public.endQuery != nil {
			public.endQuery()
		}
	}()
	err = next(srv, public)
	return redactError(public.clearance, s.o.Router.Status(err))
}

type publicStream struct {
	grpc.ServerStream
	server    *Server
	method    string
	clearance redact.Clearance
	use       *jobUse
	endQuery  func() // nil unless it is listed as a running query
}

func (p *publicStream) RecvMsg(in any) error {
	if err := p.ServerStream.RecvMsg(in); err != nil {
		return err
	}
	g := p.server.grantsOf(p.Context())
	if err := g.check(p.method, in); err != nil {
		return err
	}
	p.clearance = g.clearanceFor(p.method, in)
	p.use = p.server.usage.ofRead(in)
	if p.endQuery == nil {
		p.endQuery = p.server.beginQuery(p.Context(), in)
	}
	return nil
}

func (p *publicStream) SendMsg(out any) error {
	p.use.sent(out)
	out, err := redactResponse(p.clearance, out)
	if err != nil {
		return err
	}
	return p.ServerStream.SendMsg(out)
}

// readKinds lists the methods that count against a caller's limits.
var readKinds = map[string]limit.Read{
	"/watershed.v1.StateService/Get":       limit.Lookup,
	"/watershed.v1.StateService/GetValue":  limit.Lookup,
	"/watershed.v1.StateService/Scan":      limit.Scan,
	"/watershed.v1.StateService/ScanTable": limit.Scan,
	"/watershed.v1.AuditService/Compare":   limit.Scan,
	"/watershed.v1.AuditService/Recount":   limit.Scan,
	"/watershed.v1.StateService/Watch":     limit.Watch,

	"/watershed.v1.CatalogService/ReadSource": limit.Scan,
}

func (s *Server) admitRead(ctx context.Context, method string) (leave func(), err error) {
	name, most := access.LimitsOf(ctx)
	return s.callers.Admit(name, limit.Quota(most), readKinds[method])
}
