package service

import (
	"context"

	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/secure"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/activity"
)

// Queries implements the service.
func (s *overviewService) Queries(ctx context.Context, _ *watershedv1.QueriesRequest) (*watershedv1.QueriesResponse, error) {
	all, err := s.queries.get(ctx, "", func() *watershedv1.QueriesResponse {
		region, unknown := s.askOwnRegion(&reportv1.ReportRequest{Queries: true})
		all := &watershedv1.QueriesResponse{Unknown: unknown}
		for _, n := range region.GetNodes() {
			all.Queries = append(all.Queries, n.GetQueries().GetQueries()...)
			all.More = all.More || n.GetQueries().GetMore()
		}
		return all
	})
	if err != nil {
		return nil, err
	}
	out := &watershedv1.QueriesResponse{Region: s.o.Region, Unknown: all.GetUnknown()}
	g, caller := s.grantsOf(ctx), s.o.Guard.Caller(ctx).Name
	for _, q := range all.GetQueries() {
		if q = g.narrowQuery(q, caller); q != nil {
			out.Queries = append(out.Queries, q)
		}
	}
	out.Queries, out.More = activity.Oldest(out.Queries)
	out.More = out.More || all.GetMore()
	return out, nil
}

// narrowQuery returns a query as a caller may see it, or nil. The text of SQL may have keys and values of any job, so only its author gets it.
func (g *grants) narrowQuery(q *watershedv1.RunningQuery, caller string) *watershedv1.RunningQuery {
	switch {
	case g == nil, q.GetWho() == caller:
		return q
	case q.GetJob() != "" && g.hasJob(secure.Reader, q.GetJob()), q.GetTable() != "" && g.Has(secure.Reader, access.Tables, q.GetTable()):
		return q
	case !g.seesAll():
		return nil
	}
	q = proto.CloneOf(q)
	if q.Sql != "" {
		q.Sql = "(the text is withheld)"
	}
	return q
}

// beginQuery lists a stream's request among the running queries if it reads rows.
func (s *Server) beginQuery(ctx context.Context, in any) (end func()) {
	q := &watershedv1.RunningQuery{Who: s.o.Guard.Caller(ctx).Name}
	switch in := in.(type) {
	case *watershedv1.ScanRequest:
		q.Kind, q.Job = "scan", in.GetSelection().GetJob()
	case *watershedv1.ScanTableRequest:
		q.Kind, q.Table = "scan", in.GetTable()
	case *watershedv1.WatchRequest:
		q.Kind, q.Job = "watch", in.GetSelection().GetJob()
	case *watershedv1.AuditRequest:
		q.Kind, q.Job = "audit", in.GetName()
	default:
		return nil
	}
	if p, ok := grpcpeer.FromContext(ctx); ok {
		q.From = p.Addr.String()
	}
	return s.Reporter.Running.Begin(q)
}
