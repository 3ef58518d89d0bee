package service

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
)

// shardStates returns the states of a generation that a request asks for, and the shard with which the next page begins, or 0. It
// leaves out shards that don't know the generation or don't answer. asked holds the answers of the shards elsewhere, or is nil if
// they have not been asked yet.
func (s *Server) shardStates(ctx context.Context, id crdt.GenerationID, in *watershedv1.ShowJobRequest,
	asked map[keyspace.ShardID]*regionv1.StandResponse,
) (list []*watershedv1.ShardState, next uint32) {
	left := lists.Filter(s.o.Router.ShardsOf(id).IDs(), func(id keyspace.ShardID) bool { return uint32(id) >= in.GetFromShard() })
	var size answer.Page
	for some := range slices.Chunk(left, read.AskAtOnce) {
		stands := asked
		if asked == nil {
			missing := lists.Filter(some, func(id keyspace.ShardID) bool { return s.o.Router.Replica(id) == nil })
			stands, _ = s.atLeaders(ctx, id, missing, in.GetOmitPoints())
		}
		for _, shardID := range some {
			if in.FromShard != nil && size.Full() {
				return list, uint32(shardID)
			}
			state := stands[shardID].GetState()
			if here := s.o.Router.Replica(shardID); here != nil {
				st := here.State()
				if g := st.Generation(id); g != nil {
					state = answer.ShownState(here, s.o.Region, st, g, in.GetOmitPoints())
				}
			}
			if state == nil {
				continue
			}
			if in.GetOmitPoints() {
				state.Points = nil
			}
			list = append(list, state)
			size.Add(state)
		}
	}
	return list, 0
}
