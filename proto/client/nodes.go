package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// AddNode admits a node to the answering node's region; see watershedv1.ClusterServiceClient, as for the others here.
func (c *Client) AddNode(ctx context.Context, n *watershedv1.AddNodeRequest) (*watershedv1.NodeResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.AddNode, n)
}

// DrainNode moves a node's replicas to other nodes of its region.
func (c *Client) DrainNode(ctx context.Context, id string) (*watershedv1.NodeResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.DrainNode, &watershedv1.DrainNodeRequest{Id: id})
}

// RemoveNode drains a node and removes it from its region for good.
func (c *Client) RemoveNode(ctx context.Context, id string) (*watershedv1.NodeResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.RemoveNode, &watershedv1.RemoveNodeRequest{Id: id})
}

// Replicate raises the number of replicas of each shard in a region, which must be the answering node's.
func (c *Client) Replicate(ctx context.Context, region string, replication uint32) (*watershedv1.ReplicateResponse, error) {
	in := &watershedv1.ReplicateRequest{Region: region, Replication: replication}
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Replicate, in)
}
