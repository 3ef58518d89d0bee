package service

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/emit"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// A message of Sink goes out when it has sinkBytes, and at least every sinkEvery.
const (
	sinkBytes = 128 << 10
	sinkEvery = 250 * time.Millisecond
)

// Sink implements the service.
func (s peerService) Sink(in *peerv1.SinkRequest, stream grpc.ServerStreamingServer[peerv1.SinkResponse]) error {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return err
	}
	id, err := generationID(in.GetGeneration())
	if err != nil {
		return err
	}
	r, err := s.replica(in.GetHello().GetDeployment(), in.GetHello().GetShard())
	if err != nil {
		return err
	}
	rows := s.o.Emission(r.Shard())
	if rows == nil {
		return status.Error(codes.Unavailable, "can't read the sink's state: the shard's replica is not running on this node. Try again, or check the replica with `watershed topology`")
	}
	out := &sinkStream{stream: stream}
	stop := clock.Beside(stream.Context(), func(ctx context.Context) {
		for clock.Sleep(ctx, sinkEvery) && out.add(nil) == nil {
		}
	})
	q := shard.SinkRead{Generation: id, Outlet: in.GetOutlet(), Place: in.GetPlace(), Epoch: in.GetEpoch(), After: in.GetAfter()}
	if t := in.GetTail(); t != nil {
		q.Tail = &shard.SinkTail{Reader: crdt.RegionID(in.GetHello().GetRegion()), Topic: t.GetTopic(), From: t.GetOffsets(),
			Tombstones: t.GetTombstones(), Restated: t.GetRestated(), Frozen: t.GetFrozen(), Records: t.GetRecords()}
	}
	err = rows.Held(stream.Context(), q, out.add)
	stop()
	switch {
	case errors.Is(err, emit.ErrUnreadable):
		return status.Error(codes.FailedPrecondition, err.Error())
	case err != nil:
		return status.Error(codes.Aborted, err.Error())
	}
	return out.add(nil)
}

// sinkStream gathers entries into messages. It is safe for concurrent use.
type sinkStream struct {
	mu      sync.Mutex
	stream  grpc.ServerStreamingServer[peerv1.SinkResponse]
	entries []byte
	err     error
}

// add adds an entry. With nil it sends what it has.
func (s *sinkStream) add(e *repair.Entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e != nil {
		s.entries = e.Append(s.entries)
	}
	if s.err == nil && (e == nil || len(s.entries) >= sinkBytes) {
		s.err = s.stream.Send(&peerv1.SinkResponse{Entries: s.entries})
		s.entries = nil
	}
	return s.err
}
