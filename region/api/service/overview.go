package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/summary"
)

const (
	// shareAnswers is how long callers share an answer, so that many consoles cost as much as one.
	shareAnswers = time.Second
	// defaultEvents is how many events a page has.
	defaultEvents = 100
	// sampledWithin is how long after a step all nodes have its figures.
	sampledWithin = time.Second
)

// overviewService sums up the deployment.
type overviewService struct {
	watershedv1.UnsafeOverviewServiceServer
	*Server

	summaries shared[*summary.Summary]
	events    shared[[]*reportv1.RegionReport]
	figures   shared[*watershedv1.FiguresResponse]
	costs     shared[*watershedv1.CostsResponse]
	queries   shared[*watershedv1.QueriesResponse]
}

func newOverviewService(s *Server) *overviewService {
	o := &overviewService{Server: s}
	o.summaries.keep, o.events.keep, o.figures.keep = shareAnswers, shareAnswers, shareAnswers
	o.summaries.logger, o.events.logger, o.figures.logger = s.o.Logger, s.o.Logger, s.o.Logger
	o.costs.keep, o.costs.logger = shareAnswers, s.o.Logger
	o.queries.keep, o.queries.logger = shareAnswers, s.o.Logger
	return o
}

// Overview implements the service.
func (s *overviewService) Overview(ctx context.Context, in *watershedv1.OverviewRequest) (*watershedv1.OverviewResponse, error) {
	if n := len(in.GetJobs()); n > summary.MaxJobs {
		return nil, status.Errorf(codes.InvalidArgument, "the request names %d jobs, and the limit is %d", n, summary.MaxJobs)
	}
	all, err := s.summary(ctx)
	if err != nil {
		return nil, err
	}
	return all.Overview(in.GetJobs()), nil
}

// summary returns the deployment as the caller sees it. Teams share only the reports, which have more events, since few may be theirs.
func (s *overviewService) summary(ctx context.Context) (*summary.Summary, error) {
	collect := func(events uint32) []*reportv1.RegionReport {
		return s.collect(&reportv1.ReportRequest{Status: true, Events: &watershedv1.EventsRequest{Limit: events}})
	}
	judge := func(regions []*reportv1.RegionReport) *summary.Summary {
		return summary.New(summary.Input{
			Deployment: s.o.Deployment, Region: s.o.Region, Node: s.o.Node, Version: s.o.Version, Shards: s.o.Shards,
			Now: time.Now().UnixMilli(), Regions: regions, Logins: s.logins(),
		})
	}
	g := s.grantsOf(ctx)
	if g == nil {
		return s.summaries.get(ctx, "", func() *summary.Summary { return judge(collect(summary.Worst)) })
	}
	regions, err := s.events.get(ctx, "with status", func() []*reportv1.RegionReport { return collect(defaultEvents) })
	if err != nil {
		return nil, err
	}
	return judge(g.reports(regions)), nil
}

// Events implements the service. Callers who differ only in since_ms share what the nodes have said.
func (s *overviewService) Events(ctx context.Context, in *watershedv1.EventsRequest) (*watershedv1.EventsResponse, error) {
	kinds, err := chosen("kinds", in.GetKinds(), history.Kinds)
	if err != nil {
		return nil, err
	}
	if in.GetLimit() > history.MaxEvents {
		return nil, status.Errorf(codes.InvalidArgument, "the request asks for %d events, and the limit is %d", in.GetLimit(), history.MaxEvents)
	}
	ask := &watershedv1.EventsRequest{
		BeforeMs: in.GetBeforeMs(), Kinds: kinds, Job: summary.Clip(in.GetJob()), Limit: cmp.Or(in.GetLimit(), defaultEvents),
	}
	limit := int(ask.GetLimit())
	g := s.grantsOf(ctx)
	if g != nil { // a page is cut from what the caller sees
		ask.Limit = history.MaxEvents
	}
	regions, err := s.events.get(ctx, ask.String(), func() []*reportv1.RegionReport { return s.collect(&reportv1.ReportRequest{Events: ask}) })
	if err != nil {
		return nil, err
	}
	return summary.Events(g.reports(regions), in.GetSinceMs(), limit), nil
}

// Figures implements the service.
func (s *overviewService) Figures(ctx context.Context, in *watershedv1.FiguresRequest) (*watershedv1.FiguresResponse, error) {
	names, err := chosen("names", in.GetNames(), summary.FigureNames())
	if err != nil {
		return nil, err
	}
	return s.figures.get(ctx, fmt.Sprint(names, in.GetByNode()), func() *watershedv1.FiguresResponse {
		end := lastStep()
		regions := s.collect(&reportv1.ReportRequest{Figures: &watershedv1.FiguresRequest{Names: names}, FiguresEndMs: end})
		unknown := summary.Unknown(regions)
		return &watershedv1.FiguresResponse{
			EndMs: end, StepMs: history.Step, Figures: summary.Figures(regions, in.GetByNode()), Unknown: unknown[:min(len(unknown), summary.Worst)],
		}
	})
}

// lastStep returns the time of the last figures that all nodes have.
func lastStep() int64 {
	return time.Now().Add(-sampledWithin).UnixMilli() / history.Step * history.Step
}

// chosen returns those of all names that a field of a request lists, or all if it lists none.
func chosen(field string, listed, all []string) ([]string, error) {
	if name, found := lists.Find(listed, func(name string) bool { return !slices.Contains(all, name) }); found {
		return nil, status.Errorf(codes.InvalidArgument, "%s: %.64q is not known; expected %s", field, name, strings.Join(all, ", "))
	}
	return lists.Filter(all, func(name string) bool { return len(listed) == 0 || slices.Contains(listed, name) }), nil
}

// Caller implements the service.
func (s *overviewService) Caller(ctx context.Context, _ *watershedv1.CallerRequest) (*watershedv1.CallerResponse, error) {
	c := s.o.Guard.Caller(ctx)
	out := &watershedv1.CallerResponse{
		Name: c.Name, Role: string(c.Role), Teams: c.Teams, Methods: s.o.Guard.Permitted(ctx),
		Deployment: s.o.Deployment, Region: s.o.Region, Node: s.o.Node, Grpc: s.o.Router.Address(s.o.Node), Version: s.o.Version,
	}
	if !c.Until.IsZero() {
		out.UntilMs = c.Until.UnixMilli()
	}
	return out, nil
}
