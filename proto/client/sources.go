package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Sources reports every region's progress in the sources of all jobs; see watershedv1.ClusterServiceClient.
func (c *Client) Sources(ctx context.Context) ([]*watershedv1.RegionSources, error) {
	out, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Sources, &watershedv1.SourcesRequest{})
	return out.GetRegions(), err
}

// SealSource ends the incarnation of a log that can't be continued, and begins the next one. The name is
// REGION/TOPIC/PARTITION, or REGION/TOPIC for all stopped partitions; see watershedv1.SealSourceRequest. A retry after an
// unknown outcome returns the existing seal.
func (c *Client) SealSource(ctx context.Context, in *watershedv1.SealSourceRequest) (*watershedv1.SealSourceResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.SealSource, in)
}
