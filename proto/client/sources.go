package client

import (
	"context"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Sources reports every region's progress in the sources of all jobs; see watershedv1.ClusterServiceClient.
func (c *Client) Sources(ctx context.Context) ([]*watershedv1.RegionSources, error) {
	page := func(region, after string) ([]*watershedv1.RegionSources, error) {
		in := &watershedv1.SourcesRequest{Region: region, After: &after}
		out, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Sources, in)
		return out.GetRegions(), err
	}
	regions, err := page("", "")
	for _, r := range regions {
		r.Jobs, err = lists.Paged((*watershedv1.Job).GetName, func(after string) ([]*watershedv1.Job, bool, error) {
			if after == "" {
				return r.GetJobs(), r.GetMore(), nil
			}
			next, err := page(r.GetRegion(), after)
			if len(next) == 0 {
				return nil, false, err
			}
			r.Note = next[0].GetNote()
			return next[0].GetJobs(), next[0].GetMore(), nil
		})
		if err != nil {
			return nil, err
		}
		r.More = false
	}
	return regions, err
}

// SealSource ends the incarnation of a log that can't be continued, and begins the next one. The name is
// REGION/TOPIC/PARTITION, or REGION/TOPIC for all stopped partitions; see watershedv1.SealSourceRequest. A retry after an
// unknown outcome returns the existing seal.
func (c *Client) SealSource(ctx context.Context, in *watershedv1.SealSourceRequest) (*watershedv1.SealSourceResponse, error) {
	return change(ctx, c, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.SealSource, in)
}

// ResyncRegion lets a region that is behind take the other regions' states without proof of a common history. It returns the
// shards that waited for such a proof, before they have taken the states. It is safe to repeat.
func (c *Client) ResyncRegion(ctx context.Context, region string) (shards []uint32, err error) {
	out, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.ResyncRegion,
		&watershedv1.ResyncRegionRequest{Region: region})
	return out.GetShards(), err
}
