package service

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
)

const (
	// repairEvery is how often the leaders are asked how far an order is, and repairWithin how long a region has for its answer.
	repairEvery  = 250 * time.Millisecond
	repairWithin = 3 * time.Second
	// uncheckedAfter is how long a repair waits for shards that nobody answers for.
	uncheckedAfter = 10 * time.Second
	// blockedFor is how long a repair waits for a sink that keeps failing.
	blockedFor = 30 * time.Second
	// repairExamples bounds the differences that are described for a sink and region.
	repairExamples = 5
)

// repairOrder is the part of a request that is about one outlet of a generation.
type repairOrder struct {
	*peerv1.RepairOrder
	everyRegion bool
}

// Repair implements the service.
func (s lifecycleService) Repair(in *watershedv1.RepairRequest, stream grpc.ServerStreamingServer[watershedv1.RepairResponse]) (err error) {
	ctx, done := s.o.Guard.Audit(stream.Context(), watershedv1.LifecycleService_Repair_FullMethodName, in)
	defer func() { done(nil, s.o.Router.Status(err)) }()
	orders, regions, err := s.repairOrders(in)
	if err == nil {
		err = stream.Send(&watershedv1.RepairResponse{})
	}
	blocked := blockages{}
	for answered := time.Now(); err == nil; {
		out := &watershedv1.RepairResponse{}
		for _, order := range orders {
			s.pollRepair(ctx, order, regions, out)
		}
		out.Unchecked = slices.Compact(out.Unchecked)
		if len(out.Unchecked) == 0 {
			answered = time.Now()
		}
		out.Sinks = mergeRepairs(out.Sinks)
		blocked = blocked.giveUp(out.Sinks, time.Now())
		running := slices.ContainsFunc(out.Sinks, func(r *watershedv1.SinkRepair) bool { return r.GetState() == emission.Running })
		out.Ended = !running && (len(out.Unchecked) == 0 || time.Since(answered) > uncheckedAfter)
		if err = stream.Send(out); out.Ended {
			break
		}
		if !clock.SleepUnless(s.stopped, repairEvery) {
			return status.Error(codes.Unavailable, "the node is shutting down")
		}
	}
	return err
}

// blockages has since when each sink has been blocked, by its name and region.
type blockages map[[2]string]time.Time

// giveUp reports the repairs as failed whose sinks have been blocked for too long, and returns the blockages that last.
func (before blockages) giveUp(list []*watershedv1.SinkRepair, now time.Time) blockages {
	after := blockages{}
	for _, r := range list {
		if !r.GetBlocked() {
			continue
		}
		key := [2]string{r.GetSink(), r.GetRegion()}
		after[key] = cmp.Or(before[key], now)
		if now.Sub(after[key]) >= blockedFor {
			r.State = emission.Failed
			r.Detail = fmt.Sprintf("the sink has taken no rows for %s; correct that, and repair it again: %s", blockedFor, r.GetDetail())
		}
	}
	return after
}

// repairOrders checks a request. It returns an order for each outlet of each generation, and the regions to give them to.
func (s *Server) repairOrders(in *watershedv1.RepairRequest) (orders []repairOrder, regions []string, err error) {
	first := s.o.Router.Replica(0)
	st := first.State()
	ref, known := lifecycle.RefTo(st.Catalog(), in.GetName())
	if !known || ref.IsPipe() {
		return nil, nil, status.Errorf(codes.NotFound, "there is no job %.64q", in.GetName())
	}
	regions = lists.Strings(st.Members(first.Config()))
	for _, region := range in.GetWithout() {
		if region == s.o.Region || !slices.Contains(regions, region) {
			return nil, nil, status.Errorf(codes.InvalidArgument, "--without %.64q is invalid: name a region other than this node's (%s), out of %s",
				region, s.o.Region, strings.Join(regions, ", "))
		}
	}
	var all []string
	for _, generation := range ref.Lineage.Generations {
		g := st.Generation(generation.ID)
		if g == nil || !g.Sends() || (ref.Only && g.ID != ref.Generation.ID) {
			continue
		}
		regions = lifecycle.Running(g.Plan, regions)
		all = append(all, g.Plan.Emit.Outlets()...)
		outlets := lists.Filter(g.Plan.Emit.Outlets(), func(outlet string) bool {
			return slices.Contains([]string{"", outlet, sinks.KindOf(outlet).Name}, in.GetSink())
		})
		for _, outlet := range outlets {
			order := &peerv1.RepairOrder{Id: rand.Text(), Generation: g.ID[:], DryRun: in.GetDryRun(), Without: in.GetWithout(), Outlets: []string{outlet}}
			orders = append(orders, repairOrder{order, g.Plan.Emit.FromEveryRegion(outlet)})
		}
	}
	switch slices.Sort(all); {
	case len(all) == 0:
		return nil, nil, status.Errorf(codes.FailedPrecondition, "job %s can't be repaired: it has no sinks, or its rows come from a stateful UDF and are not stored. A repair compares a job's stored rows with a sink, so it needs both", ref.Name())
	case len(orders) == 0:
		return nil, nil, status.Errorf(codes.InvalidArgument, "job %s has no sink %.64q, only %q", ref.Name(), in.GetSink(), slices.Compact(all))
	}
	return orders, slices.DeleteFunc(regions, func(r string) bool { return slices.Contains(in.GetWithout(), r) }), nil
}

// pollRepair gives an order to regions, and adds their answers. Silence is no answer: each shard needs one from whoever sends its rows.
func (s *Server) pollRepair(ctx context.Context, order repairOrder, regions []string, out *watershedv1.RepairResponse) {
	var all []*watershedv1.SinkRepair
	var failures string
	for i, answer := range workflow.Each(regions, workflow.All, func(region string) ([]*watershedv1.SinkRepair, error) {
		return s.repairAt(ctx, region, order.RepairOrder)
	}) {
		failure := ""
		if answer.Err != nil {
			failure = fmt.Sprintf("; %s: %s", regions[i], status.Convert(answer.Err).Message())
		}
		if silent := s.unanswered(order, answer.Value); order.everyRegion && silent > 0 {
			out.Unchecked = append(out.Unchecked, fmt.Sprintf("nobody answers for %d of the shards in %s%s", silent, regions[i], failure))
		}
		all = append(all, answer.Value...)
		failures += failure
	}
	if silent := s.unanswered(order, all); !order.everyRegion && silent > 0 {
		out.Unchecked = append(out.Unchecked, fmt.Sprintf("no owner answers for %d of the shards%s", silent, failures))
	}
	out.Sinks = append(out.Sinks, all...)
}

// unanswered counts the shards of which some outlet is missing from a list.
func (s *Server) unanswered(order repairOrder, list []*watershedv1.SinkRepair) int {
	return lists.Count(s.o.Router.ShardsOf(crdt.GenerationID(order.GetGeneration())).IDs(), func(id keyspace.ShardID) bool {
		return lists.Count(list, func(r *watershedv1.SinkRepair) bool { return slices.Contains(r.GetShards(), uint32(id)) }) < len(order.Outlets)
	})
}

func (s *Server) repairAt(ctx context.Context, region string, order *peerv1.RepairOrder) (list []*watershedv1.SinkRepair, err error) {
	ctx, cancel := context.WithTimeout(ctx, repairWithin)
	defer cancel()
	err = s.AtRegion(ctx, region, func(ctx context.Context, there grpc.ClientConnInterface) error {
		if there == nil {
			list = s.repairHere(ctx, order)
			return nil
		}
		hello := workflow.HelloOf(s.o.Config, s.o.Region)
		answer, err := peerv1.NewPeerServiceClient(there).Repair(ctx, &peerv1.RepairRequest{Hello: hello, Order: order})
		list = answer.GetSinks()
		return err
	})
	return list, err
}

// Repair implements the service.
func (s peerService) Repair(ctx context.Context, in *peerv1.RepairRequest) (*peerv1.RepairResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	id, err := generationID(in.GetOrder().GetGeneration())
	if err != nil {
		return nil, err
	}
	ctx, cancel := answer.WithHalfTimeout(ctx, repairWithin)
	defer cancel()
	out := &peerv1.RepairResponse{Sinks: s.repairHere(ctx, in.GetOrder())}
	if g := s.o.Router.State(0).Generation(id); g == nil || g.Regional() {
		s.border().Withhold(out)
	}
	return out, nil
}

// repairHere gives an order to the leaders of this region's shards.
func (s *Server) repairHere(ctx context.Context, order *peerv1.RepairOrder) (list []*watershedv1.SinkRepair) {
	id := crdt.GenerationID(order.GetGeneration())
	answers, _ := s.askLeaders(ctx, id, s.o.Router.ShardsOf(id).IDs(), true, order)
	for _, answer := range answers {
		list = append(list, answer.GetRepairs()...)
	}
	return mergeRepairs(list)
}

// repairsOf returns how far a shard that this node leads is with an order, or without one, the repairs that it owes.
func (s *Server) repairsOf(r *replica.Replica, id crdt.GenerationID, order *peerv1.RepairOrder) []*watershedv1.SinkRepair {
	var reports []emission.Report
	switch rows := s.o.Emission(r.Shard()); {
	case rows == nil:
	case order == nil:
		reports = rows.Repairs(id)
	default:
		reports = rows.Order(emission.Order{ID: order.GetId(), Generation: id, Outlets: order.GetOutlets(), DryRun: order.GetDryRun(),
			Without: lists.Map(order.GetWithout(), func(name string) crdt.RegionID { return crdt.RegionID(name) })})
	}
	valid := func(text string) string { return strings.ToValidUTF8(text, "?") }
	return lists.Map(reports, func(x emission.Report) *watershedv1.SinkRepair {
		return &watershedv1.SinkRepair{
			Sink: x.Sink, Region: s.o.Region, Shards: []uint32{uint32(r.Shard())}, State: x.State, Causes: x.Causes, Detail: valid(x.Detail), Blocked: x.Blocked,
			Read: x.Read, Equal: x.Equal, Missing: x.Missing, Different: x.Different, Extra: x.Extra, Rejected: x.Rejected, Written: x.Written,
			Examples: lists.Map(x.Examples, valid),
		}
	})
}

// mergeRepairs adds up the repairs of each sink, region and state. It changes those of the list.
func mergeRepairs(list []*watershedv1.SinkRepair) (merged []*watershedv1.SinkRepair) {
	order := func(a, b *watershedv1.SinkRepair) int {
		return cmp.Or(cmp.Compare(a.Sink, b.Sink), cmp.Compare(a.Region, b.Region), cmp.Compare(a.State, b.State))
	}
	slices.SortStableFunc(list, order)
	for _, r := range list {
		if len(merged) == 0 || order(merged[len(merged)-1], r) != 0 {
			merged = append(merged, r)
			continue
		}
		sum := merged[len(merged)-1]
		sum.Shards = sortedUnion(sum.Shards, r.Shards)
		sum.Causes = sortedUnion(sum.Causes, r.Causes)
		sum.Examples = sortedUnion(sum.Examples, r.Examples)
		sum.Examples = sum.Examples[:min(len(sum.Examples), repairExamples)]
		if r.Blocked && !sum.Blocked {
			sum.Blocked, sum.Detail = true, r.Detail
		}
		sum.Detail = cmp.Or(sum.Detail, r.Detail)
		sum.Read += r.Read
		sum.Equal += r.Equal
		sum.Missing += r.Missing
		sum.Different += r.Different
		sum.Extra += r.Extra
		sum.Rejected += r.Rejected
		sum.Written += r.Written
	}
	return merged
}

func sortedUnion[T cmp.Ordered](a, b []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
