package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/wan/stepdown"
)

// TryOutlet returns why this node could not write to an outlet of a global job.
func (s *Server) TryOutlet(ctx context.Context, o stepdown.Outlet) error {
	st := s.o.Router.State(0)
	g := st.Generation(o.Generation)
	ref, ok := lists.Find(lifecycle.RefsOf(st.Catalog(), true), func(ref lifecycle.Ref) bool { return ref.Generation.ID == o.Generation })
	if !ok || g == nil || g.Regional() || s.o.TrySink == nil || len(g.Plan.Emit.SinksOf(o.Name)) == 0 {
		return fmt.Errorf("can't test the sink %.64q: this node does not know the job or its sink; check the job with `watershed job show`", o.Name)
	}
	for _, sink := range g.Plan.Emit.SinksOf(o.Name) {
		spec := s.trialSpec(ref, g.Plan, sink)
		spec.Stuck = true
		if err := s.o.TrySink(ctx, spec); err != nil {
			return err
		}
	}
	return nil
}

// TrySinks implements the service.
func (s peerService) TrySinks(ctx context.Context, in *peerv1.TrySinksRequest) (*peerv1.TrySinksResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(in.GetOutlets(), malformedTrial) {
		return nil, status.Error(codes.InvalidArgument, "malformed request from another node to test a job's sinks: the id of the job version is invalid. If this repeats, report a bug")
	}
	// Only known outlets are tried, and each once, so a request can't flood a target.
	var outlets []stepdown.Outlet
	st := s.o.Router.State(0)
	for _, t := range in.GetOutlets() {
		o := outletOf(t)
		if g := st.Generation(o.Generation); g != nil && len(g.Plan.Emit.SinksOf(o.Name)) > 0 && !slices.Contains(outlets, o) {
			outlets = append(outlets, o)
		}
	}
	trials := lists.Concurrently(outlets, func(o stepdown.Outlet) *peerv1.SinkTrial {
		began := time.Now()
		if stepdown.Try(ctx, stepdown.TrialWithin, func(ctx context.Context) error { return s.TryOutlet(ctx, o) }) != nil {
			return nil
		}
		return &peerv1.SinkTrial{Generation: o.Generation[:], Outlet: o.Name, TookMs: uint32(time.Since(began).Milliseconds())}
	})
	out := &peerv1.TrySinksResponse{Passed: lists.Filter(trials, func(t *peerv1.SinkTrial) bool { return t != nil })}
	for id := range keyspace.ShardID(s.o.Shards) {
		if r := s.o.Router.Replica(id); r != nil && r.IsLeader() {
			out.Shards = append(out.Shards, uint32(id))
		}
	}
	return out, nil
}

func malformedTrial(t *peerv1.SinkTrial) bool {
	return len(t.GetGeneration()) != len(crdt.GenerationID{})
}

func outletOf(t *peerv1.SinkTrial) stepdown.Outlet {
	return stepdown.Outlet{Generation: crdt.GenerationID(t.GetGeneration()), Name: t.GetOutlet()}
}

// TryOutletsElsewhere implements stepdown.Options.Ask.
func (s *Server) TryOutletsElsewhere(ctx context.Context, outlets []stepdown.Outlet) []stepdown.Response {
	var nodes []stepdown.Response
	for _, r := range s.Workflows.Holders() {
		if r.Name == s.o.Region || slices.Contains(s.o.Router.State(0).Unreachable, crdt.RegionID(r.Name)) {
			continue
		}
		for _, address := range s.addressesOf(r) {
			nodes = append(nodes, stepdown.Response{Region: crdt.RegionID(r.Name), Node: address})
		}
	}
	in := &peerv1.TrySinksRequest{Hello: workflow.HelloOf(s.o.Config, s.o.Region)}
	in.Outlets = lists.Map(outlets, func(o stepdown.Outlet) *peerv1.SinkTrial {
		return &peerv1.SinkTrial{Generation: o.Generation[:], Outlet: o.Name}
	})
	responses := lists.Concurrently(nodes, func(node stepdown.Response) stepdown.Response {
		conn, err := s.o.Conns.ToRegion(string(node.Region), node.Node)
		if err != nil {
			return node
		}
		out, err := peerv1.NewPeerServiceClient(conn).TrySinks(ctx, in)
		if err != nil || slices.ContainsFunc(out.GetPassed(), malformedTrial) {
			return node
		}
		node.Shards = lists.Map(out.GetShards(), func(id uint32) keyspace.ShardID { return keyspace.ShardID(id) })
		node.Passed = map[stepdown.Outlet]time.Duration{}
		for _, t := range out.GetPassed() {
			node.Passed[outletOf(t)] = time.Duration(t.GetTookMs()) * time.Millisecond
		}
		return node
	})
	return lists.Filter(responses, func(r stepdown.Response) bool { return len(r.Shards) > 0 })
}
