package audit

import (
	"context"
	"errors"
	"io"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/rows"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/digest"
)

const (
	// meetWithin is how long a copy that is behind waits for the other one's points.
	meetWithin = time.Second
	// healthEvery is how often a snapshot looks whether its replica has ended, which waits for it.
	healthEvery = 100 * time.Millisecond
)

var errEnded = status.Error(codes.Unavailable, "the shard replica stopped during the audit: try again")

// snapshot answers for one origin's cells, or for those of a later stage, in a replica of this node.
type snapshot struct {
	node     string
	replica  *replica.Replica
	id       crdt.GenerationID
	edge     int
	origin   crdt.RegionID
	regional bool
	trail    *trail
	unwatch  func()

	mu   sync.Mutex
	held *shard.Snapshot // nil once it is released
}

// Serve answers a stream of PeerService.Digest, whose first message was taken, from a replica.
func (a *Auditor) Serve(r *replica.Replica, first *peerv1.DigestRequest,
	stream grpc.BidiStreamingServer[peerv1.DigestRequest, peerv1.DigestResponse]) error {
	if len(first.GetGeneration()) != len(crdt.GenerationID{}) {
		return status.Errorf(codes.InvalidArgument, "internal error: malformed audit request from another node: the id of the job version has %d bytes, expected %d", len(first.GetGeneration()), len(crdt.GenerationID{}))
	}
	s, err := a.snapshotOf(r, crdt.GenerationID(first.GetGeneration()), int(first.GetStage()), crdt.RegionID(first.GetOrigin()))
	if err != nil {
		return err
	}
	defer s.close()
	if s.regional && first.GetHello().GetRegion() != a.region.Region {
		return errRegional
	}
	for in := first; err == nil; in, err = stream.Recv() {
		out, err := s.ask(stream.Context(), in)
		if err != nil {
			return err
		}
		if err := stream.Send(out); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (a *Auditor) snapshotOf(r *replica.Replica, id crdt.GenerationID, edge int, origin crdt.RegionID) (*snapshot, error) {
	s := &snapshot{node: a.region.Node, replica: r, id: id, edge: edge, origin: origin, trail: newTrail(r, id, origin)}
	held, err := r.Snapshot()
	if err == nil && (held.Generation(id) == nil || edge > len(held.Generation(id).Plan.Edges())) {
		err = errors.Join(status.Error(codes.NotFound, "the job to audit is not present on this shard: check with `watershed job show` that it has not been changed or deleted, and run the audit again"), held.Close())
	}
	if err != nil {
		s.trail.close()
		return nil, err
	}
	s.held = held
	s.regional = held.Generation(id).Regional()
	s.unwatch = clock.Beside(context.Background(), func(ctx context.Context) {
		for r.Damage() == nil && !clock.Closed(r.Closed()) && clock.Sleep(ctx, healthEvery) {
		}
		s.trail.close()
		s.replace(nil)
	})
	return s, nil
}

func (s *snapshot) close() { s.unwatch() }

// replace releases what is held, and holds next unless the snapshot has ended.
func (s *snapshot) replace(next *shard.Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held != nil {
		s.held, next = next, s.held
	}
	release(next)
}

// release closes a snapshot, or nil. What was read of it stays true if that fails, and the store reports its own failures.
func release(s *shard.Snapshot) {
	if s != nil {
		_ = s.Close()
	}
}

func (s *snapshot) ask(ctx context.Context, in *peerv1.DigestRequest) (*peerv1.DigestResponse, error) {
	var theirs crdt.Frontier
	if in.Meet != nil {
		var err error
		if theirs, err = crdt.DecodeFrontier(in.Meet); err != nil {
			return nil, status.Error(codes.InvalidArgument, "internal error: malformed audit request from another node: its partition offsets can't be decoded")
		}
		s.meet(ctx, theirs)
	}
	if in.Meet != nil || in.Page != nil {
		s.trail.close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.held == nil:
		return nil, errEnded
	case in.Page != nil:
		return s.page(in.Page)
	case s.edge > 0:
		return s.stageHead(), nil
	}
	return s.head(theirs)
}

// meet moves the snapshot to the other copy's points, if the replica has passed through them since, or does so soon.
func (s *snapshot) meet(ctx context.Context, theirs crdt.Frontier) {
	s.mu.Lock()
	behind := s.held != nil && below(s.held.Generation(s.id).OriginPoints(s.origin), theirs)
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, meetWithin)
	defer cancel()
	for behind {
		changed := s.replica.Changed()
		now := s.trail.note()
		if there := s.trail.take(theirs); there != nil {
			s.replace(there)
			return
		}
		behind = below(now, theirs) && clock.Await(ctx, changed) == nil
	}
}

// below reports whether reading more can lead from own points to theirs.
func below(own, theirs crdt.Frontier) bool {
	further := len(theirs) > len(own)
	for source, p := range own {
		q, ok := theirs[source]
		if !ok || q.Offset < p.Offset {
			return false
		}
		further = further || q.Offset > p.Offset
	}
	return further
}

func (s *snapshot) head(theirs crdt.Frontier) (*peerv1.DigestResponse, error) {
	g := s.held.Generation(s.id)
	own, passed := g.OriginPoints(s.origin), maps.Clone(theirs)
	maps.DeleteFunc(passed, func(source crdt.Source, p crdt.Point) bool { return p.Offset >= own[source].Offset })
	near, err := s.held.Near(g, s.origin, passed)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(passed, func(source crdt.Source, p crdt.Point) bool {
		return near[source].Before == nil || *near[source].Before != p.Mark()
	})
	return &peerv1.DigestResponse{Node: s.node, Meaning: g.Meaning[:], Horizon: g.Horizon, InParts: rows.CountsInParts(g.Plan),
		Points: crdt.AppendFrontier(nil, own), Passed: crdt.AppendFrontier(nil, passed)}, nil
}

func (s *snapshot) page(in *peerv1.DigestPage) (*peerv1.DigestResponse, error) {
	g, r := s.held.Generation(s.id), digest.Range{Above: in.GetAbove(), Through: in.GetThrough()}
	if in.After != nil {
		r.After = new(fromSlot(in.After))
	}
	stored := g.Current(s.origin)
	if s.edge > 0 {
		stored = g.FedBy(s.edge)
	}
	cells, err := s.held.Iter(stored, r.Above, r.Through)
	if err != nil {
		return nil, err
	}
	var all rows.Cursor = cells
	if s.edge == 0 {
		var release func()
		all, release, err = withInbox(s.held, g, s.origin, cells)
		defer release()
		if err != nil {
			return nil, errors.Join(err, cells.Close())
		}
	}
	p, err := digest.Read(rows.Trimmed(g.Plan, r.Above, all), r, int(min(in.GetCells(), digest.PageCells)), in.GetInParts(),
		describer(g.Plan, s.edge, all))
	return &peerv1.DigestResponse{Sum: p.Sum[:], Cells: uint32(p.Cells), Bytes: uint64(p.Bytes), More: p.More, Last: toSlot(p.Last), Value: p.Value},
		errors.Join(err, cells.Close())
}

func toSlot(s crdt.Slot) *peerv1.DigestSlot {
	return &peerv1.DigestSlot{Time: s.Time, Key: s.Key, Class: uint32(s.Class)}
}

func fromSlot(s *peerv1.DigestSlot) crdt.Slot {
	return crdt.Slot{Time: s.GetTime(), Key: s.GetKey(), Class: uint16(s.GetClass())}
}
