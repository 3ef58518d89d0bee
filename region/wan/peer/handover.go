package peer

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Shown returns the highest window end up to which any region has reported that it may have sent a generation's rows, or
// crdt.MinTime.
func (s *Shard) Shown(g *shard.Generation) int64 {
	most := crdt.MinTime
	for _, p := range s.pullers {
		p.mu.Lock()
		if told := p.in.reported.told[g.ID]; told != nil {
			most = max(most, told.Shown)
		}
		p.mu.Unlock()
	}
	return most
}

// Yielded reports whether every other region has said that it sends no more of a generation's rows under epochs below one, and returns
// the highest points that any of them has reported.
func (s *Shard) Yielded(id crdt.GenerationID, epoch uint64) (at crdt.Frontier, ok bool) {
	at = crdt.Frontier{}
	for _, p := range s.Peers() {
		told := p.Told[id]
		if told == nil || told.Yielded < epoch {
			return nil, false
		}
		for source, point := range told.Points.All() {
			if point.Offset > at[source].Offset {
				at[source] = point
			}
		}
	}
	return at, true
}

// Handover asks a region, node by node, for what it has sent before the owner of an epoch took over; see
// shard.Snapshot.Handover. It fails with shard.ErrNoHandover where the region will never know, and with shard.ErrHandoverLater
// for any transient failure.
func (s *Shard) Handover(ctx context.Context, from crdt.RegionID, id crdt.GenerationID, outlet string, epoch uint64,
	at crdt.Frontier) (*shard.Handover, error) {
	err := fmt.Errorf("%w: no node address is known for region %s: check the region addresses in the configuration file", shard.ErrHandoverLater, from)
	for _, p := range s.pullers {
		if p.peer.Region != from {
			continue
		}
		for _, address := range p.addresses() {
			a, e := s.handoverFrom(ctx, from, address, &peerv1.AccountRequest{
				Hello: s.o.Hello(s.o.Replica.Config().Shard), Generation: id[:], Epoch: epoch, At: crdt.AppendFrontier(nil, at),
				Outlet: outlet,
			})
			switch status.Code(e) {
			case codes.OK:
				return a, nil
			case codes.FailedPrecondition:
				return nil, fmt.Errorf("%w: region %s: %s", shard.ErrNoHandover, from, status.Convert(e).Message())
			}
			err = fmt.Errorf("%w: region %s: %s", shard.ErrHandoverLater, from, status.Convert(e).Message())
		}
	}
	return nil, err
}

func (s *Shard) handoverFrom(ctx context.Context, from crdt.RegionID, address string, in *peerv1.AccountRequest) (*shard.Handover, error) {
	conn, err := s.o.Links.to(from, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watch := conn.watch(s.o.Timing.Silence, cancel)
	defer watch.stop()
	stream, err := peerv1.NewPeerServiceClient(conn).Account(WithForwarding(ctx, s.o.Replica.Config().Shard), in)
	if err != nil {
		return nil, err
	}
	a := &shard.Handover{}
	for {
		m, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		watch.reset()
		if h := m.GetHead(); h != nil {
			a.Full, a.Partial, a.Shown, a.Timeline = h.Full, h.Partial, h.Shown, h.Timeline
			a.RepairOwed = h.RepairOwed
			a.Theirs = h.Theirs
			a.Corrections = outbox.Corrections{Count: h.Corrections, Doubt: h.Doubt,
				Contested: outbox.Stretch{After: h.ContestedAfter, UpTo: h.ContestedUpTo}}
			a.Points, err = crdt.DecodeFrontier(h.Points)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
			}
		}
		for _, c := range m.Changed {
			a.Dirty = append(a.Dirty, outbox.DirtyRow{End: c.WindowEnd, Key: c.Key})
		}
		switch {
		case a.Points == nil:
			return nil, fmt.Errorf("%w: the shard's previous owner region sent its list of rows written to the sink without a header, so the list is ignored. If this repeats, report a bug", ErrProtocol)
		case m.End || len(a.Dirty) > outbox.MaxDirty:
			return a, a.Check()
		}
	}
}

// Account tells another region what this one has sent as the owner of a shard. Any replica can answer.
func (s *Server) Account(in *peerv1.AccountRequest, stream grpc.ServerStreamingServer[peerv1.AccountResponse]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	if err := s.Check(in.GetHello()); err != nil {
		return err
	}
	at, err := crdt.DecodeFrontier(in.At)
	if err != nil || len(in.Generation) != len(crdt.GenerationID{}) {
		return s.refused.note("protocol", fmt.Sprintf("region %s asks for a handover with a malformed request", in.Hello.Region))
	}
	sh, elsewhere := s.shard(in.Hello.Shard)
	if sh == nil {
		return router.Status(&group.NotLeaderError{Leader: elsewhere}, s.address)
	}
	a, err := sh.handoverOf(crdt.GenerationID(in.Generation), outbox.DecodeName(in.Outlet), in.Epoch, at)
	switch {
	case errors.Is(err, shard.ErrNoHandover):
		return status.Error(codes.FailedPrecondition, err.Error())
	case errors.Is(err, shard.ErrHandoverLater):
		return status.Error(codes.Unavailable, err.Error())
	case err != nil:
		return router.Status(err, s.address)
	}
	held := budget.In(sh.o.Memory)
	held.Hold(outbox.SizeOf(a.Dirty))
	defer held.Release()
	out := &peerv1.AccountResponse{Head: &peerv1.AccountHead{Full: a.Full, Partial: a.Partial, Shown: a.Shown,
		Points: crdt.AppendFrontier(nil, a.Points), Timeline: a.Timeline, Corrections: a.Corrections.Count, Doubt: a.Corrections.Doubt,
		ContestedAfter: a.Corrections.Contested.After, ContestedUpTo: a.Corrections.Contested.UpTo, RepairOwed: a.RepairOwed, Theirs: a.Theirs}}
	size := 0
	for _, m := range a.Dirty {
		out.Changed = append(out.Changed, &peerv1.ChangedRow{WindowEnd: m.End, Key: m.Key})
		if size += len(m.Key) + 16; size >= ChunkBytes {
			if err := stream.Send(out); err != nil {
				return err
			}
			out, size = &peerv1.AccountResponse{}, 0
		}
	}
	out.End = true
	return stream.Send(out)
}

func (s *Shard) handoverOf(id crdt.GenerationID, outlet string, epoch uint64, at crdt.Frontier) (a *shard.Handover, err error) {
	snap, err := s.o.Replica.Snapshot()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	return snap.Handover(id, outlet, epoch, at)
}
