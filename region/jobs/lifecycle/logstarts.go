package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/backfill"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// logStartsWithin bounds the wait for a region that asks its Kafka.
const logStartsWithin = 5 * time.Second

// logStarts asks the regions that run a job which records of its topics were deleted. silent lists those that do not tell.
func (m *Manager) logStarts(ctx context.Context, j *plan.Plan, without []crdt.RegionID) (starts []backfill.LogStart, silent []crdt.RegionID) {
	ctx, cancel := context.WithTimeout(ctx, logStartsWithin)
	defer cancel()
	st := m.o.Router.State(0)
	regions := lists.Filter(st.Members(m.o.Router.Replica(0).Config()), j.Scope.RunsIn)
	in := &peerv1.LogStartsRequest{Hello: workflow.HelloOf(m.o.Config, m.o.Region)}
	for _, source := range j.UserSources() {
		in.Topics = append(in.Topics, source.Topic)
		if source.CopyOf != "" && source.Halts {
			in.Topics = append(in.Topics, source.CopyOf)
		}
	}
	for i, answer := range workflow.Each(regions, workflow.All, func(region crdt.RegionID) (out *peerv1.LogStartsResponse, err error) {
		if st.Missed(region) || slices.Contains(without, region) {
			return nil, nil
		}
		err = m.o.Workflows.Calls.AtRegion(ctx, string(region), func(ctx context.Context, there grpc.ClientConnInterface) error {
			if there == nil {
				out, err = m.o.Coordinator.LogStarts(ctx, in.GetTopics())
			} else {
				out, err = peerv1.NewPeerServiceClient(there).LogStarts(ctx, in)
			}
			return err
		})
		return out, err
	}) {
		if answer.Value == nil {
			silent = append(silent, regions[i])
		}
		for _, x := range answer.Value.GetStarts() {
			log := crdt.Source{Region: regions[i], Topic: x.GetTopic(), Partition: x.GetPartition()}
			log.Incarnation = st.Catalog().Current(log)
			starts = append(starts, backfill.LogStart{LogOffset: catalog.LogOffset{Log: log, Offset: x.GetOffset()}, Timestamp: x.GetTimestampMs()})
		}
	}
	return starts, silent
}

// checkCaughtUp implements backfill.Change.CaughtUp.
func (m *Manager) checkCaughtUp(ctx context.Context, serving *shard.Generation, before catalog.Offsets) error {
	if serving.Regional() {
		return nil
	}
	for _, id := range m.o.Router.ShardsOf(serving.ID).IDs() {
		at, err := m.o.Router.Points(ctx, id, serving.ID)
		if err != nil {
			return fmt.Errorf("shard %d: %w", id, err)
		}
		if start, lags := lists.Find(before, func(start catalog.LogOffset) bool { return lagsBefore(at, start) }); lags {
			return fmt.Errorf("region %s has yet to catch up with %s, up to offset %d. Try again, or send the command to another region",
				m.o.Region, start.Log, start.Offset)
		}
	}
	return nil
}

// lagsBefore reports whether a shard may still get records from before an offset, as in a region that was just restored or added.
func lagsBefore(at router.Progress, start catalog.LogOffset) bool {
	declared := false
	for source, point := range at.Points {
		declared = declared || source.Region == start.Log.Region
		if catalog.LogOf(source) == start.Log && point.Offset < start.Offset && slices.Contains(at.Ahead, source) {
			return true
		}
	}
	return !declared || !at.Known
}
