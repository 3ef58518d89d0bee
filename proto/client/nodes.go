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
