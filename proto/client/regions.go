package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// CheckRegion lists what would be lost if a region were removed now.
func (c *Client) CheckRegion(ctx context.Context, region string) ([]string, error) {
	out, err := ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.CheckRegion, &watershedv1.CheckRegionRequest{Region: region})
	return out.GetLost(), err
}

// RemoveRegion removes a region for good; with force, even if data is lost. It may be called again after a failure.
func (c *Client) RemoveRegion(ctx context.Context, region string, force bool) (*watershedv1.RemoveRegionResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.RemoveRegion, &watershedv1.RemoveRegionRequest{Region: region, Force: force})
}

// AddRegion admits a region that is listed in the nodes' files, and names the regions that have yet to hear of it.
func (c *Client) AddRegion(ctx context.Context, region string) ([]string, error) {
	out, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.AddRegion, &watershedv1.AddRegionRequest{Region: region})
	return out.GetMissing(), err
}

// FoundRegion founds the region of the node that answers, whose nodes wait for that. Regions in without need not answer.
func (c *Client) FoundRegion(ctx context.Context, without ...string) (*watershedv1.FoundRegionResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.FoundRegion, &watershedv1.FoundRegionRequest{Without: without})
}
