package workflow

import (
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// A lost write that two regions have in their ledgers is one conflict. It is settled in each that answers; the others are named.
func TestAConflictIsSettledWhereverItIsHeld(t *testing.T) {
	const id = "0-1@1-7"
	w := newWorld(t, "b", "c")
	w.play = func(region string, in proto.Message) (proto.Message, error) {
		switch ask := in.(type) {
		case *watershedv1.ConflictsRequest:
			if region == "b" {
				return &watershedv1.ConflictsResponse{Conflicts: []*watershedv1.Conflict{{Id: "0-1@1-8"}, {Id: id, Regions: []string{"b"}}}}, nil
			}
		case *watershedv1.DiscardConflictRequest:
			if region == "b" && ask.GetRegion() == "b" {
				return &watershedv1.DiscardConflictResponse{Regions: []string{"b"}}, nil
			}
		}
		return nil, errSilent
	}
	w.ledgers = map[keyspace.ShardID][]*watershedv1.Conflict{0: {{Id: id, Regions: []string{"a"}}}}
	list, err := w.Conflicts(t.Context(), &watershedv1.ConflictsRequest{})
	if err != nil || len(list.GetConflicts()) != 2 || !slices.Equal(list.GetMissing(), []string{"c"}) {
		t.Fatalf("conflicts: %v, %v", list, err)
	}
	if c := list.GetConflicts()[0]; c.GetId() != id || !slices.Equal(c.GetRegions(), []string{"a", "b"}) {
		t.Errorf("the first one: %v", c)
	}
	settled, err := w.DiscardConflict(t.Context(), &watershedv1.DiscardConflictRequest{Id: id, Reason: "seen"})
	if err != nil || !slices.Equal(settled.GetRegions(), []string{"b"}) || !slices.Equal(settled.GetMissing(), []string{"c"}) {
		t.Errorf("settled: %v, %v", settled, err)
	}
	for ask, code := range map[*watershedv1.DiscardConflictRequest]codes.Code{
		{Id: id}:                         codes.InvalidArgument, // no reason
		{Id: "9-1@1-7", Reason: "seen"}:  codes.InvalidArgument, // no such shard
		{Id: "0-1@1-7 ", Reason: "seen"}: codes.InvalidArgument,
	} {
		if _, err := w.DiscardConflict(t.Context(), ask); status.Code(err) != code {
			t.Errorf("%v: %v", ask, err)
		}
	}
}
