package service

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/keyspace/table"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// writeOwned makes the owner of a key's shard apply an operation: this region, or another one if the operation may be
// forwarded.
func (s stateService) writeOwned(ctx context.Context, e catalog.Entry, key []byte, in *watershedv1.WriteRequest) (out *watershedv1.WriteResponse, err error) {
	op, err := toOwnedOp(e, key, in)
	if err != nil {
		return nil, err
	}
	id := table.ShardOf(e.TableID(), key, s.o.Router.Shards())
	defer func() {
		if out != nil {
			out.Leader = s.otherLeader(id)
		}
	}()
	refuse := in.GetRefuse()
	in.Refuse = true // the region asked names the owner instead of forwarding, and this node goes there
	var doubt router.Ambiguity
	send := func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
		out, err = watershedv1.NewStateServiceClient(there).Write(ctx, in)
		return doubt.Record(err)
	}
	take := func(ctx context.Context, here workflow.Owner, there grpc.ClientConnInterface) (err error) {
		if here == nil {
			return send(ctx, there)
		}
		if err := s.Room(id, &op); err != nil {
			return err
		}
		op.Time = here.Now().UnixMilli()
		if op.ID.Session.Born-max(op.Time, time.Now().UnixMilli()) > clientLimits.MaxAhead {
			return status.Errorf(codes.FailedPrecondition, "the client session's start time is too far ahead of this region's clock: check the client's clock")
		}
		b, err := here.Write(ctx, op.Append(nil), e.Table.Durability == table.Quorum)
		if err != nil {
			return doubt.Record(err)
		}
		out, err = s.ownedResponse(e.Name, b)
		return err
	}
	if refuse {
		return out, doubt.Outcome(s.AtOwner(ctx, uint32(id), take))
	}
	err = workflow.SeekOwner(ctx, s.o.Region, s.Workflows.LaterOwner(id), s.o.Conns.ShortestTry, func(ctx context.Context, region string) error {
		if region == s.o.Region {
			return s.AtOwner(ctx, uint32(id), take)
		}
		return s.AtRegion(ctx, region, send)
	})
	return out, doubt.Outcome(err)
}

// otherLeader returns the address of the node that leads a shard, or "" if that is this node or unknown.
func (s *Server) otherLeader(id keyspace.ShardID) string {
	if here := s.o.Router.Replica(id); here != nil && here.IsLeader() {
		return ""
	}
	leader, _ := s.o.Router.Leader(id)
	return leader.GRPC
}

// toOwnedOp converts a client's operation on an owned table. Its time is set when it is appended.
func toOwnedOp(e catalog.Entry, key []byte, in *watershedv1.WriteRequest) (op ownedtable.Op, err error) {
	id, err := toID(in.GetSession(), in.GetSequence())
	if err != nil {
		return op, err
	}
	op = ownedtable.Op{Kind: ownedtable.Put, Table: ownedtable.TableID(e.TableID()), Key: key, TTL: e.Table.TTL, ID: id}
	switch x := in.GetOperation().(type) {
	case *watershedv1.WriteRequest_Put:
		op.Value = x.Put
	case *watershedv1.WriteRequest_Delete:
		op.Kind, op.TTL = ownedtable.Delete, 0
	case *watershedv1.WriteRequest_CompareAndSet:
		op.Value = x.CompareAndSet.GetPut()
		switch expect := x.CompareAndSet.GetExpect().(type) {
		case *watershedv1.CompareAndSet_Version:
			op.Expect = ownedtable.Expect{Kind: ownedtable.AtVersion, Version: toEntryID(expect.Version)}
		case *watershedv1.CompareAndSet_Value:
			op.Expect = ownedtable.Expect{Kind: ownedtable.EqualValue, Value: expect.Value}
		case *watershedv1.CompareAndSet_Absent:
			op.Expect = ownedtable.Expect{Kind: ownedtable.Absent}
		}
		if op.Expect.Kind == ownedtable.Anything || op.Expect.Kind == ownedtable.Absent && !x.CompareAndSet.GetAbsent() {
			return op, status.Error(codes.InvalidArgument, "the compare-and-set has no condition: give an expected version, an expected value, or absent")
		}
	default:
		return op, status.Error(codes.InvalidArgument, "this table does not support the operation: an owned table supports only put, compare-and-set and delete")
	}
	if n := max(len(op.Value), len(op.Expect.Value)); n > e.Table.MaxBytes {
		return op, status.Errorf(codes.FailedPrecondition, "table %s: the value has %d bytes, and the limit is %d", e.Name, n, e.Table.MaxBytes)
	}
	if id.Session.Born < 0 || id.Session.Born > ownedtable.MaxMillis {
		return op, status.Error(codes.InvalidArgument, "the client session in the write request has no valid start time: the client must send a Unix time in milliseconds")
	}
	return op, nil
}

func toEntryID(v *watershedv1.Version) election.EntryID {
	return election.EntryID{Epoch: election.Epoch(v.GetEpoch()), Position: election.Position(v.GetPosition())}
}

func fromEntryID(m election.EntryID) *watershedv1.Version {
	return &watershedv1.Version{Epoch: uint64(m.Epoch), Position: uint64(m.Position)}
}

// ownedResponse converts the result of an operation.
func (s *Server) ownedResponse(name string, b []byte) (*watershedv1.WriteResponse, error) {
	r, err := ownedtable.DecodeResult(b)
	if err != nil {
		return nil, err
	}
	out := &watershedv1.WriteResponse{Region: s.o.Region, Again: r.Again, Failed: r.Code == ownedtable.CompareFailed}
	if r.Stands {
		out.Version = fromEntryID(r.Version)
	}
	switch r.Code {
	case ownedtable.Applied, ownedtable.CompareFailed:
		return out, nil
	case ownedtable.Forgotten, ownedtable.Expired:
		return nil, router.WithReason(codes.Aborted, reasonExpired, "table %s: the session's operation is %v", name, r.Code)
	}
	return nil, status.Errorf(codes.InvalidArgument, "table %s: the write was not applied: this version of watershed does not recognize the operation (result: %v). Check that all nodes run the same version", name, r.Code)
}

// readOwnedHere reads an owned table from this node's replica. Unless a local read is enough, this node must own the shard.
func (s *Server) readOwnedHere(ctx context.Context, r *replica.Replica, d table.Def, in *regionv1.ReadTableRequest) (out *regionv1.ReadTableResponse, err error) {
	own := s.o.Owners.Shard(r.Shard())
	if own == nil {
		return nil, s.o.Router.Elsewhere(r.Shard())
	}
	var reading owner.Reading
	if in.GetLocal() {
		reading.Confirmed = own.View().Confirmed
	} else if reading, err = own.Read(); err != nil {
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
	at := reader.Held()
	if d.Durability == table.Quorum {
		at = min(reading.Confirmed, at)
	}
	view, err := reader.At(at)
	if err != nil {
		return nil, err
	}
	if out, err = s.ownedRows(r, snap, view, in, own.Now().UnixMilli()); err != nil || in.GetLocal() {
		return out, err
	}
	return out, reading.End()
}

func (s *Server) ownedRows(r *replica.Replica, snap *shard.Snapshot, view *ownedtable.View, in *regionv1.ReadTableRequest, now int64) (
	out *regionv1.ReadTableResponse, err error,
) {
	id := ownedtable.TableID(in.GetTable())
	if key := in.GetKey(); len(key) > 0 {
		answer := &watershedv1.GetValueResponse{
			Region: s.o.Region, AppliedIndex: snap.Index, StalenessMs: r.Staleness().Milliseconds(),
		}
		row, ok, err := view.Get(id, key)
		if err == nil && ok && !isExpired(row, now) {
			answer.Value, err = ownedValue(key, row)
		}
		return &regionv1.ReadTableResponse{Answer: answer}, err
	}
	out = &regionv1.ReadTableResponse{}
	size := 0
	var failed error
	out.Next, err = view.Scan(id, in.GetFrom(), tablePage, func(key []byte, row ownedtable.Row) bool {
		if isExpired(row, now) {
			return true
		}
		v, err := ownedValue(key, row)
		if failed = err; err != nil {
			return false
		}
		out.Values, out.Keys = append(out.Values, v), append(out.Keys, key)
		size += len(key) + len(row.Value)
		return size < answer.PageBytes
	})
	return out, errors.Join(err, failed)
}

// isExpired reports whether a row has expired at now, in ms. The log's own time may be behind: it moves with entries.
func isExpired(row ownedtable.Row, now int64) bool { return row.Expires > 0 && row.Expires <= now }

func ownedValue(key []byte, row ownedtable.Row) (*watershedv1.TableValue, error) {
	name, err := keyValue(key)
	if err != nil {
		return nil, err
	}
	out := &watershedv1.TableValue{Key: name, Kind: &watershedv1.TableValue_Bytes{Bytes: row.Value}, Version: fromEntryID(row.Version)}
	if row.Expires > 0 {
		out.ExpiresMs = &row.Expires
	}
	return out, nil
}
