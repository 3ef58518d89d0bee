package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// ValidatePipe is ValidateJob for the file of a pipe.
func (c *Client) ValidatePipe(ctx context.Context, name string, file []byte) (*watershedv1.ValidateJobResponse, error) {
	in := &watershedv1.ValidateJobRequest{FileName: name, File: file}
	return ask(ctx, c, quick, watershedv1.NewPipeServiceClient, watershedv1.PipeServiceClient.Validate, in)
}

// ApplyPipe registers a pipe, or changes one that runs, and returns when every reachable region has it. A file that is
// refused is INVALID_ARGUMENT; changing a running pipe's topics is FAILED_PRECONDITION.
func (c *Client) ApplyPipe(ctx context.Context, name string, file []byte) (*watershedv1.ApplyJobResponse, error) {
	in := &watershedv1.ApplyJobRequest{FileName: name, File: file}
	return change(ctx, c, watershedv1.NewPipeServiceClient, watershedv1.PipeServiceClient.Apply, in)
}

// ListPipes returns all pipes by name.
func (c *Client) ListPipes(ctx context.Context) ([]*watershedv1.Job, error) {
	return list(ctx, c, watershedv1.NewPipeServiceClient, watershedv1.PipeServiceClient.List, &watershedv1.ListJobsRequest{})
}

// ListAllPipes is ListAllJobs for pipes.
func (c *Client) ListAllPipes(ctx context.Context) ([]*watershedv1.Job, error) {
	return list(ctx, c, watershedv1.NewPipeServiceClient, watershedv1.PipeServiceClient.List, &watershedv1.ListJobsRequest{WithUnreadable: true})
}

// ShowPipe returns one pipe. One that does not exist is NOT_FOUND.
func (c *Client) ShowPipe(ctx context.Context, name string) (*watershedv1.Job, error) {
	in := &watershedv1.ShowJobRequest{Name: name, OmitPoints: true}
	out, err := ask(ctx, c, quick, watershedv1.NewPipeServiceClient, watershedv1.PipeServiceClient.Show, in)
	return out.GetJob(), err
}

// DeletePipe ends a pipe in every region. One that does not exist is NOT_FOUND, also after a first try whose answer was lost.
func (c *Client) DeletePipe(ctx context.Context, name string) (*watershedv1.DeleteJobResponse, error) {
	return change(ctx, c, watershedv1.NewPipeServiceClient, watershedv1.PipeServiceClient.Delete, &watershedv1.DeleteJobRequest{Name: name})
}
