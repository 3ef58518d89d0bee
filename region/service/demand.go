package service

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/flush"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/replica"
	"github.com/watershed-db/watershed/region/router"
)

// flushedWithin is how long a read waits for the records that workers flush for it. Then it answers without them.
const flushedWithin = 40 * time.Millisecond

// prepareLinearizable prepares the leader's replica for a linearizable read: check confirms that it has all that was acknowledged. Meanwhile the
// workers flush their records of the read's keys, and current waits a moment for those. Nothing but freshness depends on that. A read
// that names the records it needs, or reads closed windows or a later stage, does not ask.
func (s *Server) prepareLinearizable(ctx context.Context, r *replica.Replica, q *query, check func() error) error {
	if len(q.sel.seen) > 0 || q.sel.closed || q.serving().Number() > 0 {
		return check()
	}
	asked := lists.Map(q.segments, func(x *segment) *router.Demanded {
		d := flush.Demand{Generation: x.generation, Shard: int(r.Shard()), Keys: x.keys}
		if x.job.Stage().Keys().Named { // workers know the keys of slots, which end with a record's name
			d.Keys = nil
		}
		return s.o.Router.Demand(ctx, d)
	})
	if err := check(); err != nil {
		return err
	}
	for i, x := range q.segments {
		if w := asked[i].Wait(ctx); len(w) > 0 {
			came := await(ctx, r, flushedWithin, x.reaches(w)) == nil
			s.metrics.waited.WithLabelValues(strconv.FormatBool(came)).Inc()
		}
	}
	return nil
}

// demandWatch tells the workers that somebody sees a segment in a shard without asking them. A later stage is fed by all shards.
func (s *Server) demandWatch(ctx context.Context, id keyspace.ShardID, x *segment) {
	d := flush.Demand{Generation: x.generation, Shard: int(id), Watch: true}
	if x.stage > 0 {
		d.Shard = flush.AllShards
	}
	s.o.Router.Demand(ctx, d)
}

// demandRecords tells the workers of the wanted records that a shard lacks, until ctx ends. It repeats that, since a demand may be lost.
func (s *Server) demandRecords(ctx context.Context, r *replica.Replica, x *segment, wanted flush.Offsets) {
	for backoff := (clock.Backoff{First: router.AskWithin, Last: 200 * time.Millisecond}); ; {
		lacking, st := flush.Offsets{}, r.State()
		for source, offset := range wanted {
			if !x.reaches(flush.Offsets{source: offset})(st) {
				lacking[source] = offset
			}
		}
		if len(lacking) > 0 {
			s.o.Router.Demand(ctx, flush.Demand{Generation: x.generation, Shard: int(r.Shard()), Below: lacking})
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// Want implements the service.
func (s shardService) Want(ctx context.Context, in *regionv1.WantRequest) (*regionv1.WantResponse, error) {
	_, err := s.unflushed(ctx, &regionv1.UnflushedRequest{Deployment: in.GetDeployment(), Reads: []*regionv1.UnflushedRequest_Read{
		{Shard: in.GetShard(), Generation: in.GetGeneration(), Sources: in.GetSources(), Offsets: in.GetOffsets()},
	}})
	return &regionv1.WantResponse{}, err
}

// Unflushed implements the service.
func (s shardService) Unflushed(stream regionv1.ShardService_UnflushedServer) error {
	requests, ended := make(chan *regionv1.UnflushedRequest), make(chan error, 1)
	go func() {
		for {
			in, err := stream.Recv()
			if err != nil {
				ended <- err
				return
			}
			select {
			case requests <- in:
			case <-stream.Context().Done():
			}
		}
	}()
	for {
		select {
		case in := <-requests:
			out, err := s.unflushed(stream.Context(), in)
			if err == nil {
				err = stream.Send(out)
			}
			if err != nil {
				return err
			}
		case err := <-ended:
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		case <-s.stopped:
			return status.Error(codes.Unavailable, "the node stops")
		}
	}
}

func (s shardService) unflushed(ctx context.Context, in *regionv1.UnflushedRequest) (*regionv1.UnflushedResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	if n := len(in.GetReads()); n > router.MaxAsked {
		return nil, status.Errorf(codes.InvalidArgument, "a request names %d reads, the limit is %d", n, router.MaxAsked)
	}
	if in.GetFollowed() && !slices.ContainsFunc(in.GetReads(), (*regionv1.UnflushedRequest_Read).GetWatch) { // an older build names no job
		s.o.Router.DemandHere(ctx, flush.Demand{Shard: flush.AllShards, Watch: true})
	}
	ctx, cancel := context.WithTimeout(ctx, router.AskWithin)
	defer cancel()
	out := new(regionv1.UnflushedResponse)
	var size page
	for i, read := range in.GetReads() {
		d, err := s.fromRead(read)
		if err != nil {
			return nil, err
		}
		for source, offset := range s.o.Router.DemandHere(ctx, d) {
			if size.full() { // the records are flushed all the same, but the read does not wait for them
				break
			}
			answer := &regionv1.UnflushedResponse_Flush{Read: uint32(i), Source: crdt.AppendSource(nil, source), Offset: offset}
			out.Flushes = append(out.Flushes, answer)
			size.add(answer)
		}
	}
	return out, nil
}

func (s shardService) fromRead(read *regionv1.UnflushedRequest_Read) (d flush.Demand, err error) {
	d = flush.Demand{Shard: int(read.GetShard()), Watch: read.GetWatch(), Keys: read.GetKeys(), Below: flush.Offsets{}}
	d.Generation, err = generationID(read.GetGeneration())
	if err != nil {
		return d, err
	}
	if n := len(read.GetSources()); len(d.Keys) > maxKeys || n > maxSeen || n != len(read.GetOffsets()) || int64(read.GetShard()) >= int64(s.o.Router.Shards()) {
		return d, status.Errorf(codes.InvalidArgument, "%d keys, and %d sources with %d offsets, are read at shard %d", len(d.Keys), n, len(read.GetOffsets()), read.GetShard())
	}
	if d.Watch && read.GetAllShards() {
		d.Shard = flush.AllShards
	}
	for i, raw := range read.GetSources() {
		source, err := crdt.DecodeSource(raw)
		if err != nil {
			return d, status.Errorf(codes.InvalidArgument, "wanted source %d is malformed", i)
		}
		d.Below[source] = read.GetOffsets()[i]
	}
	return d, nil
}
