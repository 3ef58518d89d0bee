package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// SetRate pauses a job or a pipe, resumes it, or limits how fast it reads.
func (c *Client) SetRate(ctx context.Context, in *watershedv1.SetRateRequest) (*watershedv1.SetRateResponse, error) {
	return change(ctx, c, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.SetRate, in)
}

// Skip lets a partition go on that has stopped at a record which the job can't apply. It is safe to repeat.
func (c *Client) Skip(ctx context.Context, in *watershedv1.SkipRequest) (*watershedv1.SkipResponse, error) {
	return change(ctx, c, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.Skip, in)
}

// ReplayJob begins a job's next generation beside the running one. It returns at once; ShowJob tells how far the replay is.
func (c *Client) ReplayJob(ctx context.Context, in *watershedv1.ReplayRequest) (*watershedv1.ReplayResponse, error) {
	return change(ctx, c, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.Replay, in)
}

// SwitchJob gives a job's windows after a boundary to another of its generations.
func (c *Client) SwitchJob(ctx context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	return change(ctx, c, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.Switch, in)
}

// RescaleJob moves a job to another number of shards. It returns at once; the Lineage of ShowJob tells how far that is.
func (c *Client) RescaleJob(ctx context.Context, in *watershedv1.RescaleRequest) (*watershedv1.RescaleResponse, error) {
	return change(ctx, c, watershedv1.NewLifecycleServiceClient, watershedv1.LifecycleServiceClient.Rescale, in)
}
