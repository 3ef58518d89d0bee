package workflow

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/wan/owner"
)

func near(string) time.Duration { return 0 }

func TestTheFirstTryInADistantRegionHasTimeForItsRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		distant := func(string) time.Duration { return time.Hour }
		err := SeekOwner(t.Context(), "a", func(uint64) bool { return false }, distant, func(ctx context.Context, region string) error {
			if region == "a" {
				return OwnerStatus(&owner.NotOwnerError{Owner: "b", Epoch: election.EpochOf(3, 2)})
			}
			if deadline, _ := ctx.Deadline(); time.Until(deadline) <= seekWithin {
				t.Errorf("the try has %v", time.Until(deadline))
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// A call follows the word of each region until one that owns the shard takes it, over the moment when none does.
func TestACallFollowsRedirectsUntilAnOwnerTakesIt(t *testing.T) {
	named := func(region crdt.RegionID) error {
		return OwnerStatus(&owner.NotOwnerError{Owner: region, Epoch: election.EpochOf(3, 2)})
	}
	never := func(uint64) bool { return false }
	gone := status.Error(codes.Unavailable, "connection refused")
	bad := status.Error(codes.InvalidArgument, "no key")
	type answer struct {
		region string // that is to be asked
		err    error
	}
	for name, x := range map[string]struct {
		answers []answer
		code    codes.Code
	}{
		"here":                         {[]answer{{"a", nil}}, codes.OK},
		"elsewhere":                    {[]answer{{"a", named("b")}, {"b", nil}}, codes.OK},
		"an old word":                  {[]answer{{"a", named("b")}, {"b", named("c")}, {"c", nil}}, codes.OK},
		"handed over from here":        {[]answer{{"a", named("a")}, {"a", named("b")}, {"b", nil}}, codes.OK},
		"handed over to here":          {[]answer{{"a", named("b")}, {"b", named("b")}, {"a", nil}}, codes.OK},
		"nobody knows":                 {[]answer{{"a", named("")}, {"a", named("b")}, {"b", nil}}, codes.OK},
		"the owner is lost":            {[]answer{{"a", named("b")}, {"b", gone}, {"a", named("b")}, {"b", gone}, {"a", nil}}, codes.OK},
		"the own region has no answer": {[]answer{{"a", gone}}, codes.Unavailable},
		"refused for what it is":       {[]answer{{"a", named("b")}, {"b", bad}}, codes.InvalidArgument},
	} {
		left := slices.Clone(x.answers)
		err := SeekOwner(t.Context(), "a", never, near, func(_ context.Context, region string) error {
			if len(left) == 0 || left[0].region != region {
				t.Fatalf("%s: %s is asked, %v are left", name, region, left)
			}
			err := left[0].err
			left = left[1:]
			return err
		})
		if status.Code(err) != x.code || len(left) > 0 {
			t.Errorf("%s: %v, %v are left", name, err, left)
		}
	}
	hung := false
	err := SeekOwner(t.Context(), "a", never, near, func(ctx context.Context, region string) error {
		switch {
		case region == "b":
			hung = true
			<-ctx.Done()
			return status.FromContextError(ctx.Err()).Err()
		case hung:
			return nil // it has taken over
		}
		return named("b")
	})
	if err != nil {
		t.Errorf("the owner hangs until another region has taken over: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	if err := SeekOwner(ctx, "a", never, near, func(context.Context, string) error { return named("") }); !router.Temporary(err) {
		t.Errorf("nobody owns it for long: %v", err)
	}
}

// TestAFrozenOwnerIsNotWaitedFor: as soon as this region has heard that another one has taken over from the one that was asked, the call
// goes there. The word of the owner that hangs is not heard of as later.
func TestAFrozenOwnerIsNotWaitedFor(t *testing.T) {
	last := election.EpochOf(3, 2)
	var asked []string
	err := SeekOwner(t.Context(), "a", func(epoch uint64) bool {
		if epoch == uint64(election.EpochOf(3, 2)) {
			last = election.EpochOf(4, 3) // c has taken over
		}
		return uint64(last) > epoch
	}, near, func(ctx context.Context, region string) error {
		asked = append(asked, region)
		switch region {
		case "a":
			return OwnerStatus(&owner.NotOwnerError{Owner: map[election.MemberID]crdt.RegionID{2: "b", 3: "c"}[last.Owner()], Epoch: last})
		case "b":
			<-ctx.Done()
			if !errors.Is(ctx.Err(), context.Canceled) {
				t.Errorf("it is waited for until %v", ctx.Err())
			}
			return status.FromContextError(ctx.Err()).Err()
		}
		return nil
	})
	if want := []string{"a", "b", "a", "c"}; err != nil || !slices.Equal(asked, want) {
		t.Errorf("%v are asked, not %v: %v", asked, want, err)
	}
}
