package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// Owners gives access to the owned logs of the shards on this node.
type Owners interface {
	Shard(keyspace.ShardID) *owner.Shard // nil if the shard isn't here
}

// Exchange handles messages from other regions' members of owned logs.
type Exchange interface {
	Own(grpc.BidiStreamingServer[peerv1.OwnRequest, peerv1.OwnResponse]) error
}

// Join implements the service.
func (s peerService) Join(ctx context.Context, in *peerv1.JoinRequest) (*peerv1.JoinResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	return s.Workflows.Join(ctx, in)
}

// OwnState implements the service. The shard's leader answers.
func (s peerService) OwnState(in *peerv1.OwnStateRequest, stream peerv1.PeerService_OwnStateServer) error {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return err
	}
	id := keyspace.ShardID(in.GetHello().GetShard())
	ctx, err := s.hopTo(stream.Context(), id)
	if err != nil {
		return err
	}
	var elsewhere *grpc.ClientConn // the stream may take longer than the search for a leader
	err = s.o.Router.AtLeader(ctx, id, func(_ context.Context, _ *replica.Replica, there *grpc.ClientConn) error {
		elsewhere = there
		return nil
	})
	if err != nil {
		return s.o.Router.Status(err)
	}
	if elsewhere != nil {
		return relayState(ctx, elsewhere, in, stream)
	}
	here := s.o.Owners.Shard(id)
	if here == nil {
		return status.Errorf(codes.Unavailable, "this node no longer has a replica of shard %d: try again", id)
	}
	at := election.EntryID{Epoch: election.Epoch(in.GetEpoch()), Position: election.Position(in.GetPosition())}
	err = here.State(ctx, at, func(digest ownedtable.Digest, rows []byte) error {
		return stream.Send(&peerv1.OwnStateResponse{Digest: digest[:], Rows: rows})
	})
	if errors.Is(err, owner.ErrNoState) {
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	return s.ownerError(err)
}

func relayState(ctx context.Context, there grpc.ClientConnInterface, in *peerv1.OwnStateRequest, to peerv1.PeerService_OwnStateServer) error {
	from, err := peerv1.NewPeerServiceClient(there).OwnState(ctx, in)
	if err != nil {
		return err
	}
	for {
		m, err := from.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := to.Send(m); err != nil {
			return err
		}
	}
}

// maxConflicts bounds the entries of one shard's ledger in a list.
const maxConflicts = 1000

// Ledger reads the ledger of a shard that this node leads.
func (s *Server) Ledger(ctx context.Context, id keyspace.ShardID, in *watershedv1.ConflictsRequest) (out *watershedv1.ConflictsResponse, err error) {
	r := s.o.Router.Replica(id)
	if r == nil {
		return nil, status.Errorf(codes.Unavailable, "this node no longer has a replica of shard %d: try again", id)
	}
	if err := r.Linearizable(ctx); err != nil { // a new leader may not have applied all of its log yet
		return nil, err
	}
	snap, err := r.Snapshot()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	reader, err := snap.Owned()
	if err != nil {
		return nil, err
	}
	out = &watershedv1.ConflictsResponse{Conflicts: s.versionConflicts(snap.Catalog(), in)}
	add := func(c ownedtable.Conflict, whole bool) error {
		if c.Settled && !in.GetSettled() && !whole {
			return nil
		}
		x, err := s.toConflict(id, c, whole)
		out.Conflicts = append(out.Conflicts, x)
		return err
	}
	if in.GetId() != "" {
		want, err := workflow.ParseConflictID(in.GetId(), s.o.Shards)
		if err != nil {
			return nil, err
		}
		c, ok, err := reader.Conflict(want.EntryID)
		if err != nil || !ok {
			return out, err
		}
		return out, add(c, true)
	}
	for behind := uint64(0); ; {
		list, next, err := reader.Conflicts(behind, 100)
		if err != nil {
			return nil, err
		}
		for _, c := range list {
			if len(out.Conflicts) >= maxConflicts {
				out.More = true
				return out, nil
			}
			if err := add(c, false); err != nil {
				return nil, err
			}
		}
		if behind = next; next == 0 {
			return out, nil
		}
	}
}

func (s *Server) toConflict(id keyspace.ShardID, c ownedtable.Conflict, whole bool) (*watershedv1.Conflict, error) {
	out := &watershedv1.Conflict{
		Id: workflow.ConflictID{Shard: id, EntryID: c.EntryID}.String(), Shard: uint32(id), Regions: []string{s.o.Region}, Operation: "state",
		Epoch: uint64(c.EntryID.Epoch), Position: uint64(c.EntryID.Position), ByEpoch: uint64(c.By), Doubt: c.Doubt, Settled: c.Settled, Reason: c.Reason,
	}
	if c.Aside > 0 {
		return out, nil
	}
	out.Operation, out.TimeMs, out.TableId = c.Op.Kind.String(), c.Op.Time, c.Op.Table[:]
	out.ValueBytes, out.HadBefore = uint64(len(c.Op.Value)), c.HadBefore
	for _, e := range s.o.Router.State(0).Catalog().Tables() {
		if of := e.TableID(); bytes.Equal(of[:], c.Op.Table[:]) {
			out.Table = e.Name
		}
	}
	key, rest, err := crdt.CutKey(c.Op.Key)
	if err != nil || len(rest) > 0 {
		return nil, fmt.Errorf("corrupt record %s in the list of writes lost in a failover: the table key %x can't be decoded, so that write can't be shown", out.Id, c.Op.Key)
	}
	out.Key = apivalue.Of(key)
	if whole {
		out.Value, out.Before, out.Payload = c.Op.Value, c.Before.Value, c.Op.Append(nil)
	}
	return out, nil
}
