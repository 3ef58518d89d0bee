package service

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/flush"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/raft/router"
)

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
			return status.Error(codes.Unavailable, "the node is shutting down")
		}
	}
}

func (s shardService) unflushed(ctx context.Context, in *regionv1.UnflushedRequest) (*regionv1.UnflushedResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	if n := len(in.GetReads()); n > router.MaxAsked {
		return nil, status.Errorf(codes.InvalidArgument, "internal error: another node sent a batch of %d read requests, and the limit is %d", n, router.MaxAsked)
	}
	ctx, cancel := context.WithTimeout(ctx, router.AskWithin)
	defer cancel()
	out := new(regionv1.UnflushedResponse)
	var size answer.Page
	for i, one := range in.GetReads() {
		d, err := s.fromRead(one)
		if err != nil {
			return nil, err
		}
		for source, offset := range s.o.Router.DemandHere(ctx, d) {
			if size.Full() { // the records are flushed all the same, but the read does not wait for them
				break
			}
			answer := &regionv1.UnflushedResponse_Flush{Read: uint32(i), Source: crdt.AppendSource(nil, source), Offset: offset}
			out.Flushes = append(out.Flushes, answer)
			size.Add(answer)
		}
	}
	return out, nil
}

func (s shardService) fromRead(one *regionv1.UnflushedRequest_Read) (d flush.Demand, err error) {
	d = flush.Demand{Shard: int(one.GetShard()), Watch: one.GetWatch(), Follow: one.GetFollow(), Remote: one.GetRemote(),
		Keys: one.GetKeys(), Below: flush.Offsets{}, BulkUpTo: one.GetBulkUpTo()}
	d.Generation, err = generationID(one.GetGeneration())
	if err != nil {
		return d, err
	}
	if n := len(one.GetSources()); len(d.Keys) > read.MaxKeys || n > read.MaxSeen || n != len(one.GetOffsets()) || int64(one.GetShard()) >= int64(s.o.Router.Shards()) {
		return d, status.Errorf(codes.InvalidArgument, "invalid read request from another node (an internal error): one of these values is out of range: %d keys (limit %d), %d partitions (limit %d), %d offsets (expected one per partition), shard number %d (expected below %d)",
			len(d.Keys), read.MaxKeys, n, read.MaxSeen, len(one.GetOffsets()), one.GetShard(), s.o.Router.Shards())
	}
	if d.Lasts() && one.GetAllShards() {
		d.Shard = flush.AllShards
	}
	for i, raw := range one.GetSources() {
		source, err := crdt.DecodeSource(raw)
		if err != nil {
			return d, status.Errorf(codes.InvalidArgument, "invalid read request: the partition id at index %d is malformed", i)
		}
		d.Below[source] = one.GetOffsets()[i]
	}
	return d, nil
}
