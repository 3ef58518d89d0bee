package service

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// restate records on every shard that a consumer group has left another region's copy of an upsert topic at some offsets, and continues
// in this region's at others. That region need not be reachable. The call may be repeated, and does nothing for any other kind of topic.
func (s *Server) restate(ctx context.Context, topic, region string, origin, local []int64) error {
	if n := max(len(origin), len(local)); n > outbox.MaxOffsets {
		return status.Errorf(codes.InvalidArgument, "keys of topic %.100q can't be restated: it has %d partitions, and the limit is %d", topic, n, outbox.MaxOffsets)
	}
	if why := s.NotReady(); why != "" { // it may not know all jobs and regions yet
		return status.Errorf(codes.Unavailable, "node %s is not ready: %s", s.o.Node, why)
	}
	first := s.o.Router.Replica(0)
	st := first.State()
	x := outbox.Restatement{Region: crdt.RegionID(region), Topic: topic, Theirs: origin, Ours: local}
	if region == s.o.Region || !slices.Contains(st.Members(first.Config()), x.Region) { // a removed region's topic can't be read any more
		return nil
	}
	for _, g := range st.Generations() {
		for _, sink := range st.Sinks(g) {
			if !slices.Contains(emission.RestatedTopics(sink), topic) {
				continue
			}
			c := outbox.To(sink.Outbox.Outlet, &outbox.Repair{Generation: g.ID, Step: outbox.RepairRestate, Restatement: x})
			if err := s.proposeOnAll(ctx, g.Shards.IDs(), c); err != nil {
				return status.Errorf(codes.Unavailable, "keys of topic %s can't be restated yet: %v", topic, err)
			}
		}
	}
	return nil
}

func (s *Server) proposeOnAll(ctx context.Context, shards []keyspace.ShardID, c shard.Command) error {
	answers := workflow.Each(shards, workflow.All, func(id keyspace.ShardID) (shard.Result, error) {
		return s.o.Router.Propose(ctx, id, c)
	})
	for i, a := range answers {
		if a.Err != nil {
			return fmt.Errorf("shard %d: %w", shards[i], a.Err)
		}
		if !a.Value.Code.Accepted() {
			return fmt.Errorf("shard %d: %s", shards[i], a.Value.Reason)
		}
	}
	return nil
}
