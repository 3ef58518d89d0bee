package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// CheckRegion lists what would be lost if a region were removed now.
func (c *Client) CheckRegion(ctx context.Context, region string) ([]string, error) {
	out, err := c.CheckRemoval(ctx, region)
	return out.GetLost(), err
}

// CheckRemoval is CheckRegion with the whole answer.
func (c *Client) CheckRemoval(ctx context.Context, region string) (*watershedv1.CheckRegionResponse, error) {
	in := &watershedv1.CheckRegionRequest{Region: region}
	return ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.CheckRegion, in)
}

// RemoveRegion removes a region for good; with force, even if data is lost. It may be called again after a failure.
func (c *Client) RemoveRegion(ctx context.Context, region string, force bool) (*watershedv1.RemoveRegionResponse, error) {
	return change(ctx, c, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.RemoveRegion, &watershedv1.RemoveRegionRequest{Region: region, Force: force})
}

// AddRegion admits a region that is listed in the nodes' files. The addition is durable when it returns, so the list is empty.
func (c *Client) AddRegion(ctx context.Context, region string) ([]string, error) {
	out, err := change(ctx, c, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.AddRegion, &watershedv1.AddRegionRequest{Region: region})
	return out.GetMissing(), err
}

// FoundRegion founds the region of the node that answers, whose nodes wait for that. Regions in without need not answer.
func (c *Client) FoundRegion(ctx context.Context, without ...string) (*watershedv1.FoundRegionResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.FoundRegion, &watershedv1.FoundRegionRequest{Without: without})
}

// Readiness has every node try what a takeover needs, and says for each region whether it could take over now.
func (c *Client) Readiness(ctx context.Context) (*watershedv1.ReadinessResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewOverviewServiceClient, watershedv1.OverviewServiceClient.Readiness, &watershedv1.ReadinessRequest{})
}

// Costs says what a job and its stages cost in the answering node's region, or all jobs for "".
func (c *Client) Costs(ctx context.Context, job string) (*watershedv1.CostsResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewOverviewServiceClient, watershedv1.OverviewServiceClient.Costs, &watershedv1.CostsRequest{Job: job})
}

// FlipObstacles returns a sentence for each reason why rows that are sent now would wait after a flip to a region.
func FlipObstacles(answer *watershedv1.ReadinessResponse, to string) (why []string) {
	for _, r := range answer.GetRegions() {
		for _, o := range r.GetObstacles() {
			if r.GetRegion() == to && o.GetBlocksFlip() {
				why = append(why, o.GetText())
			}
		}
	}
	return why
}
