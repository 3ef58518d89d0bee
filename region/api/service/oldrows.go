package service

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// OldRows implements the service.
func (s shardService) OldRows(ctx context.Context, in *regionv1.OldRowsRequest) (*regionv1.OldRowsResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	id, err := generationID(in.GetGeneration())
	if err != nil {
		return nil, err
	}
	snap, err := r.Snapshot()
	if err != nil {
		return nil, err
	}
	defer snap.Close()
	reader := catalog.Reader{Reader: wire.Reader{B: in.GetBefore()}}
	g, input, before := snap.Generation(id), int(in.GetInput()), reader.Offsets()
	switch {
	case g == nil:
		return nil, shard.ErrUnknownGeneration
	case reader.Done() != nil || input >= len(g.Plan.Sources()) || !g.Plan.Sources()[input].Table:
		return nil, status.Error(codes.InvalidArgument, "internal error: a request to count rows has malformed offsets, or names no table")
	}
	meter := s.o.Readers.Meter(ctx)
	meter.Start()
	defer meter.Stop()
	snap.Interrupt(meter.Check)
	count, err := snap.OldRows(g, input, before)
	return &regionv1.OldRowsResponse{Current: count.Current, Needed: count.Needed}, err
}

// oldRows is shard.Snapshot.OldRows for all shards.
func (s *Server) oldRows(ctx context.Context, id crdt.GenerationID, input int, before catalog.Offsets) (sum shard.OldRows, err error) {
	for _, shardID := range s.o.Router.ShardsOf(id).IDs() {
		in := &regionv1.OldRowsRequest{Deployment: s.o.Deployment, Shard: uint32(shardID), Generation: id[:], Input: uint32(input), Before: before.AppendTo(nil)}
		var out *regionv1.OldRowsResponse
		// A scan may take longer than the router allows for one attempt.
		err := s.o.Router.AtLeader(ctx, shardID, func(_ context.Context, here *replica.Replica, there *grpc.ClientConn) (err error) {
			if here != nil {
				out, err = shardService{Server: s}.OldRows(ctx, in)
			} else {
				out, err = regionv1.NewShardServiceClient(there).OldRows(ctx, in)
			}
			return err
		})
		if err != nil {
			return sum, fmt.Errorf("shard %d: %w", shardID, err)
		}
		sum.Current += out.GetCurrent()
		sum.Needed += out.GetNeeded()
	}
	return sum, nil
}
