package client

import (
	"bytes"
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// ValidateJob checks a job file as a node does, and starts nothing. name prefixes every reported problem.
func (c *Client) ValidateJob(ctx context.Context, name string, file []byte) (*watershedv1.ValidateJobResponse, error) {
	in := &watershedv1.ValidateJobRequest{FileName: name, File: file}
	return ask(ctx, c, quick, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Validate, in)
}

// ValidateReplay is ValidateJob for a new generation, which keeps none of the versions that the running one has pinned.
func (c *Client) ValidateReplay(ctx context.Context, name string, file []byte) (*watershedv1.ValidateJobResponse, error) {
	in := &watershedv1.ValidateJobRequest{FileName: name, File: file, Replay: true}
	return ask(ctx, c, quick, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Validate, in)
}

// ApplyJob registers a job and returns when every reachable region runs it. A file that is refused is INVALID_ARGUMENT, a
// changed meaning FAILED_PRECONDITION. If name ends in .sql, the file is SQL, and may have several jobs: see the answer's Results.
func (c *Client) ApplyJob(ctx context.Context, name string, file []byte) (*watershedv1.ApplyJobResponse, error) {
	in := &watershedv1.ApplyJobRequest{FileName: name, File: file}
	return change(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Apply, in)
}

// ValidateTogether checks jobs and pipes as ApplyTogether does. A node that lacks both answers without Results.
func (c *Client) ValidateTogether(ctx context.Context, name string, files []*watershedv1.JobFile) (*watershedv1.ValidateJobResponse, error) {
	in := &watershedv1.ValidateJobRequest{FileName: name, Together: files}
	return ask(ctx, c, whole, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Validate, in)
}

// ApplyTogether is ApplyJob for several jobs and pipes. If one is refused, none is applied. If the node can neither finish nor go
// back, the error says what stands, and the same call applies the rest.
func (c *Client) ApplyTogether(ctx context.Context, name string, files []*watershedv1.JobFile) (*watershedv1.ApplyJobResponse, error) {
	in := &watershedv1.ApplyJobRequest{FileName: name, Together: files}
	return change(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Apply, in)
}

// ValidateWith is ValidateJob or ValidateTogether with all options of the request.
func (c *Client) ValidateWith(ctx context.Context, in *watershedv1.ValidateJobRequest) (*watershedv1.ValidateJobResponse, error) {
	return ask(ctx, c, whole, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Validate, in)
}

// ApplyWith is ApplyJob or ApplyTogether with all options of the request.
func (c *Client) ApplyWith(ctx context.Context, in *watershedv1.ApplyJobRequest) (*watershedv1.ApplyJobResponse, error) {
	return change(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Apply, in)
}

// ListJobs returns all jobs by name.
func (c *Client) ListJobs(ctx context.Context) ([]*watershedv1.Job, error) {
	return list(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.List, &watershedv1.ListJobsRequest{})
}

// ListAllJobs is ListJobs with the jobs that the caller sees only by a grant on the deployment. Those have no file or columns.
func (c *Client) ListAllJobs(ctx context.Context) ([]*watershedv1.Job, error) {
	return list(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.List, &watershedv1.ListJobsRequest{WithUnreadable: true})
}

// ListGenerations is ListJobs with the generations that do not serve, such as a replay, each under its own name.
func (c *Client) ListGenerations(ctx context.Context) ([]*watershedv1.Job, error) {
	return list(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.List, &watershedv1.ListJobsRequest{Generations: true})
}

// list asks for all pages of jobs or pipes.
func list[S any](ctx context.Context, c *Client, service func(grpc.ClientConnInterface) S,
	method func(S, context.Context, *watershedv1.ListJobsRequest, ...grpc.CallOption) (*watershedv1.ListJobsResponse, error), in *watershedv1.ListJobsRequest,
) ([]*watershedv1.Job, error) {
	return lists.Paged((*watershedv1.Job).GetName, func(after string) ([]*watershedv1.Job, bool, error) {
		page := proto.CloneOf(in)
		page.After = &after
		out, err := ask(ctx, c, quick, service, method, page)
		return out.GetJobs(), out.GetMore(), err
	})
}

// ShowJob returns one job and the progress of the answering region's shards. One that does not exist is NOT_FOUND.
func (c *Client) ShowJob(ctx context.Context, name string) (*watershedv1.ShowJobResponse, error) {
	return c.show(ctx, name, false)
}

// ShowJobBriefly is ShowJob for callers who don't need each shard's points, which are most of the answer if there are many
// sources and shards. The job still lists its sources.
func (c *Client) ShowJobBriefly(ctx context.Context, name string) (*watershedv1.ShowJobResponse, error) {
	return c.show(ctx, name, true)
}

// show takes all pages from one node, so that they describe one region.
func (c *Client) show(ctx context.Context, name string, omitPoints bool) (out *watershedv1.ShowJobResponse, err error) {
	err = c.call(ctx, quick, func(ctx context.Context, cc *grpc.ClientConn) error {
		all := &watershedv1.ShowJobResponse{}
		for from := uint32(0); ; {
			page, err := watershedv1.NewJobServiceClient(cc).Show(ctx, &watershedv1.ShowJobRequest{Name: name, OmitPoints: omitPoints, FromShard: &from})
			if err != nil {
				return err
			}
			if page.GetJob() != nil { // the first page
				all = page
			} else if shards := page.GetShards(); len(shards) > 0 && !bytes.Equal(shards[0].GetGeneration(), all.GetJob().GetGeneration()) {
				return status.Errorf(codes.Unavailable, "job %s was replaced during the call: try again", name)
			} else {
				all.Shards = append(all.Shards, shards...)
			}
			if page.GetNextShard() <= from {
				out, all.NextShard = all, 0
				return nil
			}
			from = page.GetNextShard()
		}
	})
	return out, err
}

// DeleteJob ends a job and drops its state in every region. existed may be false after a first try whose answer was lost.
func (c *Client) DeleteJob(ctx context.Context, name string) (*watershedv1.DeleteJobResponse, error) {
	return change(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Delete, &watershedv1.DeleteJobRequest{Name: name})
}

// ForceDeleteJob is DeleteJob that also deletes a replaced generation whose rows are not all sent.
func (c *Client) ForceDeleteJob(ctx context.Context, name string) (*watershedv1.DeleteJobResponse, error) {
	in := &watershedv1.DeleteJobRequest{Name: name, Force: true}
	return change(ctx, c, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.Delete, in)
}

// Raise puts a format in force in the answering node's region, for good, without asking some of the other regions; see
// watershedv1.ClusterServiceClient.
func (c *Client) Raise(ctx context.Context, format uint32, without ...string) error {
	_, err := ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Raise, &watershedv1.RaiseRequest{Format: format, Without: without})
	return err
}

// Rebuild drops a node's replicas and fetches them again from their leaders. It rebuilds those of shards or, if shards is
// empty, all damaged ones; healthy ones only with wholeToo. Node "" is the one that answers. It returns when they have
// caught up.
func (c *Client) Rebuild(ctx context.Context, node string, shards []uint32, wholeToo bool) ([]uint32, error) {
	in := &watershedv1.RebuildRequest{Node: node, Shards: shards, Whole: wholeToo}
	out, err := ask(ctx, c, whole, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Rebuild, in)
	return out.GetShards(), err
}

// Topology returns the state of the deployment, as the answering node sees it.
func (c *Client) Topology(ctx context.Context) (*watershedv1.TopologyResponse, error) {
	return ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Topology, &watershedv1.TopologyRequest{})
}
