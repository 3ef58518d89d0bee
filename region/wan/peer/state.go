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
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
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
	return router.Status(s.state(sh, req, have, stream), s.address)
}

func (s *Server) state(sh *Shard, req *peerv1.StateRequest, have crdt.Frontier, stream grpc.ServerStreamingServer[peerv1.StateChunk]) error {
	snap, err := sh.o.Replica.Snapshot()
	if err != nil {
		return err
	}
	head, err := sh.confirmedHead(stream.Context(), snap, req, have)
	if err != nil {
		return errors.Join(err, snap.Close())
	}
	cells := cellsOf(sh, snap, snap.Generation(crdt.GenerationID(req.Generation)), crdt.RegionID(req.Group))
	confirmed := len(head.Unconfirmed) == 0 // else the receiver must not take it
	if confirmed && req.Resumable && sh.keepsUploads() {
		head.Transfer = sh.startUpload(req.Hello.Region, cells)
		return stream.Send(&peerv1.StateChunk{Head: head})
	}
	if err := stream.Send(&peerv1.StateChunk{Head: head}); err != nil || !confirmed {
		return errors.Join(err, snap.Close())
	}
	if err := s.sendChunks(cells, func(chunk []byte) error { return stream.Send(&peerv1.StateChunk{Cells: chunk}) }); err != nil {
		return err
	}
	return stream.Send(&peerv1.StateChunk{End: true})
}

// sendChunks sends all chunks to a receiver that can't resume.
func (s *Server) sendChunks(source chunkSource, send func([]byte) error) error {
	return source(func(chunk []byte) error {
		if clock.Closed(s.quit) {
			return errStopping
		}
		return send(chunk)
	})
}

// confirmedHead returns the head of the requested state, after it has tried for a while to confirm the receiver's points.
func (s *Shard) confirmedHead(ctx context.Context, snap *shard.Snapshot, req *peerv1.StateRequest, have crdt.Frontier) (*peerv1.StateHead, error) {
	g := snap.Generation(crdt.GenerationID(req.Generation))
	if g == nil {
		return nil, status.Errorf(codes.NotFound, "the job version %x is not known in this region: it was deleted, or has not been replicated here yet", req.Generation)
	}
	if g.Regional() {
		return nil, status.Error(codes.PermissionDenied, shard.ErrRegional.Error())
	}
	head, open, err := stateHead(snap, g, crdt.RegionID(req.Group), have)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(s.o.Timing.Again, proveWithin))
	defer cancel()
	for i, d := range s.proofs.awaitUnconfirmed(ctx, snap.State, crdt.RegionID(req.Hello.Region), g.ID, open) {
		head.Unconfirmed = append(head.Unconfirmed, crdt.AppendSource(nil, d.source))
		if i == 0 {
			head.Why, head.Proving = strings.ToValidUTF8(d.why.Error(), "?"), errors.Is(d.why, errProving)
		}
	}
	return head, nil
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
