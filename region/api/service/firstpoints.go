package service

import (
	"context"
	"fmt"
	"maps"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// FirstPoints implements the service.
func (s peerService) FirstPoints(_ context.Context, in *peerv1.FirstPointsRequest) (*peerv1.FirstPointsResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	if len(in.GetGeneration()) != len(crdt.GenerationID{}) {
		return nil, status.Errorf(codes.InvalidArgument, "the generation has %d bytes; expected %d", len(in.GetGeneration()), len(crdt.GenerationID{}))
	}
	origin := crdt.RegionID(in.GetHello().GetRegion())
	g := s.o.Router.State(0).Generation(crdt.GenerationID(in.GetGeneration()))
	if g == nil || len(g.SourceStates(origin)) == 0 {
		return nil, status.Errorf(codes.Unavailable, "this node has no sources of region %s in the job yet", origin)
	}
	first := crdt.Frontier{}
	for _, at := range g.SourceStates(origin) {
		if at.First != nil {
			first[at.Source] = *at.First
		}
	}
	return &peerv1.FirstPointsResponse{Points: crdt.AppendFrontier(nil, first)}, nil
}

// FirstPointsIn asks some regions where this region's sources of a generation began.
func (s *Server) FirstPointsIn(ctx context.Context, regions []crdt.RegionID, id crdt.GenerationID) (crdt.Frontier, error) {
	in := &peerv1.FirstPointsRequest{Hello: workflow.HelloOf(s.o.Config, s.o.Region), Generation: id[:]}
	first := crdt.Frontier{}
	for _, region := range regions {
		err := s.AtRegion(ctx, string(region), func(ctx context.Context, there grpc.ClientConnInterface) error {
			out, err := peerv1.NewPeerServiceClient(there).FirstPoints(ctx, in)
			if err != nil {
				return err
			}
			points, err := crdt.DecodeFrontier(out.GetPoints())
			maps.Copy(first, points)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("region %s has read them before, and has not said from where: %w", region, err)
		}
	}
	return first, nil
}
