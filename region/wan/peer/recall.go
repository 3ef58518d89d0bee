package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// recallRows is how many rows a puller compares at a time. Its peer reads up to twice as many, since it may have dropped fewer.
const recallRows = shard.ExpireSlots / 2

// recallPatience is for how many turns a Recall waits until the shard has reached its points.
const recallPatience = 30

// recallRest is the most turns that a walk pauses while neither region's shard is seen to change. The peer drops deletes without telling.
const recallRest = 32

// Recall answers with the shard.Winners of a stretch of rows, unless the caller has the same.
func (s *Server) Recall(req *peerv1.RecallRequest, stream grpc.ServerStreamingServer[peerv1.RecallResponse]) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.streams.Done()
	sh, err := s.admit(req.GetHello())
	if err != nil {
		return err
	}
	if len(req.Generation) != len(crdt.GenerationID{}) {
		return s.refused.note("protocol", fmt.Sprintf("region %s asks for deletes with a malformed request", req.Hello.Region))
	}
	out := new(peerv1.RecallResponse)
	err = sh.read(crdt.GenerationID(req.Generation), func(snap *shard.Snapshot, g *shard.Generation) error {
		c, next, err := snap.Winners(g, req.From, req.Before, 2*recallRows)
		if err == nil && len(c.Winners) > 0 && c.Sum() != req.Sum {
			out.Recall = shard.Encode(c)
		}
		out.Next = next
		return err
	})
	if err != nil {
		return router.Status(err, s.address)
	}
	return stream.Send(out)
}

// read calls f with a snapshot of a generation that regions share.
func (s *Shard) read(id crdt.GenerationID, f func(*shard.Snapshot, *shard.Generation) error) (err error) {
	snap, err := s.o.Replica.Snapshot()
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
	return f(snap, g)
}

// recallDeletes walks over the tables whose deletes are dropped, again and again until ctx ends, and takes back those that hide a
// version in the peer's region. The jobs take turns, so the cost does not grow with their number or size.
func (p *puller) recallDeletes(ctx context.Context) {
	var (
		last             map[crdt.GenerationID][]byte
		changed, stirred <-chan struct{}
		rest             = clock.Backoff{First: p.timing.Recall, Last: recallRest * p.timing.Recall}
		settled          = map[crdt.GenerationID]bool{} // true after a whole walk without a change; false during that walk
	)
	for clock.Sleep(ctx, clock.Next(p.timing.Recall)) {
		if changed == nil || clock.Closed(changed) || clock.Closed(stirred) {
			changed, stirred = p.replica.Changed(), p.shard.nextStir()
			rest.Reset()
			clear(settled)
		}
		next, compared := map[crdt.GenerationID][]byte{}, true
		for _, g := range p.replica.State().Generations() {
			if !g.MayHaveDropped() || g.Regional() {
				continue
			}
			if len(next) > 0 && !clock.Sleep(ctx, p.timing.Recall) {
				return
			}
			at, err := p.recall(ctx, g.ID, last[g.ID])
			if err != nil {
				p.logger.Debug("dropped deletes were not compared", "job", g.Name, "error", err)
				at = last[g.ID]
			} else if done, begun := settled[g.ID]; begun || len(last[g.ID]) == 0 {
				settled[g.ID] = done || len(at) == 0
			}
			next[g.ID], compared = at, compared && settled[g.ID]
		}
		if last = next; len(next) == 0 {
			_ = clock.Await(ctx, changed) // the loop ends with the context
		} else if compared {
			clear(settled)
			select {
			case <-time.After(rest.Next() - p.timing.Recall):
			case <-changed:
			case <-stirred:
			case <-ctx.Done():
			}
		}
	}
}

// sharesHistory reports whether the peer is connected, and no source of a generation is stopped between the two.
func (p *puller) sharesHistory(id crdt.GenerationID) bool {
	seals := p.replica.State().Seals()
	p.mu.Lock()
	defer p.mu.Unlock()
	for source := range p.in.stopped[id] {
		if !seals.EndKnown(source) {
			return false
		}
	}
	return p.in.connected
}

// recall compares one stretch of rows, and returns where the next one begins.
func (p *puller) recall(ctx context.Context, id crdt.GenerationID, from []byte) (next []byte, err error) {
	if !p.sharesHistory(id) {
		return from, nil
	}
	in := &peerv1.RecallRequest{Hello: p.shard.o.Hello(p.replica.Config().Shard), Generation: id[:], From: from}
	err = p.shard.read(id, func(snap *shard.Snapshot, g *shard.Generation) error {
		own, before, err := snap.Winners(g, from, nil, recallRows)
		if err == nil {
			in.Before = before
			in.Sum = own.Sum()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var out *peerv1.RecallResponse
	for _, address := range p.addresses() {
		if out, err = p.askRecall(ctx, address, in); err == nil {
			break
		}
	}
	if err != nil || len(out.GetRecall()) == 0 {
		return out.GetNext(), err
	}
	decoded, err := shard.Decode(out.Recall)
	c, ok := decoded.(*shard.Recall)
	if !ok || c.Generation != id {
		return nil, errors.Join(fmt.Errorf("%w: this region requested a job's row deletions from region %s, but the response does not contain them, and is ignored. If this repeats, report a bug", ErrProtocol, p.peer.Region), err)
	}
	return out.Next, p.takeRecall(ctx, c)
}

func (p *puller) askRecall(ctx context.Context, address string, in *peerv1.RecallRequest) (*peerv1.RecallResponse, error) {
	conn, err := p.shard.o.Links.to(p.peer.Region, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, joinPatience*p.timing.Silence)
	defer cancel()
	stream, err := peerv1.NewPeerServiceClient(conn).Recall(WithForwarding(ctx, p.replica.Config().Shard), in)
	if err != nil {
		return nil, err
	}
	out, err := stream.Recv()
	if err == nil {
		_, _ = stream.Recv() // its end, or the peer would count the call as cancelled
	}
	return out, err
}

// takeRecall proposes a Recall that changes something. Under load the shard is always a little behind its points, so it waits for them.
func (p *puller) takeRecall(ctx context.Context, c *shard.Recall) error {
	for range recallPatience {
		var lacks, reached bool
		err := p.shard.read(c.Generation, func(snap *shard.Snapshot, g *shard.Generation) (err error) {
			reached = c.ReachedBy(g)
			lacks, err = snap.Lacks(g, c)
			return err
		})
		switch {
		case err != nil || !lacks:
			return err
		case reached:
			_, err = p.replica.Propose(ctx, c)
			return err
		case !clock.Sleep(ctx, p.timing.Recall):
			return ctx.Err()
		}
	}
	return errors.New("this shard can't apply another region's row deletions until it has caught up with that region; this is temporary")
}
