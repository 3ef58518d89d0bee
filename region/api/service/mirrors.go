package service

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	mirrorv1 "github.com/watershed-db/watershed/proto/watershed/mirror/v1"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/flow/barrier"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard"
)

// mirrorService tells the region's mirrors what they need to translate the offsets of consumer groups.
type mirrorService struct {
	mirrorv1.UnimplementedMirrorServiceServer
	*Server
}

// topicWriter is a generation that writes a topic in every region.
type topicWriter struct {
	generation    crdt.GenerationID
	outlet, topic string
	flat, upsert  bool
}

// topicWriters lists those of flat topics, whose consumer groups can move.
func topicWriters(st *shard.State) []topicWriter {
	return lists.Filter(allTopicWriters(st), func(w topicWriter) bool { return w.flat })
}

func allTopicWriters(st *shard.State) (list []topicWriter) {
	for _, g := range st.Generations() {
		if g.Regional() || !g.Sends() {
			continue
		}
		for _, view := range st.Sinks(g) {
			outlet, box := view.Outbox.Outlet, &view.Outbox
			for _, sink := range g.Plan.Emit.SinksOf(outlet) {
				if t := sinks.TraitsOf(sink); t.Topic != "" && box.EveryRegion(g.Plan) && box.Serves() {
					list = append(list, topicWriter{g.ID, outlet, t.Topic, t.Flat != nil, t.Flat != nil && t.Flat.Upsert})
				}
			}
		}
	}
	return list
}

// otherTopics returns the topics of global jobs' sinks that have no topicWriter.
func otherTopics(st *shard.State) (list []string) {
	for _, g := range st.Generations() {
		if g.Regional() || !g.Sends() || !st.Serves(g) {
			continue
		}
		for _, sink := range g.Plan.Emit.Sinks {
			if topic := sinks.TraitsOf(sink).Topic; topic != "" && !slices.Contains(list, topic) {
				list = append(list, topic)
			}
		}
	}
	for _, w := range topicWriters(st) {
		list = slices.DeleteFunc(list, func(topic string) bool { return topic == w.topic })
	}
	return list
}

// Sinks implements the service.
func (s mirrorService) Sinks(context.Context, *mirrorv1.SinksRequest) (*mirrorv1.SinksResponse, error) {
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	if why := s.NotReady(); why != "" { // it may not know all jobs yet
		return nil, status.Errorf(codes.Unavailable, "node %s is not ready: %s", s.o.Node, why)
	}
	st := s.o.Router.State(0)
	out := &mirrorv1.SinksResponse{Others: otherTopics(st), Format: st.Format}
	for _, w := range topicWriters(st) {
		if !slices.ContainsFunc(out.Sinks, func(x *mirrorv1.Sink) bool { return x.GetTopic() == w.topic }) {
			out.Sinks = append(out.Sinks, &mirrorv1.Sink{Topic: w.topic, Upsert: w.upsert})
		}
	}
	return out, nil
}

// Announce implements the service.
func (s mirrorService) Announce(_ context.Context, in *mirrorv1.AnnounceRequest) (*mirrorv1.AnnounceResponse, error) {
	if _, ok := s.Workflows.Member(in.GetRegion()); !ok {
		return nil, status.Errorf(codes.NotFound, "there is no region %.100q", in.GetRegion())
	}
	s.translators.Store(crdt.RegionID(in.GetRegion()), translator{time.Now(), summary.Clip(in.GetProblem())})
	return new(mirrorv1.AnnounceResponse), nil
}

// Await implements the service.
func (s mirrorService) Await(ctx context.Context, in *mirrorv1.AwaitRequest) (out *mirrorv1.AwaitResponse, err error) {
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	if in.GetRegion() == s.o.Region {
		return nil, status.Errorf(codes.InvalidArgument, "node %s is in the origin %s: the mirror's endpoints must be nodes of its own region", s.o.Node, s.o.Region)
	}
	pass := &mirrorv1.PassRequest{Hello: workflow.HelloOf(s.o.Config, s.o.Region), Topic: in.GetTopic(), Verify: in.GetVerify(), Barriers: in.GetPending()}
	if len(pass.Barriers) == 0 {
		pass.Barriers, err = s.noteBarriers(ctx, in.GetTopic())
		if err != nil {
			return nil, err
		}
	}
	err = s.AtRegion(ctx, in.GetRegion(), func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
		out, err = mirrorv1.NewBarrierServiceClient(there).Pass(ctx, pass)
		return err
	})
	return out, err
}

// Restate implements the service.
func (s mirrorService) Restate(ctx context.Context, in *mirrorv1.RestateRequest) (*mirrorv1.RestateResponse, error) {
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	return new(mirrorv1.RestateResponse), s.restate(ctx, in.GetTopic(), in.GetRegion(), in.GetOriginOffsets(), in.GetLocalOffsets())
}

// noteBarriers returns a barrier for each generation that writes a topic.
func (s *Server) noteBarriers(ctx context.Context, topic string) (list []*mirrorv1.Barrier, err error) {
	st := s.o.Router.State(0)
	for _, w := range allTopicWriters(st) {
		if w.topic != topic {
			continue
		}
		request := func(id keyspace.ShardID) *mirrorv1.NoteRequest {
			return &mirrorv1.NoteRequest{Deployment: s.o.Deployment, Shard: uint32(id), Generation: w.generation[:], Outlet: w.outlet}
		}
		notes, err := atAllLeaders(ctx, s, st.Generation(w.generation).Shards, request, barrierService.Note, mirrorv1.BarrierServiceClient.Note)
		if err != nil {
			return nil, err
		}
		b := barrier.Join(w.generation, w.outlet, notes)
		if !barrier.Agrees(st, w.generation, b) {
			return nil, status.Errorf(codes.FailedPrecondition, "the job that writes topic %s is being changed", topic)
		}
		list = append(list, b)
	}
	if len(list) == 0 {
		return nil, status.Errorf(codes.NotFound, "no job writes rows to topic %.250q in every region", topic)
	}
	return list, nil
}
