package service

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/router"
)

// Want implements the service.
func (s shardService) Want(_ context.Context, in *regionv1.WantRequest) (*regionv1.WantResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	id, err := generationID(in.GetGeneration())
	if err != nil {
		return nil, err
	}
	if n := len(in.GetSources()); n != len(in.GetOffsets()) || n > maxSeen || int64(in.GetShard()) >= int64(s.o.Router.Shards()) {
		return nil, status.Errorf(codes.InvalidArgument, "%d sources with %d offsets are wanted at shard %d", n, len(in.GetOffsets()), in.GetShard())
	}
	w := router.Wanted{}
	for i, raw := range in.GetSources() {
		source, err := crdt.DecodeSource(raw)
		if err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "wanted source %d is malformed", i)
		}
		w[source] = in.GetOffsets()[i]
	}
	s.o.Router.Wanted(keyspace.ShardID(in.GetShard()), id, w)
	return &regionv1.WantResponse{}, nil
}
