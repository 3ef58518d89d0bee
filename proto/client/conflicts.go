package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Conflicts lists what the divergence ledgers hold; see watershedv1.ClusterServiceClient, as for the others here.
func (c *Client) Conflicts(ctx context.Context, in *watershedv1.ConflictsRequest) (*watershedv1.ConflictsResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Conflicts, in)
}

// DiscardConflict discards a lost write.
func (c *Client) DiscardConflict(ctx context.Context, id, reason string) (*watershedv1.DiscardConflictResponse, error) {
	in := &watershedv1.DiscardConflictRequest{Id: id, Reason: reason}
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.DiscardConflict, in)
}

// ReplayConflict repeats a lost write. With anyway it does so even if the row has changed since.
func (c *Client) ReplayConflict(ctx context.Context, id string, anyway bool) (*watershedv1.ReplayConflictResponse, error) {
	in := &watershedv1.ReplayConflictRequest{Id: id, Anyway: anyway}
	return ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.ReplayConflict, in)
}
