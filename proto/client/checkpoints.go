package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Checkpoint makes a checkpoint of the answering node's region, or a savepoint if it is given a name. It returns when that
// is complete.
func (c *Client) Checkpoint(ctx context.Context, savepoint string) (*watershedv1.Checkpoint, error) {
	out, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Checkpoint, &watershedv1.CheckpointRequest{Savepoint: savepoint})
	return out.GetCheckpoint(), err
}

// Checkpoints returns the checkpoints of the answering node's region, oldest first, then its savepoints by name.
func (c *Client) Checkpoints(ctx context.Context) (*watershedv1.CheckpointsResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Checkpoints, &watershedv1.CheckpointsRequest{})
}

// DeleteSavepoint removes a savepoint of the answering node's region. One that does not exist is NOT_FOUND.
func (c *Client) DeleteSavepoint(ctx context.Context, savepoint string) error {
	_, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.DeleteSavepoint, &watershedv1.DeleteSavepointRequest{Savepoint: savepoint})
	return err
}
