package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// Silent lists the other regions that were not heard for some time.
func (s *Shard) Silent(d time.Duration) (list []crdt.RegionID) {
	for _, p := range s.pullers {
		p.lockUpToDate()
		heard := p.in.heard
		p.mu.Unlock()
		if s.isMember(p.peer.Region) && time.Since(heard) > d {
			list = append(list, p.peer.Region)
		}
	}
	return list
}

// Held has a region read the shard's rows back from its target, and calls see with each message. If a node breaks off, the next one
// begins anew, so entries may come twice. It fails with emit.ErrUnreadable if the region can't read them.
func (s *Shard) Held(ctx context.Context, from crdt.RegionID, q shard.SinkRead, see func([]byte) error) error {
	in := &peerv1.SinkRequest{Hello: s.o.Hello(s.o.Replica.Config().Shard), Generation: q.Generation[:], Outlet: q.Outlet, Place: q.Place,
		Epoch: q.Epoch, After: q.After}
	if t := q.Tail; t != nil {
		in.Tail = &peerv1.SinkTail{Topic: t.Topic, Offsets: t.From, Tombstones: t.Tombstones, Restated: t.Restated,
			Frozen: t.Frozen, Records: t.Records}
	}
	failure := fmt.Errorf("can't read the sink in region %s: no node address is known for that region. Check `grpc` under `regions` in this node's configuration file", from)
	p, known := lists.Find(s.pullers, func(p *puller) bool { return p.peer.Region == from })
	if !known {
		return failure
	}
	for _, address := range p.addresses() {
		err := s.held(ctx, from, address, in, see)
		answer, isStatus := status.FromError(err)
		switch code := answer.Code(); {
		case err == nil || !isStatus:
			return err
		case code == codes.FailedPrecondition:
			return fmt.Errorf("%w: %s", emit.ErrUnreadable, answer.Message())
		case code == codes.Aborted: // the leader has tried
			return errors.New(answer.Message())
		}
		failure = errors.New(answer.Message())
	}
	return failure
}

func (s *Shard) held(ctx context.Context, from crdt.RegionID, address string, in *peerv1.SinkRequest, see func([]byte) error) error {
	conn, err := s.o.Links.to(from, address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := peerv1.NewPeerServiceClient(conn).Sink(WithForwarding(ctx, s.o.Replica.Config().Shard), in)
	for err == nil {
		var m *peerv1.SinkResponse
		if m, err = receiveWithin(conn, stream, cancel, s.o.Timing.Silence); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			err = see(m.GetEntries())
		}
	}
	return err
}
