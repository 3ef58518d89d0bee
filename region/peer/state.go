package peer

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/staging"
)

// ChunkBytes is about how much one message of a long transfer holds.
const ChunkBytes = 256 << 10

// State streams an origin from one snapshot: cells, points and horizon of one moment.
func (s *Server) State(req *peerv1.StateRequest, stream grpc.ServerStreamingServer[peerv1.StateChunk]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	sh, err := s.admit(req.GetHello())
	if err != nil {
		return err
	}
	have, err := crdt.DecodeFrontier(req.Have)
	if err != nil || len(req.Generation) != len(crdt.GenerationID{}) {
		return s.refused.note("protocol", fmt.Sprintf("region %s asks for a state with a malformed request", req.Hello.Region))
	}
	return router.Status(s.state(sh, crdt.RegionID(req.Hello.Region), crdt.GenerationID(req.Generation), crdt.RegionID(req.Group), have, stream), s.address)
}

func (s *Server) state(sh *Shard, asker crdt.RegionID, id crdt.GenerationID, region crdt.RegionID, have crdt.Frontier,
	stream grpc.ServerStreamingServer[peerv1.StateChunk]) (err error) {
	snap, err := sh.o.Replica.Snapshot()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	g := snap.Generation(id)
	if g == nil {
		return status.Errorf(codes.NotFound, "the job version %x is not known in this region: it was deleted, or has not been replicated here yet", id)
	}
	if g.Regional() {
		return status.Error(codes.PermissionDenied, shard.ErrRegional.Error())
	}
	head, open, err := stateHead(snap, g, region, have)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(stream.Context(), min(sh.o.Timing.Again, proveWithin))
	defer cancel()
	for i, d := range sh.proofs.awaitUnconfirmed(waiting, snap.State, asker, id, open) {
		head.Unconfirmed = append(head.Unconfirmed, crdt.AppendSource(nil, d.source))
		if i == 0 {
			head.Why, head.Proving = strings.ToValidUTF8(d.why.Error(), "?"), errors.Is(d.why, errProving)
		}
	}
	if err := stream.Send(&peerv1.StateChunk{Head: head}); err != nil {
		return err
	}
	if len(head.Unconfirmed) > 0 {
		return nil // the receiver must not take it
	}
	return s.cells(sh, snap, g, region, stream)
}

// stateHead returns an origin's points, and the receiver's points that this shard never passed on the way to them.
func stateHead(snap *shard.Snapshot, g *shard.Generation, region crdt.RegionID, have crdt.Frontier) (
	head *peerv1.StateHead, open []proofRange, err error,
) {
	head = &peerv1.StateHead{Horizon: g.Horizon, AppliedIndex: snap.Index, Declared: g.Declared(region)}
	frontier := g.OriginPoints(region)
	head.Frontier = crdt.AppendFrontier(nil, frontier)
	behind := crdt.Frontier{}
	for _, src := range have.Sources() {
		p, own := have[src], frontier[src]
		switch _, ok := frontier[src]; {
		case !ok || p.Offset > own.Offset:
			return nil, nil, status.Errorf(codes.FailedPrecondition, "can't transfer state: this region is behind the requesting region in partition %v, and must catch up first; this is temporary", src)
		case p.Mark() != own.Mark():
			behind[src] = p
		}
	}
	found, err := snap.Near(g, region, behind)
	if err != nil {
		return nil, nil, err
	}
	for _, src := range behind.Sources() {
		p, near := behind[src], found[src]
		if near.Before != nil && *near.Before == p.Mark() || snap.Seals().EndKnown(src) {
			continue
		}
		w := proofRange{claim{source: src, mark: p.Mark()}, near}
		if snap.Seals().Any() {
			w.copy = g.Copy(region)
		}
		open = append(open, w)
	}
	return head, open, nil
}

var errUnconfirmed = errors.New("this region lags, and is waiting to copy the job's state from another region, which must first confirm that both have processed the same records")

// join fetches a peer's state of an origin, stages it through the shard's own log, and switches to it. It returns
// errUnconfirmed if that might replace one history with another. have holds the shard's points that matter.
// The peer is asked to confirm those in claimed.
func (p *puller) join(ctx context.Context, conn *link, key originKey, have, claimed crdt.Frontier) (err error) {
	p.shard.joining.Lock()
	defer p.shard.joining.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := peerv1.NewPeerServiceClient(conn).State(ctx, &peerv1.StateRequest{
		Hello: p.shard.o.Hello(p.replica.Config().Shard), Generation: key.generation[:], Group: string(key.origin),
		Have: crdt.AppendFrontier(nil, claimed),
	})
	if err != nil {
		return fmt.Errorf("request a state transfer from the other region: %w", err)
	}
	first, err := receiveWithin(conn, stream, cancel, p.timing.Silence+proveWithin)
	if err != nil {
		return fmt.Errorf("request a state transfer from the other region: %w", err)
	}
	j := &stateJoin{puller: p, key: key, head: first.GetHead()}
	if err := j.check(have); err != nil {
		return err
	}
	c, err := staging.Begin(ctx, p.replica.Propose, &shard.StageBegin{Generation: key.generation, Origin: key.origin})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			p.abandon(ctx, c, &shard.StageAbandon{Generation: key.generation, Origin: key.origin, Copy: c.Number})
		}
	}()
	if err := j.fill(ctx, c, func() (*peerv1.StateChunk, error) {
		return receiveWithin(conn, stream, cancel, joinPatience*p.timing.Silence)
	}); err != nil {
		return err
	}
	return j.install(ctx, c, have)
}
