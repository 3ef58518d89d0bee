package peering

import (
	"context"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// fromParent implements peer.Options.FromParent. It does not retry, since each has taken part of a snapshot by then.
func (p *Peers) fromParent(ctx context.Context, in *regionv1.CopyRequest, each func(*regionv1.CopyResponse) error) error {
	var local *replica.Replica
	var remote regionv1.ShardServiceClient
	err := p.o.Router.AtLeader(ctx, keyspace.ShardID(in.GetShard()), func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) error {
		local = here
		if here != nil {
			return here.Linearizable(ctx)
		}
		remote = regionv1.NewShardServiceClient(there)
		_, err := remote.Points(ctx, &regionv1.PointsRequest{Deployment: in.GetDeployment(), Shard: in.GetShard(), Generation: in.GetGeneration()}, answer.TakesAny)
		return err // only a leader that is up to date answers
	})
	if err != nil {
		return err
	}
	if local != nil {
		return peer.SendToChild(local, in, each)
	}
	stream, err := remote.Copy(ctx, in, answer.TakesAny)
	if err != nil {
		return err
	}
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if err := each(m); err != nil || m.GetEnd() != nil {
			return err
		}
	}
}
