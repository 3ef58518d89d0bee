package service

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// upWithin bounds the check whether a node of this region is up.
	upWithin = 400 * time.Millisecond
)

// clusterService serves the topology. Calls that start a workflow go to the Runner.
type clusterService struct {
	watershedv1.UnsafeClusterServiceServer
	*workflow.Runner
	*Server
}

// Topology implements the service. If another node of this region asks, it returns only what this node knows itself.
func (s clusterService) Topology(ctx context.Context, _ *watershedv1.TopologyRequest) (*watershedv1.TopologyResponse, error) {
	out := &watershedv1.TopologyResponse{
		Deployment: s.o.Deployment, Region: s.o.Region, Node: s.o.Node, Shards: uint32(s.o.Shards), Version: s.o.Version,
		Format: shard.Format,
	}
	if incoming, _ := metadata.FromIncomingContext(ctx); len(incoming.Get(forwarded)) > 0 {
		own := s.ownShards()
		own.Nodes = []*watershedv1.Node{{Id: s.o.Node, Up: true, Format: shard.Format, Damaged: s.damaged()}}
		out.Regions = []*watershedv1.Region{own}
		return out, nil
	}
	out.Regions = s.AllRegions(ctx)
	return out, nil
}

// AllRegions returns each region's view of itself.
func (s *Server) AllRegions(ctx context.Context) (out []*watershedv1.Region) {
	for _, a := range workflow.Each(s.Workflows.Present(), workflow.All, func(r config.Region) (region *watershedv1.Region, err error) {
		if r.Name == s.o.Region {
			region = s.OwnRegion(ctx)
		} else {
			region = s.otherRegion(ctx, r)
		}
		region.Stage = s.stageOf(r)
		return region, nil
	}) {
		out = append(out, a.Value)
	}
	return out
}

// ownShards returns this node's view of its region's shards.
func (s *Server) ownShards() *watershedv1.Region {
	self, _ := s.o.Member(s.o.Region)
	out := &watershedv1.Region{
		Name: self.Name, Member: uint32(self.Member), Reachable: true, Witness: self.Witness, Begins: workflow.FoundedFormat(s.o.Router.State(0)),
	}
	s.o.Rules().Report(out)
	if s.o.Kafka.TLS == nil && s.o.Kafka.SASL == nil {
		out.Brokers = s.o.Kafka.Brokers
	}
	for i := range s.o.Router.Shards() {
		id := keyspace.ShardID(i)
		here := s.o.Router.Replica(id)
		if here == nil {
			out.Shards = append(out.Shards, &watershedv1.Shard{Shard: uint32(i)})
			continue
		}
		out.Shards = append(out.Shards, s.describeShard(here))
	}
	return out
}

// describeShard returns what a replica knows of its shard.
func (s *Server) describeShard(here *replica.Replica) *watershedv1.Shard {
	st := here.Status()
	owner, epoch := here.State().Owner()
	out := &watershedv1.Shard{
		Shard: uint32(here.Shard()), Leader: st.Leader.ID, Term: st.Term, AppliedIndex: st.Applied, Owner: string(owner), Epoch: uint64(epoch),
		Lag: s.o.Lag(here.Shard()), Format: here.State().Format,
	}
	if members, err := here.Membership(); err == nil {
		for _, seat := range members.Seats {
			if seat.Voter {
				out.Voters = append(out.Voters, seat.ID)
			} else {
				out.Members = append(out.Members, seat.ID)
			}
		}
	}
	return out
}

// OwnRegion returns this region's view of itself: for each shard what its leader says, if it answers.
func (s *Server) OwnRegion(ctx context.Context) *watershedv1.Region {
	out := s.ownShards()
	out.Nodes, out.Placement = s.nodes()
	views := make([]*watershedv1.TopologyResponse, len(out.Nodes))
	var asking sync.WaitGroup
	for i, n := range out.Nodes {
		if n.GetId() == s.o.Node {
			n.Up, n.Format, n.Damaged = true, shard.Format, s.damaged()
		} else {
			asking.Go(func() { views[i] = s.askNode(ctx, n) })
		}
	}
	asking.Wait()
	for i, v := range views {
		if v == nil {
			continue
		}
		out.Nodes[i].Up, out.Nodes[i].Format = true, v.GetFormat()
		for _, n := range v.GetRegions()[0].GetNodes() {
			out.Nodes[i].Damaged = append(out.Nodes[i].Damaged, n.GetDamaged()...)
		}
		for j, sh := range v.GetRegions()[0].GetShards() {
			if j < len(out.Shards) && sh.GetLeader() == out.Nodes[i].GetId() && sh.GetTerm() >= out.Shards[j].GetTerm() {
				out.Shards[j] = sh
			}
		}
	}
	if table, _, _ := s.o.Reassigner.Table(); table != nil && out.Placement != nil {
		out.Placement.Moving = uint32(lists.Count(out.Shards, func(sh *watershedv1.Shard) bool { return !table.Placed(int(sh.GetShard()), sh.GetVoters()) }))
	}
	return out
}

// askNode returns another node's view of this region, as the only region of the answer, or nil if the node does not answer.
func (s *Server) askNode(ctx context.Context, n *watershedv1.Node) *watershedv1.TopologyResponse {
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, forwarded, s.o.Node), upWithin)
	defer cancel()
	conn, err := s.o.Conns.To(n.GetId(), n.GetGrpc())
	if err != nil {
		return nil
	}
	answer, err := watershedv1.NewClusterServiceClient(conn).Topology(ctx, &watershedv1.TopologyRequest{})
	if err != nil || len(answer.GetRegions()) != 1 {
		return nil
	}
	return answer
}

// otherRegion returns another region's view of itself.
func (s *Server) otherRegion(ctx context.Context, r config.Region) *watershedv1.Region {
	out := &watershedv1.Region{Name: r.Name, Member: uint32(r.Member), Witness: r.Witness}
	answer, err := s.Workflows.Summary(ctx, r.Name)
	if err != nil {
		out.Note = "cannot be reached: " + status.Convert(err).Message()
		return out
	}
	if err := proto.Unmarshal(answer.GetRegion(), out); err != nil || out.GetName() != r.Name {
		return &watershedv1.Region{Name: r.Name, Member: uint32(r.Member), Note: "sent a malformed summary"}
	}
	return out
}

// stageOf returns the region's stage in joining or leaving the deployment.
func (s *Server) stageOf(r config.Region) string {
	stage, known := s.o.Router.State(0).Catalog().Region(crdt.RegionID(r.Name))
	switch {
	case r.Name == s.o.Region && s.o.Router.State(0).Removed():
		return catalog.Removed.String()
	case known:
		return stage.String()
	case r.Added && !r.Witness:
		return "added"
	}
	return catalog.Member.String()
}

// Sources implements the service.
func (s clusterService) Sources(ctx context.Context, in *watershedv1.SourcesRequest) (*watershedv1.SourcesResponse, error) {
	if in.GetRegion() == s.o.Region {
		return s.ownSources(ctx, in)
	}
	regions := slices.DeleteFunc(s.Workflows.Holders(), func(r config.Region) bool { return in.GetRegion() != "" && in.GetRegion() != r.Name })
	answers := workflow.Each(regions, workflow.All, func(r config.Region) (*watershedv1.SourcesResponse, error) {
		ask := &watershedv1.SourcesRequest{Region: r.Name, After: in.After, EndsOf: in.GetEndsOf()}
		return workflow.AtRegion(ctx, s.Workflows, r.Name, ask, watershedv1.ClusterServiceClient.Sources, s.ownSources)
	})
	out := &watershedv1.SourcesResponse{}
	for i, a := range answers {
		if of := a.Value.GetRegions(); a.Err == nil && len(of) > 0 {
			out.Regions = append(out.Regions, of[0])
			continue
		}
		away := &watershedv1.RegionSources{Region: regions[i].Name, Note: "it cannot be reached"}
		if a.Err != nil && !router.Temporary(a.Err) {
			away.Note = status.Convert(a.Err).Message()
		}
		out.Regions = append(out.Regions, away)
	}
	return out, nil
}

// ownSources returns what this region's coordinator knows about its sources.
func (s clusterService) ownSources(ctx context.Context, in *watershedv1.SourcesRequest) (*watershedv1.SourcesResponse, error) {
	if len(in.GetEndsOf()) > 0 {
		return s.reads.OwnEnds(ctx, in)
	}
	jobs, err := jobService{Server: s.Server}.List(ctx, &watershedv1.ListJobsRequest{WithPipes: true, Generations: true, After: in.After})
	if err != nil {
		return nil, err
	}
	for _, j := range jobs.GetJobs() {
		j.File = nil
	}
	return &watershedv1.SourcesResponse{Regions: []*watershedv1.RegionSources{{Region: s.o.Region, Jobs: jobs.GetJobs(), More: jobs.GetMore()}}}, nil
}
