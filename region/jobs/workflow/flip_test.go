package workflow

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// given is what region a ends with, and taken where region b begins.
var (
	given = election.EntryID{Epoch: election.EpochOf(1, 1), Position: 7}
	taken = election.EntryID{Epoch: election.EpochOf(2, 2), Position: 8}
)

// flipped has region a hand shard 0 to region b. A word of b's epoch comes after some time, and b itself answers some time later.
func flipped(t *testing.T, heard, answers time.Duration, by string) (*watershedv1.FlipResponse, error) {
	w, began := newWorld(t, "b", "c"), time.Now()
	w.owner = &ownedLog{
		flip: func() (owner.Handover, error) {
			return owner.Handover{Note: election.Note{Epoch: given.Epoch, EntryID: given}, Since: began}, nil
		},
		view: func() owner.View {
			if time.Since(began) < heard {
				return owner.View{Owner: "a", Epoch: given.Epoch, Last: given}
			}
			return owner.View{Owner: w.RegionIDs()[strings.Index("abc", by)], Epoch: taken.Epoch, Last: taken}
		},
	}
	w.play = func(region string, in proto.Message) (proto.Message, error) {
		if time.Since(began) < answers {
			return nil, errSilent
		}
		return &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{{Region: region, Turns: []*watershedv1.OwnershipTurn{
			{Epoch: uint64(taken.Epoch), Position: uint64(taken.Position), State: heldState(ownedtable.Turn{})}}}}}, nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	return w.Flip(ctx, &watershedv1.FlipRequest{To: "b"})
}

// A flip ends when the new owner is heard of, and waits a moment for its word of what it holds: without that the flip is done anyway.
func TestAFlipWaitsForTheNewOwner(t *testing.T) {
	for name, x := range map[string]struct {
		heard, answers time.Duration
		by             string
		code           codes.Code
		equal          bool
	}{
		"at once":                {by: "b", equal: true},
		"late":                   {heard: 3 * time.Second, answers: 3500 * time.Millisecond, by: "b", equal: true},
		"without a certificate":  {heard: time.Second, answers: time.Hour, by: "b"},
		"never":                  {heard: time.Hour, by: "b", code: codes.DeadlineExceeded},
		"another has taken over": {heard: time.Second, by: "c", code: codes.Aborted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				out, err := flipped(t, x.heard, x.answers, x.by)
				if status.Code(err) != x.code {
					t.Fatal(err)
				}
				if err != nil {
					return
				}
				if pause := time.Duration(out.GetPauseUs()) * time.Microsecond; pause < x.heard || pause > x.heard+lookEvery {
					t.Errorf("a pause of %v, want %v", pause, x.heard)
				}
				c := out.GetCertificate()
				if c.GetEqual() != x.equal || (c.GetNote() == "") != x.equal || out.GetEpoch() != uint64(taken.Epoch) {
					t.Errorf("flipped: %v", out)
				}
			})
		})
	}
}

// An order whose first try was not answered is sent again, and then finds that the shard is handed over: that is no failure.
func TestAFlipThatWasDoneBeforeIsDone(t *testing.T) {
	lost, done := status.Error(codes.Unavailable, "connection reset"), &owner.NotOwnerError{Owner: "b", Epoch: taken.Epoch}
	for name, x := range map[string]struct {
		tries []error
		code  codes.Code
	}{
		"not answered at first": {[]error{lost, done}, codes.OK},
		"it was b's before":     {[]error{done}, codes.FailedPrecondition},
	} {
		w, tries := newWorld(t, "b"), x.tries
		w.tries = len(tries)
		w.owner = &ownedLog{flip: func() (owner.Handover, error) {
			err := tries[0]
			tries = tries[1:]
			return owner.Handover{}, err
		}, view: func() owner.View { return owner.View{Owner: "b", Epoch: taken.Epoch} }}
		out, err := w.Flip(t.Context(), &watershedv1.FlipRequest{To: "b"})
		if status.Code(err) != x.code || err == nil && out.GetCertificate().GetNote() != "what the first try came to is not known" {
			t.Errorf("%s: %v, %v", name, out, err)
		}
	}
}

// Region a has just started, and has not heard that c took the shard over during its absence.
func TestAFlipToAFormerOwnerReachesItsSuccessor(t *testing.T) {
	for name, x := range map[string]struct {
		former  crdt.RegionID
		refusal error
		epochAt election.Epoch // the epoch of c's view
		from    string
	}{
		"a takes itself for the owner": {"a", election.ErrIsOwner, taken.Epoch, "c"},
		"a takes b for the owner":      {"b", &owner.NotOwnerError{Owner: "b", Epoch: given.Epoch}, taken.Epoch, "c"},
		"c is the one that is behind":  {"a", election.ErrIsOwner, given.Epoch - 1, ""},
	} {
		w := newWorld(t, "b", "c")
		w.owner = &ownedLog{
			flip: func() (owner.Handover, error) { return owner.Handover{}, x.refusal },
			view: func() owner.View { return owner.View{Owner: x.former, Epoch: given.Epoch} },
		}
		w.play = func(region string, in proto.Message) (proto.Message, error) {
			if region != "c" {
				return nil, errSilent
			}
			if _, flips := in.(*watershedv1.FlipRequest); flips {
				return &watershedv1.FlipResponse{From: region}, nil
			}
			return &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{{Region: region, Owner: region, Epoch: uint64(x.epochAt)}}}, nil
		}
		out, err := w.Flip(t.Context(), &watershedv1.FlipRequest{To: string(x.former)})
		if refused := router.Detail(err).GetReason() == reasonOwner; out.GetFrom() != x.from || refused != (x.from == "") {
			t.Errorf("%s: %v, %v", name, out, err)
		}
	}
}
