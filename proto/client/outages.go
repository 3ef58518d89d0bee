package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// JobDefaults returns what holds for jobs whose files make no choice, and lists those jobs.
func (c *Client) JobDefaults(ctx context.Context) (*watershedv1.DefaultsResponse, error) {
	return ask(ctx, c, quick, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.Defaults, &watershedv1.DefaultsRequest{})
}

// SetJobDefaults changes that in every region, also for the jobs that run.
func (c *Client) SetJobDefaults(ctx context.Context, in *watershedv1.SetDefaultsRequest) (*watershedv1.DefaultsResponse, error) {
	return change(ctx, c, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.SetDefaults, in)
}

// RegionAway lets the sinks of waiting jobs go on without a region whose sources can't be read, until they can.
func (c *Client) RegionAway(ctx context.Context, region string) (*watershedv1.RegionAwayResponse, error) {
	in := &watershedv1.RegionAwayRequest{Region: region}
	return ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.RegionAway, in)
}
