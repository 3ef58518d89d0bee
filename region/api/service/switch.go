package service

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Switch implements the service.
func (s lifecycleService) Switch(ctx context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	if err := s.Workflows.Sync(ctx); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.checkBorrowed(ctx, in), s.checkReadersOf(ctx, in)); err != nil {
		return nil, err
	}
	done, err := s.Workflows.Switch(ctx, in)
	if err != nil {
		return nil, err
	}
	return &watershedv1.SwitchResponse{
		Lineage: toLineage(done.Lineage), AfterMs: done.After, Changed: done.Changed, Correction: done.Correction, Warnings: done.Warnings,
		Missing: s.Workflows.AwaitLineage(ctx, done.Lineage), ByOffset: done.ByOffset,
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
	if in.GetCheckpoint() && s.o.Checkpoints != nil {
		if _, err := (clusterService{Server: s}).Checkpoint(ctx, &watershedv1.CheckpointRequest{}); err != nil {
			return nil, err
		}
	}
	backoff := clock.Backoff{First: 5 * time.Millisecond, Last: 100 * time.Millisecond}
	for {
		out, err := s.survey(ctx, in)
		if err == nil || !backoff.Sleep(ctx) {
			return out, err
		}
	}
}

func (s *Server) survey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	reg := s.o.Router.State(0).Catalog()
	l, ok := reg.Lineage(in.GetJob())
	if !ok || !bytes.Equal(l.At[:], in.GetLineage()) {
		return nil, status.Error(codes.Unavailable, "the region has not yet received the latest change to the job: try again")
	}
	out := &peerv1.SurveyResponse{}
	for _, g := range l.Generations {
		all := switching.Nowhere()
		all.WholeFrom = wholeFrom(reg, l, g.ID)
		shards := s.o.Router.ShardsOf(g.ID).Trackers()
		stands, _ := s.atLeaders(ctx, g.ID, shards, true)
		for _, id := range shards {
			// One state gives both the lineage and the extent. So even a deposed leader tells the truth: under a hold no watermark moves.
			stand := stands[id]
			if stand.GetExtent() == nil || !bytes.Equal(stand.GetLineage(), l.At[:]) {
				return nil, status.Errorf(codes.Unavailable, "shard %d has no leader, or has not yet received the latest change to the job: try again", id)
			}
			all = all.Merge(workflow.DecodeExtent(stand.GetExtent()))
		}
		out.Extents = append(out.Extents, workflow.EncodeExtent(all))
	}
	return out, nil
}

// wholeFrom returns Extent.WholeFrom for this region. If no generation has a source here, as without the topic, none lacks a record.
func wholeFrom(reg *catalog.Catalog, l catalog.Lineage, id crdt.GenerationID) int64 {
	from, decided := reg.WholeFrom(id)
	if _, reads := reg.WholeFrom(l.Serving().ID); reads && !decided {
		return switching.NotBegun
	}
	return from
}

// extentOf returns how far a generation is in a replica's state, or nil if that can't be read.
func extentOf(r *replica.Replica, st *shard.State, g *shard.Generation) *peerv1.Extent {
	x := switching.Nowhere()
	if st.Rescale(g).Underway() {
		addRescale(&x, r.Config(), st, g, r.Blocked()[g.ID] != "")
	}
	if l := st.Lineage(g); l != nil && l.Copying() {
		x.Short = needsUpstream(st, *l, g, r.Config().Self)
	}
	if g.Keyless { // it has shown no row, but a cutover must cover the points that it has copied
		x.Conversions = switching.Conversions(st, r.Config(), g)
		return workflow.EncodeExtent(x)
	}
	addTimes(&x, st, g)
	last := g.Result()
	for outlet, box := range g.Outboxes() {
		if g.Plan.DeliveryOf(outlet).ByRow && last.Spec.Window.Kind != keyspace.Global { // it has final rows of windows that are open
			x.Closed = max(x.Closed, box.Planned())
		}
	}
	x.Final = last.Settled(last.Watermark, g.Points())
	x.Lacks = switching.Lacks(st, g)
	addOffsets(&x, r, st, g)
	for _, box := range g.Feeders() {
		if box.Fed == (shard.FeedCursor{}) && !st.Serves(g) { // cells were replaced, as by a copy, and the next stage has yet to get them
			x.Watermark = crdt.MinTime
		}
	}
	if st.EmitsAny(g) {
		x.Sent = st.Finished(g)
	}
	if st.EmitsAll(g) || !g.Sends() {
		x.Senders = []uint32{uint32(r.Shard())}
	}
	if g.Plan.Needs().Owner && addFold(&x, r, g, st.Lineage(g).Timeline) != nil {
		return nil
	}
	return workflow.EncodeExtent(x)
}

// addTimes fills in the times of a generation's last stage.
func addTimes(x *switching.Extent, st *shard.State, g *shard.Generation) {
	// A hold stops only the first stage. Later ones go on as far as that lets them.
	last := g.Result()
	x.Closed, x.Due, x.Watermark = g.WatermarkOf(last.Number(), g.Partial), g.WatermarkOf(last.Number(), g.Watermark), last.Watermark
	x.Horizon, x.Shown = max(last.Horizon, st.HorizonOf(g, last.Number())), g.Shown()
}

// addRescale fills in what a rescale needs. blocked says that one of the generation's sinks fails.
func addRescale(x *switching.Extent, c *shard.Config, st *shard.State, g *shard.Generation, blocked bool) {
	stop := g.NextStop()
	x.Read, x.Times, x.Unread = stop.Offsets, stop.Times, st.ShortOfStop(c, g)
	x.Computing = st.Rescale(g).Phase == catalog.Aligning && st.LeftToCompute(g) != ""
	for _, box := range g.Outboxes() {
		x.Batches += box.Last
	}
	what := cmp.Or(st.AwaitsRescale(c, g), st.AwaitsHandoff(g))
	if st.Rescale(g).Phase == catalog.Copying && blocked { // each attempt would stop the other sinks for nothing
		what = cmp.Or(what, "a sink that takes no rows")
	}
	if what != "" {
		x.WaitsFor = fmt.Sprintf("%s (shard %d in %s)", what, c.Shard, c.Self)
	}
	if !g.Keyless {
		x.LowestEpoch, x.HighestEpoch = uint64(st.Epoch()), uint64(st.Epoch())
	}
}

// addFold fills in what the owned log says of a fold.
func addFold(x *switching.Extent, r *replica.Replica, g *shard.Generation, t catalog.Timeline) error {
	snap, err := r.Snapshot()
	if err != nil {
		return err
	}
	defer snap.Close()
	x.Folded, x.Closed, err = snap.FoldTimes(g)
	if err != nil {
		return err
	}
	for _, upTo := range t.Stretches(g.ID) {
		if sent, err := snap.FoldSent(g, upTo); err != nil || !sent {
			x.Sent = crdt.MinTime
			return err
		}
	}
	return nil
}

// OwnProgress returns how far a generation is behind the serving one in this region.
func (s *Server) OwnProgress(ctx context.Context, name string) (*watershedv1.Progress, error) {
	out, err := jobService{Server: s}.Show(ctx, workflow.AskProgress(name))
	return out.GetJob().GetProgress(), err
}
