package service

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	crdttable "github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// sessionLife is how long writers' sessions last, by the clock of the region that opened them.
const sessionLife = time.Hour

// clientLimits bound what a shard accepts from this region's clients.
var clientLimits = crdttable.Limits{MaxAhead: time.Minute.Milliseconds(), Open: 1 << 16, Gaps: 1 << 10}

// Reasons that accompany a status, for clients to act on.
const (
	reasonOtherTable = "another table"   // the table with this name has another id
	reasonExpired    = "session expired" // it is no longer known whether the operation was applied before
)

// OpenSession implements the service. A session costs nothing before its first write.
func (s stateService) OpenSession(ctx context.Context, in *watershedv1.OpenSessionRequest) (*watershedv1.OpenSessionResponse, error) {
	e, err := s.table(ctx, in.GetTable())
	if err != nil {
		return nil, err
	}
	var nonce [8]byte
	rand.Read(nonce[:]) // never fails
	id := e.TableID()
	return &watershedv1.OpenSessionResponse{
		Session: &watershedv1.WriteSession{BornMs: time.Now().UnixMilli(), Nonce: binary.LittleEndian.Uint64(nonce[:])},
		LifeMs:  sessionLife.Milliseconds(), Region: s.o.Region, TableId: id[:], Type: e.Table.Type.String(),
		Shards: uint32(s.o.Router.Shards()),
	}, nil
}

// tableKey converts a client's key of a table.
func tableKey(v *watershedv1.Value) ([]byte, error) {
	key, err := answer.KeyValue(v)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "the key: %v", err)
	}
	b := key.AppendKey(nil)
	if len(b) > table.MaxKey {
		return nil, status.Errorf(codes.InvalidArgument, "the table key has %d bytes, and the limit is %d", len(b), table.MaxKey)
	}
	return b, nil
}

// Write implements the service.
func (s stateService) Write(ctx context.Context, in *watershedv1.WriteRequest) (*watershedv1.WriteResponse, error) {
	e, err := s.table(ctx, in.GetTable())
	if err != nil {
		return nil, err
	}
	if id := e.TableID(); len(in.GetTableId()) > 0 && !slices.Equal(in.GetTableId(), id[:]) {
		return nil, router.WithReason(codes.FailedPrecondition, reasonOtherTable, "table %s was made again", e.Name)
	}
	key, err := tableKey(in.GetKey())
	if err != nil {
		return nil, err
	}
	if router.Hops(ctx) == 0 {
		s.Reporter.countWrite(e.Name)
	}
	of, ok := e.Table.Type.CRDT()
	if !ok {
		return s.writeOwned(ctx, e, key, in)
	}
	op, err := toOp(in, of)
	if err != nil {
		return nil, err
	}
	self, _ := s.o.Member(s.o.Region)
	result, err := s.o.Router.Propose(ctx, table.ShardOf(e.TableID(), key, s.o.Router.Shards()), &tables.Write{
		Actor: crdttable.Actor(self.Member), Table: e.TableID(), Type: of, Key: e.Table.RowKey(key, op.Data), Op: op,
		Now: time.Now().UnixMilli(), Limits: clientLimits,
	})
	switch {
	case err != nil:
		return nil, err
	case result.Code.Accepted():
		return &watershedv1.WriteResponse{Region: s.o.Region, Again: result.Code == shard.Duplicate}, nil
	case result.Code == shard.Refused:
		return nil, refusedWrite(e.Table, result)
	}
	return nil, status.Errorf(codes.Internal, "internal error: the shard did not apply the table write (%v: %s). If this repeats, report a bug", result.Code, result.Reason)
}

// refusedWrite says why a shard refused an operation, which had no effect.
func refusedWrite(d table.Def, result shard.Result) error {
	name := d.Name
	switch result.Refusal {
	case tables.RefusedActor, tables.RefusedUnknown:
		return router.WithReason(codes.Unavailable, router.ReasonNotBegun, "%s", result.Reason)
	case tables.RefusedExpired:
		return router.WithReason(codes.Aborted, reasonExpired, "%s", result.Reason)
	case tables.RefusedSessions, tables.RefusedGaps:
		return router.Exhausted(&limit.Exhausted{What: result.Reason, Wait: streamWait})
	case tables.RefusedDropped:
		return status.Errorf(codes.NotFound, "there is no table %q", name)
	case tables.RefusedSize:
		return status.Errorf(codes.FailedPrecondition, "table %s: %s%s", name, result.Reason, moreRoom(d))
	case tables.RefusedAhead:
		return status.Errorf(codes.FailedPrecondition, "table %s: %s", name, result.Reason)
	}
	return status.Errorf(codes.InvalidArgument, "table %s: %s", name, result.Reason)
}

// moreRoom says what to do about a set that is full.
func moreRoom(d table.Def) string {
	switch {
	case d.Parts > 0:
		return fmt.Sprintf(" in each of its %d parts: remove elements, or copy the set to a new table with more `parts` or a higher `value.max_bytes`", d.Parts)
	case d.Type == table.Set, d.Type == table.LWWSet:
		return ": remove elements, or copy the set to a new table with `parts: 4096`, which holds millions"
	}
	return ""
}

// toOp converts a client's operation.
func toOp(in *watershedv1.WriteRequest, of crdttable.Type) (op crdttable.Op, err error) {
	op.ID, err = toID(in.GetSession(), in.GetSequence())
	if err != nil {
		return op, err
	}
	register := of == crdttable.TypeRegister
	switch x := in.GetOperation().(type) {
	case *watershedv1.WriteRequest_Put:
		op.Kind, op.Data = crdttable.Assign, x.Put
	case *watershedv1.WriteRequest_Delete:
		op.Kind = crdttable.Clear
	case *watershedv1.WriteRequest_Increment:
		op.Kind, op.Amount = crdttable.Increment, x.Increment
	case *watershedv1.WriteRequest_Add:
		op.Kind, op.Data = crdttable.Insert, x.Add
	case *watershedv1.WriteRequest_Remove:
		op.Kind, op.Data = crdttable.Remove, x.Remove
	case *watershedv1.WriteRequest_CompareAndSet:
		return op, status.Errorf(codes.InvalidArgument, "a %s does not support compare-and-set: only an owned table does, since one region orders all writes to each of its keys", of)
	default:
		return op, status.Error(codes.InvalidArgument, "the write request specifies no operation")
	}
	if register || of == crdttable.TypeLWWSet {
		op.Time = crdttable.Time(in.GetTime())
	}
	if of == crdttable.TypeSet {
		for _, o := range in.GetObserved() {
			id, err := toID(o.GetSession(), o.GetSequence())
			if err != nil {
				return op, err
			}
			op.Observed = append(op.Observed, id)
		}
	}
	if err := op.Validate(of, math.MaxInt64>>16, math.MaxInt64>>16); err != nil {
		return op, status.Errorf(codes.InvalidArgument, "%v", err)
	}
	return op, nil
}

func toID(s *watershedv1.WriteSession, sequence uint64) (crdttable.ID, error) {
	id := crdttable.ID{Session: crdttable.SessionID{Born: s.GetBornMs(), Nonce: s.GetNonce()}, Sequence: sequence}
	if s == nil || sequence == 0 {
		return id, status.Error(codes.InvalidArgument, "the write request needs a client session and a sequence number of 1 or more")
	}
	return id, nil
}

func fromID(id crdttable.ID) *watershedv1.OperationID {
	return &watershedv1.OperationID{
		Session: &watershedv1.WriteSession{BornMs: id.Session.Born, Nonce: id.Session.Nonce}, Sequence: id.Sequence,
	}
}

// keyValue decodes a key.
func keyValue(key []byte) (*watershedv1.Value, error) {
	v, rest, err := crdt.CutKey(key)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("malformed table key: %d unexpected bytes follow its value", len(rest))
	}
	if err != nil {
		return nil, fmt.Errorf("key %x: %w", key, err)
	}
	return apivalue.Of(v), nil
}
