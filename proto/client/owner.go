package client

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Ownership tells who owns a shard, as each region sees it; see watershedv1.ClusterServiceClient, as for the others here.
func (c *Client) Ownership(ctx context.Context, shard uint32) (*watershedv1.OwnershipResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Ownership, &watershedv1.OwnershipRequest{Shard: shard})
}

// Flip hands a shard to another region, as planned. If the first try's answer was lost and a retry finds the shard already
// there, the response has no old owner and its certificate has a note.
func (c *Client) Flip(ctx context.Context, shard uint32, to string) (out *watershedv1.FlipResponse, err error) {
	tries := 0
	err = c.call(ctx, whole, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		tries++
		out, err = watershedv1.NewClusterServiceClient(cc).Flip(ctx, &watershedv1.FlipRequest{Shard: shard, To: to})
		return err
	})
	if tries > 1 && IsOwner(err) {
		note := &watershedv1.FlipCertificate{Note: "what the first try came to is not known"}
		return &watershedv1.FlipResponse{Certificate: note}, nil
	}
	return out, err
}

// Force makes a region the owner of a shard without the regions it can't reach. With dry it only reports what that would
// cost.
func (c *Client) Force(ctx context.Context, shard uint32, to string, dry bool) (*watershedv1.ForceResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Force, &watershedv1.ForceRequest{Shard: shard, To: to, Dry: dry})
}

// Owns reports whether a region says that it owns a shard, and no other region knows a later epoch. Its own word is not enough:
// a deposed owner that has just started says the same, until it hears from the others.
func Owns(views *watershedv1.OwnershipResponse, region string) bool {
	for _, own := range views.GetRegions() {
		if own.GetRegion() == region && own.GetOwner() == region && own.GetStanding() == "owning" {
			return !slices.ContainsFunc(views.GetRegions(), func(v *watershedv1.ShardOwnership) bool { return v.GetEpoch() > own.GetEpoch() })
		}
	}
	return false
}

// OwnerUnconfirmed reports whether the owner that the views name may be down or deposed: no responding region holds the shard's
// lease, and a silent one may know more.
func OwnerUnconfirmed(views *watershedv1.OwnershipResponse) bool {
	silent := false
	for _, view := range views.GetRegions() {
		if view.GetServes() {
			return false
		}
		silent = silent || view.GetNote() != ""
	}
	return silent
}

// IsOwner reports whether a flip was refused since the region owns the shard already.
func IsOwner(err error) bool { return Detail(err).GetReason() == "already the owner" }
