package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/staging"
)

// A new shard of a rescale copies its keys from one old shard, its parent. That is a state join within the region.

const (
	// parentSilence is how long a copy may get nothing before it begins again.
	parentSilence = time.Minute
	// skipsPerMessage is how many slots of other children a parent passes before it shows that it is at work.
	skipsPerMessage = 1 << 16
)

// copyParents makes the copies that the shard awaits, and reports whether there are any.
func (s *Shard) copyParents(ctx context.Context, st *shard.State) (waiting bool, err error) {
	for _, g := range st.Generations() {
		for _, origin := range st.AwaitedOrigins(g, s.o.Self) {
			waiting = true
			if failure := s.inTurn(ctx, func() error { return s.copyParent(ctx, g.ID, origin) }); failure != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", g.Name, failure))
			}
		}
	}
	return waiting, err
}

// mayCopy reports whether the shard is to copy an origin now. After a restore other regions may have a later copy, which it takes instead.
func (s *Shard) mayCopy(st *shard.State, g *shard.Generation, origin crdt.RegionID) bool {
	if g == nil || !g.Declared(s.o.Self) || !slices.Contains(st.AwaitedOrigins(g, s.o.Self), origin) {
		return false
	}
	settled := lists.All(s.Contacts(), func(c Contact) bool { return c.Connected || st.Missed(c.Region) })
	return !slices.ContainsFunc(s.Ahead(g.ID, settled), func(source crdt.Source) bool { return source.Region == origin })
}

func (s *Shard) copyParent(ctx context.Context, id crdt.GenerationID, origin crdt.RegionID) error {
	st := s.o.Replica.State()
	g := st.Generation(id)
	if !s.mayCopy(st, g, origin) {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(parentSilence, cancel)
	defer silence.Stop()
	c, err := staging.Begin(ctx, s.o.Replica.Propose, &shard.StagingBegin{Generation: id, Origin: origin}) // drops an earlier try
	if err != nil {
		return err
	}
	r := st.Rescale(g)
	in := &regionv1.CopyRequest{
		Deployment: s.o.Deployment, Shard: uint32(r.Parent(st.Shard)), Generation: r.From[:],
		Origin: string(origin), Child: uint32(st.Shard), Successor: id[:],
	}
	return s.o.FromParent(ctx, in, func(m *regionv1.CopyResponse) error {
		silence.Reset(parentSilence)
		if m.End != nil {
			return s.installCopy(ctx, c, originKey{id, origin}, m.End)
		}
		x, err := crdt.DecodeAdvance(m.Cells)
		if err != nil || len(x.Deltas) == 0 {
			return err
		}
		return s.addChunk(ctx, c, &shard.StagingChunk{Generation: id, Origin: origin, Copy: c.Number, Number: c.Chunks, Deltas: x.Deltas})
	})
}

func (s *Shard) installCopy(ctx context.Context, c *staging.Copy, key originKey, end *regionv1.CopyResponse_End) error {
	points, err := crdt.DecodeFrontier(end.Frontier)
	if err == nil && end.Queried {
		_, err = s.o.Replica.Propose(ctx, shard.FirstQuery(key.generation))
	}
	if err != nil {
		return err
	}
	return c.Switch(ctx, &shard.Install{Chunks: c.Chunks,
		Install: crdt.Install{Generation: key.generation, Origin: key.origin, Copy: c.Number, To: points, Horizon: end.Horizon}})
}

// SendToChild sends the cells that a rescale moves from a replica to a new shard, and then their points, all from one snapshot.
func SendToChild(parent Replica, in *regionv1.CopyRequest, send func(*regionv1.CopyResponse) error) (err error) {
	snap, err := parent.Snapshot()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	g, r := rescaleAskedFor(snap.State, in)
	if g == nil || !g.Declared(parent.Config().Self) {
		return status.Errorf(codes.Unavailable, "shard %d has not heard of the rescale yet, or does not have the job's partitions", snap.Shard)
	}
	origin := crdt.RegionID(in.GetOrigin())
	empty := crdt.Advance{Generation: r.To, Origin: origin}
	cells := &chunker{chunk: empty, send: func(x *crdt.Advance) error { return send(&regionv1.CopyResponse{Cells: x.AppendTo(nil)}) }}
	moves := func(slot crdt.Slot) bool { return g.MovesTo(slot, r.ToShards, keyspace.ShardID(in.GetChild())) }
	skipped := 0
	err = snap.Walk(g.Current(origin), crdt.MinTime, crdt.MaxTime, func(it *keyspace.Iter) bool {
		if moves(it.Slot()) {
			cell, parts := it.CellInParts()
			return cells.add(it.Slot(), cell) && (parts == nil || cells.addParts(it.Slot(), parts))
		}
		if skipped++; skipped%skipsPerMessage == 0 {
			cells.failed = cells.send(&empty)
		}
		return cells.failed == nil
	})
	if err == nil {
		err = cells.addWaiting(snap, g, origin, moves)
	}
	if err != nil || cells.failed != nil {
		return errors.Join(err, cells.failed)
	}
	return send(&regionv1.CopyResponse{End: &regionv1.CopyResponse_End{
		Frontier: crdt.AppendFrontier(nil, g.OriginPoints(origin)), Horizon: g.Horizon, Queried: g.Queried() && !g.Keyless,
	}})
}

// rescaleAskedFor returns the old generation and its rescale, or nil unless the shard is the parent that a request means.
func rescaleAskedFor(st *shard.State, in *regionv1.CopyRequest) (*shard.Generation, *catalog.Rescale) {
	g, ok := lists.Find(st.Generations(), func(g *shard.Generation) bool { return bytes.Equal(g.ID[:], in.GetGeneration()) })
	if !ok {
		return nil, nil
	}
	r := st.Rescale(g)
	if !r.Underway() || !r.Copies() || !bytes.Equal(r.To[:], in.GetSuccessor()) || r.Parent(keyspace.ShardID(in.GetChild())) != st.Shard {
		return nil, nil
	}
	return g, r
}
