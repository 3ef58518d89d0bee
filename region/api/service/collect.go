package service

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/base/config"
)

// Another region can still answer in time if the first of its nodes that is asked hangs, and the second waits for that one.
const (
	nodeReportWithin   = 500 * time.Millisecond
	nextNodeAfter      = 250 * time.Millisecond
	regionReportWithin = 1100 * time.Millisecond
)

// reportService tells other nodes what this one knows.
type reportService struct {
	reportv1.UnsafeReportServiceServer
	*Server
}

// Node implements the service.
func (s reportService) Node(ctx context.Context, in *reportv1.ReportRequest) (*reportv1.NodeReport, error) {
	if err := s.checkReportRequest(in); err != nil {
		return nil, err
	}
	out, err := s.Reporter.report(ctx, in)
	if err == nil && in.GetChecks() && s.o.Check != nil {
		out.Checks = s.o.Check(ctx)
	}
	return out, err
}

// Region implements the service.
func (s reportService) Region(ctx context.Context, in *reportv1.ReportRequest) (*reportv1.RegionReport, error) {
	if err := s.checkReportRequest(in); err != nil {
		return nil, err
	}
	in.Costs, in.Queries = nil, false // these stay in the region: a query may quote keys of a regional job
	in.Checks = false
	return s.collectOwnRegion(ctx, in), nil
}

func (s *Server) checkReportRequest(in *reportv1.ReportRequest) error {
	if in.GetDeployment() != s.o.Deployment {
		return status.Errorf(codes.PermissionDenied, "the request is for another deployment: this node belongs to deployment %s", s.o.Deployment)
	}
	return nil
}

// collect returns a report of each region, in about a second and a round trip whatever hangs. It works for all callers who share the result, so no
// caller's context ends it.
func (s *Server) collect(in *reportv1.ReportRequest) []*reportv1.RegionReport {
	return s.collectUntil(context.Background(), in)
}

func (s *Server) collectUntil(ctx context.Context, in *reportv1.ReportRequest) []*reportv1.RegionReport {
	in.Deployment = s.o.Deployment
	return lists.Concurrently(s.Workflows.Present(), func(r config.Region) *reportv1.RegionReport {
		ctx, cancel := context.WithTimeout(ctx, regionReportWithin+trialTime(in)+s.o.Conns.RoundTrip(r.Name))
		defer cancel()
		out, err := s.collectRegion(ctx, r, in)
		if err != nil {
			out = &reportv1.RegionReport{Region: &watershedv1.RegionOverview{Name: r.Name, Note: silence(err)}}
		}
		out.Region.Witness, out.Region.Stage = r.Witness, s.stageOf(r)
		return out
	})
}

// silence returns why a node or region has not reported, as the predicate of a sentence.
func silence(err error) string {
	switch code := status.Code(err); {
	case code == codes.DeadlineExceeded || errors.Is(err, context.DeadlineExceeded):
		return "does not answer"
	case code == codes.Unavailable:
		return "can't be reached"
	}
	return summary.Clip("does not report: " + status.Convert(err).Message())
}

// errAnother says that an address belongs to another node or region than is meant.
var errAnother = errors.New("a status request was answered by a different node or region than expected: check the addresses in the configuration file")

func (s *Server) collectOwnRegion(ctx context.Context, in *reportv1.ReportRequest) *reportv1.RegionReport {
	ctx, cancel := context.WithTimeout(ctx, nodeReportWithin+trialTime(in))
	defer cancel()
	nodes, placement := s.nodes()
	reports := lists.Concurrently(nodes, func(n *watershedv1.Node) *reportv1.NodeReport {
		report, err := s.collectNode(ctx, n, in)
		return listed(n, report, err)
	})
	return &reportv1.RegionReport{Region: &watershedv1.RegionOverview{Name: s.o.Region, Replication: placement.GetReplication()}, Nodes: reports}
}

// listed completes a node's report with what its region has recorded of the node, or stands in for it after an error.
func listed(n *watershedv1.Node, report *reportv1.NodeReport, err error) *reportv1.NodeReport {
	if err == nil && report.GetNode().GetId() != n.GetId() {
		err = errAnother
	}
	if err != nil {
		report = &reportv1.NodeReport{Node: &watershedv1.NodeOverview{Note: silence(err)}}
	}
	out := report.GetNode()
	out.Id, out.State, out.Zone, out.Grpc, out.Http = n.GetId(), n.GetState(), n.GetZone(), n.GetGrpc(), n.GetHttp()
	return report
}

// collectNode asks a node of this region.
func (s *Server) collectNode(ctx context.Context, n *watershedv1.Node, in *reportv1.ReportRequest) (*reportv1.NodeReport, error) {
	if n.GetId() == s.o.Node {
		return s.Reporter.report(ctx, in)
	}
	conn, err := s.o.Conns.To(n.GetId(), n.GetGrpc())
	if err != nil {
		return nil, err
	}
	return reportv1.NewReportServiceClient(conn).Node(ctx, in)
}

func (s *Server) collectRegion(ctx context.Context, r config.Region, in *reportv1.ReportRequest) (*reportv1.RegionReport, error) {
	if r.Name == s.o.Region {
		return s.collectOwnRegion(ctx, in), nil
	}
	var conns []grpc.ClientConnInterface
	for _, address := range s.o.Addresses(r.Name) {
		if conn, err := s.o.Conns.ToRegion(r.Name, address); err == nil {
			conns = append(conns, conn)
		}
	}
	report, err := askRegion(ctx, conns, in)
	if err == nil && report.GetRegion().GetName() != r.Name {
		return nil, errAnother
	}
	return report, err
}

// askRegion returns the first report that a node of another region gives. It asks the next node when one has failed or is slow, and
// keeps waiting for the slow one.
func askRegion(ctx context.Context, nodes []grpc.ClientConnInterface, in *reportv1.ReportRequest) (*reportv1.RegionReport, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type try struct {
		report *reportv1.RegionReport
		err    error
	}
	waiting, ended := nodes, make(chan try, len(nodes))
	err := status.Error(codes.Unavailable, "can't request the region's status: no address of its nodes is known. Check `grpc` under `regions` in this node's configuration file")
	for running := 0; running > 0 || len(waiting) > 0; {
		var next <-chan time.Time
		if len(waiting) > 0 {
			next = time.After(nextNodeAfter)
			go func(node grpc.ClientConnInterface) {
				report, err := reportv1.NewReportServiceClient(node).Region(ctx, in)
				ended <- try{report, err}
			}(waiting[0])
			waiting, running = waiting[1:], running+1
		}
		select {
		case <-next:
		case t := <-ended:
			if t.err == nil {
				return t.report, nil
			}
			err, running = t.err, running-1
		}
	}
	return nil, err
}
