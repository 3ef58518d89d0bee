package service

import (
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	crdttable "github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace/table"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// numbered makes a request the third write of a session.
func numbered(in *watershedv1.WriteRequest) *watershedv1.WriteRequest {
	in.Session, in.Sequence = &watershedv1.WriteSession{BornMs: 1000, Nonce: 7}, 3
	return in
}

func putOf(value string) *watershedv1.WriteRequest {
	return numbered(&watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Put{Put: []byte(value)}})
}

func swapOf(set *watershedv1.CompareAndSet) *watershedv1.WriteRequest {
	return numbered(&watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_CompareAndSet{CompareAndSet: set}})
}

func incrementOf(by int64) *watershedv1.WriteRequest {
	return numbered(&watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Increment{Increment: by}})
}

var leases = catalog.Entry{Name: "leases", Generation: catalog.GenerationOf(1, 2), Table: table.Def{TTL: 5000, MaxBytes: 4}}

func TestWritesToOwnedTablesBecomeOperations(t *testing.T) {
	at := election.EntryID{Epoch: 9, Position: 4}
	for name, c := range map[string]struct {
		in   *watershedv1.WriteRequest
		want ownedtable.Op
	}{
		"put":    {putOf("abcd"), ownedtable.Op{Kind: ownedtable.Put, Value: []byte("abcd"), TTL: 5000}},
		"delete": {numbered(&watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Delete{}}), ownedtable.Op{Kind: ownedtable.Delete}},
		"if absent": {swapOf(&watershedv1.CompareAndSet{Expect: &watershedv1.CompareAndSet_Absent{Absent: true}}),
			ownedtable.Op{Kind: ownedtable.Put, TTL: 5000, Expect: ownedtable.Expect{Kind: ownedtable.Absent}}},
		"if at a version": {swapOf(&watershedv1.CompareAndSet{Expect: &watershedv1.CompareAndSet_Version{Version: fromEntryID(at)}}),
			ownedtable.Op{Kind: ownedtable.Put, TTL: 5000, Expect: ownedtable.Expect{Kind: ownedtable.AtVersion, Version: at}}},
	} {
		c.want.Table, c.want.Key = ownedtable.TableID(leases.Generation), []byte("key")
		c.want.ID = ownedtable.ID{Session: ownedtable.Session{Born: 1000, Nonce: 7}, Sequence: 3}
		if got, err := toOwnedOp(leases, []byte("key"), c.in); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}

func TestWrongWritesAreRefused(t *testing.T) {
	owned := func(in *watershedv1.WriteRequest) error {
		_, err := toOwnedOp(leases, nil, in)
		return err
	}
	counter := func(in *watershedv1.WriteRequest) error {
		_, err := toOp(in, crdttable.TypeCounter)
		return err
	}
	unborn, unnumbered := putOf("a"), incrementOf(1)
	unborn.Session.BornMs, unnumbered.Sequence = -1, 0
	for _, c := range []struct {
		err  error
		code codes.Code
		says string
	}{
		{owned(putOf("abcde")), codes.FailedPrecondition, "5 bytes, and the limit is 4"},
		{owned(swapOf(&watershedv1.CompareAndSet{})), codes.InvalidArgument, "has no condition"},
		{owned(swapOf(&watershedv1.CompareAndSet{Expect: &watershedv1.CompareAndSet_Absent{}})), codes.InvalidArgument, "has no condition"},
		{owned(incrementOf(1)), codes.InvalidArgument, "put, compare-and-set and delete"},
		{owned(unborn), codes.InvalidArgument, "no valid start time"},
		{counter(incrementOf(1)), codes.OK, ""},
		{counter(putOf("a")), codes.InvalidArgument, ""},
		{counter(unnumbered), codes.InvalidArgument, "sequence number of 1 or more"},
		{counter(swapOf(&watershedv1.CompareAndSet{})), codes.InvalidArgument, "only an owned table"},
		{counter(numbered(&watershedv1.WriteRequest{})), codes.InvalidArgument, "specifies no operation"},
	} {
		if s := status.Convert(c.err); s.Code() != c.code || !strings.Contains(s.Message(), c.says) {
			t.Errorf("got %v, want %v that says %q", c.err, c.code, c.says)
		}
	}
}

// The code and the reason tell a client whether to try again, to open a new session, or to give up.
func TestRefusalsTellClientsWhatToDo(t *testing.T) {
	for refusal, want := range map[tables.Refusal]struct {
		code   codes.Code
		reason string
	}{
		tables.RefusedActor:     {codes.Unavailable, router.ReasonNotBegun},
		tables.RefusedUnknown:   {codes.Unavailable, router.ReasonNotBegun},
		tables.RefusedExpired:   {codes.Aborted, reasonExpired},
		tables.RefusedSessions:  {code: codes.ResourceExhausted},
		tables.RefusedGaps:      {code: codes.ResourceExhausted},
		tables.RefusedDropped:   {code: codes.NotFound},
		tables.RefusedAhead:     {code: codes.FailedPrecondition},
		tables.RefusedSize:      {code: codes.FailedPrecondition},
		tables.RefusedOperation: {code: codes.InvalidArgument},
	} {
		err := refusedWrite(table.Def{Name: "likes"}, shard.Result{Refusal: refusal})
		if waits := router.RetryAfter(err) > 0; status.Code(err) != want.code || router.Detail(err).GetReason() != want.reason || waits != (want.code == codes.ResourceExhausted) {
			t.Errorf("%v: got %v with %v, a wait %t; want %+v", refusal, err, router.Detail(err), waits, want)
		}
	}
}

func TestOwnedResultsBecomeResponses(t *testing.T) {
	at := election.EntryID{Epoch: 9, Position: 4}
	respond := func(r ownedtable.Result) (*watershedv1.WriteResponse, error) {
		return new(Server).ownedResponse("leases", r.Append(nil))
	}
	out, err := respond(ownedtable.Result{Code: ownedtable.CompareFailed, Stands: true, Version: at, Again: true})
	if err != nil || !out.GetFailed() || !out.GetAgain() || toEntryID(out.GetVersion()) != at {
		t.Errorf("a retry of a failed comparison: %v, %v", out, err)
	}
	if out, err := respond(ownedtable.Result{Code: ownedtable.Applied, At: at}); err != nil || out.GetFailed() || out.GetVersion() != nil {
		t.Errorf("a delete: %v, %v", out, err)
	}
	for _, code := range []ownedtable.Code{ownedtable.Forgotten, ownedtable.Expired} {
		if _, err := respond(ownedtable.Result{Code: code}); status.Code(err) != codes.Aborted || router.Detail(err).GetReason() != reasonExpired {
			t.Errorf("%v: %v", code, err)
		}
	}
}
