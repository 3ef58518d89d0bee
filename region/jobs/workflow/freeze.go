package workflow

import (
	"context"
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
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// This file is a region's part in sealing a log.

// holdAtOnce is how many shards are asked at a time, as each may wait for a leader. They make one page of the answer.
const holdAtOnce = 16

// encodeStand returns a stand as it travels between regions.
func encodeStand(s catalog.ShardPoint) *peerv1.SealedAt {
	return &peerv1.SealedAt{Generation: s.Generation[:], Source: crdt.AppendSource(nil, s.Source), Point: crdt.AppendPoint(nil, s.Point), Shard: uint32(s.Shard)}
}

// decodeStands reads what a region says of where its shards stand.
func decodeStands(list []*peerv1.SealedAt) (out []catalog.ShardPoint, err error) {
	for _, m := range list {
		source, err := crdt.DecodeSource(m.GetSource())
		if err != nil || len(m.GetGeneration()) != len(crdt.GenerationID{}) {
			return nil, status.Error(codes.Internal, "internal error: a region reported an offset with a malformed partition or job generation id")
		}
		p, err := crdt.DecodePoint(m.GetPoint())
		if err != nil {
			return nil, err
		}
		out = append(out, catalog.ShardPoint{Shard: keyspace.ShardID(m.GetShard()), Generation: crdt.GenerationID(m.GetGeneration()),
			SourcePoint: crdt.SourcePoint{Source: source, Point: p}})
	}
	return out, nil
}

// holdAt asks one region, which may be the local one, for all pages of its answer.
func (w *Runner) holdAt(ctx context.Context, region string, log crdt.Source, in *peerv1.HoldLogRequest) (out *peerv1.HoldLogResponse, err error) {
	in.Hello, in.Log = w.hello(), crdt.AppendSource(nil, log)
	var ends []*peerv1.SealedAt
	for in.FromShard = new(uint32); ; in.FromShard = &out.NextShard {
		err = w.Calls.AtRegion(ctx, region, func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
			if there == nil {
				out, err = w.HoldLog(ctx, log, in)
			} else {
				out, err = peerv1.NewPeerServiceClient(there).HoldLog(ctx, in)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if ends = append(ends, out.GetEnds()...); out.GetNextShard() <= in.GetFromShard() {
			out.Ends = ends
			return out, nil
		}
	}
}

// HoldLog is this region's part in sealing a log. It reports the log's state, reads the rest of its copy, or stops taking
// the log and reports its points.
func (w *Runner) HoldLog(ctx context.Context, log crdt.Source, in *peerv1.HoldLogRequest) (*peerv1.HoldLogResponse, error) {
	out := &peerv1.HoldLogResponse{}
	if id := in.GetHear(); id != nil {
		return w.reportCase(ctx, id, in.FromShard)
	}
	if in.GetFinish() {
		return out, w.finishHere(ctx, log)
	}
	if in.GetLook() {
		now, err := w.Coordinator.Log(ctx, log)
		if err != nil {
			return nil, status.Error(codes.Unavailable, err.Error())
		}
		if now.Stopped != "" && len(now.Readers) > 0 && w.catalog().Seal(log) == nil {
			return nil, status.Errorf(codes.FailedPrecondition, "can't seal partition %s (mark it as ended): one job has stopped reading the partition, but %s still reads it. A seal now would skip records or count them twice. Try again when all jobs have "+
				"stopped reading it, or delete the stopped job and apply it again",
				log, strings.Join(now.Readers, ", "))
		}
		if now.Stopped == "" && w.promised(log) { // also to jobs that were applied since
			now.Stopped = "a seal of it was begun"
		}
		out.Stopped, out.TopicId, out.Start, out.Replaced = now.Stopped, now.TopicID, now.Start, now.Replaced
		return out, nil
	}
	return w.stopShards(ctx, in.FromShard, &seals.Freeze{Log: log}, func(id keyspace.ShardID) ([]catalog.ShardPoint, error) { return w.positionsIn(ctx, id, log) })
}

// stopShards gives every shard a command that stops it from applying more of a log, and reports each shard's resulting
// point. If from is set, it does so for one page of shards, since the answer grows with jobs times shards.
func (w *Runner) stopShards(ctx context.Context, from *uint32, stop shard.Command, stands func(keyspace.ShardID) ([]catalog.ShardPoint, error),
) (*peerv1.HoldLogResponse, error) {
	out, shards := &peerv1.HoldLogResponse{}, keyspace.Shards(w.Shards)
	if from != nil {
		shards = shards[min(*from, uint32(len(shards))):]
		if len(shards) > holdAtOnce {
			shards, out.NextShard = shards[:holdAtOnce], uint32(shards[holdAtOnce])
		}
	}
	for _, a := range Each(shards, holdAtOnce, func(id keyspace.ShardID) ([]catalog.ShardPoint, error) {
		result, err := w.Router.Propose(ctx, id, stop)
		if err != nil {
			return nil, err
		}
		if !result.Code.Accepted() {
			return nil, fmt.Errorf("shard %d: %v %s", id, result.Code, result.Reason)
		}
		return stands(id)
	}) {
		if a.Err != nil {
			return nil, a.Err
		}
		for _, s := range a.Value {
			out.Ends = append(out.Ends, encodeStand(s))
		}
	}
	return out, nil
}

// positionsIn returns where a shard stands in a log, in every generation that reads it.
func (w *Runner) positionsIn(ctx context.Context, id keyspace.ShardID, log crdt.Source) (stands []catalog.ShardPoint, err error) {
	for _, g := range w.Router.State(0).Generations() {
		if !g.Shards.Tracks(id) {
			continue
		}
		at, err := w.Router.Points(ctx, id, g.ID)
		if err != nil {
			return nil, err
		}
		for source, p := range at.Points {
			if catalog.LogOf(source) == log {
				stands = append(stands, catalog.ShardPoint{Shard: id, Generation: g.ID, SourcePoint: crdt.SourcePoint{Source: source, Point: p}})
			}
		}
	}
	return stands, nil
}

// finishEvery is how often a region is asked whether it has taken all of a copy.
const finishEvery = 200 * time.Millisecond

// leaveCopies tells the operator what to do where copies were not taken.
const leaveCopies = "; try again, or seal it with --leave-copies"

// finishCopies makes regions take what their copies of a log hold, before the log is sealed: those records exist. A region that stops answering
// is skipped; it has no part in the seal either.
func (w *Runner) finishCopies(ctx context.Context, regions []config.Region, log crdt.Source) error {
	ctx, cancel := shareOfTimeout(ctx, 2)
	defer cancel()
	var failed []string
	for _, a := range Each(regions, All, func(r config.Region) (*peerv1.HoldLogResponse, error) {
		return w.holdAt(ctx, r.Name, log, &peerv1.HoldLogRequest{Finish: true})
	}) {
		if a.Err != nil && !router.Temporary(a.Err) {
			failed = append(failed, status.Convert(a.Err).Message())
		}
	}
	if failed != nil {
		slices.Sort(failed)
		return status.Error(codes.FailedPrecondition, strings.Join(failed, "; ")+leaveCopies)
	}
	return nil
}

// finishHere makes this region take all that its copy of another region's log holds, and waits until it has. ABORTED says that some of it was
// not taken in time.
func (w *Runner) finishHere(ctx context.Context, log crdt.Source) error {
	if string(log.Region) == w.Region || w.Router.State(0).Seals().Frozen(log) {
		return nil
	}
	end, ok, err := w.Coordinator.CopyEnd(ctx, log)
	if err != nil || !ok {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok { // leave the caller time to hear of it
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-time.Until(deadline)/5))
		defer cancel()
	}
	for {
		least, err := w.leastOffsetIn(ctx, log)
		if err == nil && least >= end {
			return nil
		}
		if err == nil {
			err = w.askToFinish(ctx, log)
		}
		if !clock.Sleep(ctx, finishEvery) {
			why := ""
			if err != nil {
				why = ": " + err.Error()
			} else if g, ok := w.pausedReader(log); ok {
				why = ": " + g.Name + " is paused"
			}
			return status.Errorf(codes.Aborted, "can't seal the partition (mark it as ended) yet: %d records from offset %d on must first be read from the partition's copy in region %s, and the jobs did not read them in time%s", end-least,
				least, w.Region, why)
		}
	}
}

// leastOffsetIn returns the least offset at which a shard of this region stands in a log; crdt.MaxTime where no job reads the log. Pipes
// don't count: they read no copies. Nor do generations that are stopped for good.
func (w *Runner) leastOffsetIn(ctx context.Context, log crdt.Source) (least int64, err error) {
	least = crdt.MaxTime
	for i := range w.Shards {
		stands, err := w.positionsIn(ctx, keyspace.ShardID(i), log)
		if err != nil {
			return 0, err
		}
		for _, s := range stands {
			if g := w.Router.State(0).Generation(s.Generation); g == nil || g.Plan.Needs().Shards && !w.catalog().Generation(g.ID).StoppedForGood() {
				least = min(least, s.Point.Offset)
			}
		}
	}
	return least, nil
}

// pausedReader returns a paused generation that has yet to read a log.
func (w *Runner) pausedReader(log crdt.Source) (*shard.Generation, bool) {
	return lists.Find(w.Router.State(0).Generations(), func(g *shard.Generation) bool {
		part := w.catalog().Generation(g.ID)
		return part.Rate == 0 && !part.StoppedForGood() && slices.ContainsFunc(g.Plan.Sources(), func(in plan.Input) bool { return in.Topic == log.Topic })
	})
}

// askToFinish asks the region's coordinator, by a note, to take the rest of a log from its copy.
func (w *Runner) askToFinish(ctx context.Context, log crdt.Source) error {
	state := w.Router.State(0)
	logs := coordinator.Unfinished(state)
	if slices.Contains(logs, log) {
		return nil
	}
	var value []byte
	for _, l := range append(logs, log) {
		value = crdt.AppendSource(value, l)
	}
	_, err := w.Router.Propose(ctx, 0, &shard.Note{Name: coordinator.FinishNote, Revision: state.Note(coordinator.FinishNote).Revision, Value: value})
	return err // refused where another was faster: the next look tells
}
