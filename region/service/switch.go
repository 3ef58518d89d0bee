package service

import (
	"bytes"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/internal/switching"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/workflow"
)

// Switch implements the service.
func (s lifecycleService) Switch(ctx context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	done, err := s.Workflows.Switch(ctx, in)
	if err != nil {
		return nil, err
	}
	return &watershedv1.SwitchResponse{
		Lineage: toLineage(done.Lineage), AfterMs: done.After, Changed: done.Changed, Correction: done.Correction, Warnings: done.Warnings,
		Missing: s.Workflows.AwaitLineage(ctx, done.Lineage),
	}, nil
}

// Survey implements the service.
func (s peerService) Survey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	return s.OwnSurvey(ctx, in)
}

// OwnSurvey returns how far a job's generations are in this region, once every shard has been told of a Lineage.
func (s *Server) OwnSurvey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	backoff := clock.Backoff{First: 5 * time.Millisecond, Last: 100 * time.Millisecond}
	for {
		out, err := s.survey(ctx, in)
		if err == nil || !backoff.Sleep(ctx) {
			return out, err
		}
	}
}

func (s *Server) survey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	reg := s.o.Router.State(0).Registry()
	l, ok := reg.Lineage(in.GetJob())
	if !ok || !bytes.Equal(l.At[:], in.GetLineage()) {
		return nil, status.Error(codes.Unavailable, "it has not heard of the job's last change")
	}
	out, shards := &peerv1.SurveyResponse{}, keyspace.Shards(s.o.Router.Shards())
	for _, g := range l.Generations {
		all := switching.Nowhere()
		all.WholeFrom = wholeFrom(reg, g.ID)
		stands, _ := s.atLeaders(ctx, g.ID, shards, !in.GetOffsets())
		for _, id := range shards {
			// One state gives both the lineage and the extent. So even a deposed leader tells the truth: under a hold no watermark moves.
			stand := stands[id]
			if stand.GetExtent() == nil || !bytes.Equal(stand.GetLineage(), l.At[:]) && !mutant.On("reports-before-it-holds") {
				return nil, status.Errorf(codes.Unavailable, "shard %d has no leader, or has not heard of the job's last change", id)
			}
			one, err := workflow.DecodeExtent(stand.GetExtent())
			if err != nil {
				return nil, err
			}
			for _, p := range stand.GetState().GetPoints() {
				one.AddLog(registry.LogOf(fromSource(p)), switching.Offsets{Least: p.GetOffset(), Greatest: p.GetOffset()})
			}
			all = all.Merge(one)
		}
		out.Extents = append(out.Extents, workflow.EncodeExtent(all))
	}
	return out, nil
}

func wholeFrom(*registry.Registry, crdt.GenerationID) int64 { return crdt.MinTime }

// extentOf returns how far a generation is in one copy of a shard, which told describes.
func extentOf(st *shard.State, g *shard.Generation, told *watershedv1.ShardState) switching.Extent {
	x := switching.Nowhere()
	x.Closed, x.Watermark, x.Horizon, x.Shown = g.Partial, g.Watermark, g.Horizon, g.Shown()
	x.Final = g.Settled(g.Watermark, g.Points())
	switch fold := told.GetFold(); {
	case g.Job.Fold != nil:
		x.Folded, x.Sent = crdt.MinTime, crdt.MinTime
		if fold != nil {
			x.Folded = fold.GetEndMs()
		}
		if fold.GetUnsent() == 0 {
			x.Sent = x.Folded
		}
	case st.Emits(g):
		x.Sent = g.Sent()
	case g.Sends():
		return x
	}
	x.Senders = []uint32{told.GetShard()}
	return x
}

// OwnProgress returns how far a generation is behind the serving one in this region.
func (s *Server) OwnProgress(ctx context.Context, name string) (*watershedv1.Progress, error) {
	out, err := jobService{Server: s}.Show(ctx, workflow.AskProgress(name))
	return out.GetJob().GetProgress(), err
}
