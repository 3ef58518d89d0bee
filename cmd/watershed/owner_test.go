package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Ownership says that us-east owns everything and ap-south is away. For lost shards, us-east is away.
func (n *fakeNode) Ownership(_ context.Context, in *watershedv1.OwnershipRequest) (*watershedv1.OwnershipResponse, error) {
	if slices.Contains(n.lost, in.GetShard()) {
		return &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{
			{Region: "us-east", Note: "cannot be reached"}, {Region: "ap-south", Owner: "us-east", Standing: "following"},
		}}, nil
	}
	return &watershedv1.OwnershipResponse{Regions: []*watershedv1.ShardOwnership{
		{Region: "us-east", Owner: "us-east", Epoch: 3<<16 + 1, Standing: "owning", Serves: true, LeaseMs: 800, Last: 7, Confirmed: 6,
			Members: []*watershedv1.OwnershipMember{{Member: 1, Region: "us-east"}, {Member: 2, Region: "ap-south", Behind: true}}},
		{Region: "ap-south", Note: "cannot be reached: connection error: desc = \"reset by peer\""},
	}}, nil
}

// Flip to ap-south finds that somebody else has done it. To other regions it hands over shard 0; shard 1 was handed over while
// it tried.
func (n *fakeNode) Flip(_ context.Context, in *watershedv1.FlipRequest) (*watershedv1.FlipResponse, error) {
	switch {
	case in.GetTo() == "ap-south":
		st, err := status.Newf(codes.FailedPrecondition, "shard %d: region %s owns it already", in.GetShard(), in.GetTo()).
			WithDetails(&watershedv1.ErrorDetail{Reason: "already the owner"})
		if err != nil {
			return nil, err
		}
		return nil, st.Err()
	case in.GetShard() == 0:
		held := &watershedv1.HeldState{Rows: 3, Digest: []byte{0xab}}
		return &watershedv1.FlipResponse{From: "us-east", FromEpoch: 3<<16 + 1, Epoch: 4<<16 + 2, Position: 7, PositionEpoch: 3<<16 + 1, PauseUs: 38200,
			Certificate: &watershedv1.FlipCertificate{Equal: true, Given: held, Taken: held}}, nil
	}
	return &watershedv1.FlipResponse{Certificate: &watershedv1.FlipCertificate{Note: "what the first try came to is not known"}}, nil
}

// Force is refused, except for lost shards.
func (n *fakeNode) Force(_ context.Context, in *watershedv1.ForceRequest) (*watershedv1.ForceResponse, error) {
	i := slices.Index(n.lost, in.GetShard())
	if in.GetDry() && i != 0 || i > 0 {
		return &watershedv1.ForceResponse{Without: []string{"us-east"}, Unknown: in.GetShard() == 1, Last: 7, Confirmed: 6}, nil
	}
	return nil, status.Errorf(codes.FailedPrecondition, "shard %d: the owner may be alive", in.GetShard())
}

// If two operators flip to the same region at once, neither gets an error.
func TestTwoFlipsOfAllShardsToOneRegionBothSucceed(t *testing.T) {
	endpoint := (&fakeNode{}).serve(t)
	if _, stderr, code := watershed(t, "owner", "flip", "--to", "ap-south", "--all", "--endpoint", endpoint); code != 0 {
		t.Errorf("status %d: %s", code, stderr)
	}
	_, stderr, code := watershed(t, "owner", "flip", "--to", "ap-south", "--shard", "1", "--endpoint", endpoint)
	if code != 1 || strings.Count(stderr, "shard 1") != 1 {
		t.Errorf("status %d: %s", code, stderr)
	}
}

// A force of all shards skips those whose owner answers, and continues after one that can't be forced.
func TestForceOfAllShardsSkipsLiveOwnersAndGoesOnAfterAFailure(t *testing.T) {
	for _, x := range []struct {
		lost   []uint32
		code   int
		forced bool
		says   string
	}{
		{nil, 1, false, "the owner of each shard responds"},
		{[]uint32{0, 1}, 1, true, "not forced for shards 0"},
		{[]uint32{5, 1}, 0, true, "shard 0: us-east owns it"},
	} {
		stdout, stderr, code := watershed(t, "owner", "force", "--to", "ap-south", "--all", "--yes", "--endpoint", (&fakeNode{lost: x.lost}).serve(t))
		if code != x.code || x.forced != strings.Contains(string(stdout), `"shard":1`) || !strings.Contains(stderr, x.says) {
			t.Errorf("lost %v: status %d, printed %s, said %s", x.lost, code, stdout, stderr)
		}
	}
}
