package service

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/processor/job"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/border"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// abroad reports whether a node of another region asks about jobs. Its certificate says so. Without TLS only its own word does: such
// calls count hops between regions alone.
func (s *Server) abroad(ctx context.Context) bool {
	p, _ := secure.PeerOf(ctx)
	return (p.Name.Role == secure.Node && p.Name.Region != s.o.Region) || router.Hops(ctx) > 0
}

func (s *Server) border() border.Border {
	regional := func(e catalog.Entry) bool { return job.PinsAScope(e.Pinned) }
	return border.Border{Region: s.o.Region, Guarded: slices.ContainsFunc(s.o.Router.State(0).Catalog().After(0), regional)}
}

// atBorder returns a unary call's answer as its caller may get it.
func (s *Server) atBorder(ctx context.Context, out any) any {
	switch m := out.(type) {
	case *reportv1.RegionReport: // only other regions ask for one
		return s.border().Pass(m)
	case *watershedv1.ShowJobResponse, *watershedv1.ListJobsResponse, *watershedv1.SourcesResponse:
		if s.abroad(ctx) {
			return s.border().Pass(m.(proto.Message))
		}
	}
	return out
}
