package service

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

// topicsWithin bounds the wait for the topics of other regions.
const topicsWithin = 3 * time.Second

// maxAskedTopics is more than a job can read.
const maxAskedTopics = 4096

// checkTopicsRequest returns why this region does not ask its log about some topics for another.
func (s peerService) checkTopicsRequest(hello *peerv1.Hello, topics []string) error {
	if err := s.o.Peers.Check(hello); err != nil {
		return err
	}
	if len(topics) > maxAskedTopics {
		return status.Errorf(codes.InvalidArgument, "the request names %d topics; expected at most %d", len(topics), maxAskedTopics)
	}
	return s.refuseWitness()
}

// Topics implements the service.
func (s peerService) Topics(ctx context.Context, in *peerv1.TopicsRequest) (*peerv1.TopicsResponse, error) {
	if err := s.checkTopicsRequest(in.GetHello(), in.GetNames()); err != nil {
		return nil, err
	}
	if s.o.LogWatch.Of(s.o.RegionID()).Downtime(time.Now()) >= logwatch.Noticed {
		return &peerv1.TopicsResponse{Error: "its brokers are unreachable"}, nil
	}
	ctx, cancel := answer.WithHalfTimeout(ctx, topicsWithin)
	defer cancel()
	return s.o.Coordinator.Topics(ctx, in.GetNames()), nil
}

// TopicsElsewhere implements coordinator.Options.Elsewhere.
func (s *Server) TopicsElsewhere(ctx context.Context, names []string) (all []coordinator.RegionTopics) {
	others := lists.Filter(s.Workflows.Holders(), func(r config.Region) bool {
		id := crdt.RegionID(r.Name)
		return r.Name != s.o.Region && !slices.Contains(s.o.Router.State(0).Unreachable, id) && !s.o.LogWatch.Of(id).Unanswered
	})
	ctx, cancel := answer.WithHalfTimeout(ctx, topicsWithin)
	defer cancel()
	in := &peerv1.TopicsRequest{Hello: workflow.HelloOf(s.o.Config, s.o.Region), Names: names}
	for i, a := range workflow.Each(others, workflow.All, func(region config.Region) (out *peerv1.TopicsResponse, err error) {
		err = s.AtRegion(ctx, region.Name, func(ctx context.Context, there grpc.ClientConnInterface) error {
			out, err = peerv1.NewPeerServiceClient(there).Topics(ctx, in)
			return err
		})
		return out, err
	}) {
		if a.Err == nil {
			all = append(all, coordinator.DecodeTopics(crdt.RegionID(others[i].Name), a.Value))
		}
	}
	return all
}

// LogStarts implements the service.
func (s peerService) LogStarts(ctx context.Context, in *peerv1.LogStartsRequest) (*peerv1.LogStartsResponse, error) {
	if err := s.checkTopicsRequest(in.GetHello(), in.GetTopics()); err != nil {
		return nil, err
	}
	return s.o.Coordinator.LogStarts(ctx, in.GetTopics())
}
