package service

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Checkpoints gives access to the checkpoints of the node's region.
type Checkpoints struct {
	Uploader *checkpoint.Uploader
	Keeper   *checkpoint.Keeper
	Lineage  *checkpoint.Lineage
	Store    objects.Store
	Place    string // where they are stored, for display
	// Leading returns nil if this node makes the region's checkpoints, and a *group.NotLeaderError otherwise.
	Leading func() error
}

// errNoCheckpoints is the answer of a region without checkpoints.
var errNoCheckpoints = status.Error(codes.FailedPrecondition,
	"this region has no checkpoints: its nodes' configuration lacks checkpoints.url")

// checkpoints returns the node's Checkpoints.
func (s *Server) checkpoints() (*Checkpoints, error) {
	if s.o.Checkpoints == nil {
		return nil, errNoCheckpoints
	}
	return s.o.Checkpoints, nil
}

// Checkpoint implements the service. The leader of shard 0 answers.
func (s clusterService) Checkpoint(ctx context.Context, in *watershedv1.CheckpointRequest) (*watershedv1.CheckpointResponse, error) {
	c, err := s.checkpoints()
	if err != nil {
		return nil, err
	}
	if in.GetSavepoint() != "" && !checkpoint.ValidName(in.GetSavepoint()) {
		return nil, status.Errorf(codes.InvalidArgument,
			"savepoint %.100q: want a letter, then letters, digits, dots, dashes and underscores, 63 at most", in.GetSavepoint())
	}
	if err := c.Leading(); err != nil {
		return s.checkpointAtLeader(ctx, in, err)
	}
	var cut *checkpoint.Cut
	if name := in.GetSavepoint(); name == "" {
		cut, err = c.Keeper.Checkpoint(ctx)
	} else {
		cut, err = c.Keeper.Savepoint(ctx, name)
	}
	if err != nil {
		return nil, checkpointStatus(err)
	}
	return &watershedv1.CheckpointResponse{Checkpoint: toCheckpoint(cut)}, nil
}

// checkpointAtLeader forwards a call once, since a caller on the HTTP port can't follow a redirect. If it can't, it returns notHere.
func (s clusterService) checkpointAtLeader(ctx context.Context, in *watershedv1.CheckpointRequest, notHere error) (
	*watershedv1.CheckpointResponse, error) {
	leader, known := s.o.Router.Leader(0)
	if !known || leader.ID == s.o.Node || leader.GRPC == "" || len(metadata.ValueFromIncomingContext(ctx, forwarded)) > 0 {
		return nil, notHere
	}
	conn, err := s.o.Conns.To(leader.ID, leader.GRPC)
	if err != nil {
		return nil, notHere
	}
	return watershedv1.NewClusterServiceClient(conn).Checkpoint(metadata.AppendToOutgoingContext(ctx, forwarded, s.o.Node), in)
}

// Checkpoints implements the service.
func (s clusterService) Checkpoints(ctx context.Context, _ *watershedv1.CheckpointsRequest) (*watershedv1.CheckpointsResponse, error) {
	c, err := s.checkpoints()
	if err != nil {
		return nil, err
	}
	cuts, problems, err := checkpoint.List(ctx, c.Store, s.o.Region)
	if err != nil {
		return nil, checkpointStatus(err)
	}
	out := &watershedv1.CheckpointsResponse{Place: c.Place}
	out.Checkpoints = lists.Map(cuts, toCheckpoint)
	out.Problems = lists.Map(problems, error.Error)
	return out, nil
}

// DeleteSavepoint implements the service.
func (s clusterService) DeleteSavepoint(ctx context.Context, in *watershedv1.DeleteSavepointRequest) (
	*watershedv1.DeleteSavepointResponse, error) {
	c, err := s.checkpoints()
	if err != nil {
		return nil, err
	}
	if err := c.Keeper.DeleteSavepoint(ctx, in.GetSavepoint()); err != nil {
		return nil, checkpointStatus(err)
	}
	return &watershedv1.DeleteSavepointResponse{}, nil
}

func toCheckpoint(c *checkpoint.Cut) *watershedv1.Checkpoint {
	out := &watershedv1.Checkpoint{
		Id: c.ID, Savepoint: c.Name, Region: c.Region, Member: uint32(c.Member), TimeMs: c.At.UnixMilli(), Bytes: c.Bytes(),
	}
	out.Indexes = lists.Map(c.Parts, func(p checkpoint.Part) uint64 { return p.Index })
	return out
}

// checkpointStatus chooses a status by whether retrying can help.
func checkpointStatus(err error) error {
	if err == nil || errors.Is(err, group.ErrNotLeader) {
		return err
	}
	code := codes.Unavailable
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, objects.ErrExists):
		code = codes.AlreadyExists
	case errors.Is(err, checkpoint.ErrForeign), errors.Is(err, checkpoint.ErrDeposed), errors.Is(err, checkpoint.ErrLineage),
		errors.Is(err, checkpoint.ErrVersion), errors.Is(err, objects.ErrCredentials), errors.Is(err, objects.ErrDenied),
		errors.Is(err, objects.ErrBucket), errors.Is(err, objects.ErrClock):
		code = codes.FailedPrecondition
	case errors.Is(err, objects.ErrNotFound):
		code = codes.NotFound
	}
	return status.Error(code, err.Error())
}

// checkpointService serves the region's node that makes checkpoints.
type checkpointService struct {
	regionv1.UnsafeCheckpointServiceServer
	*Server
}

// Upload implements the service.
func (s checkpointService) Upload(ctx context.Context, in *regionv1.UploadRequest) (*regionv1.UploadResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	c, err := s.checkpoints()
	if err != nil {
		return &regionv1.UploadResponse{Outcome: regionv1.UploadOutcome_UPLOAD_OUTCOME_FAILED, Reason: status.Convert(err).Message()}, nil
	}
	part, err := c.Uploader.Upload(ctx, checkpoint.Order{
		Shard: int(in.GetShard()), Term: in.GetTerm(), Look: in.GetLook(), Lineage: in.GetLineage(),
		Least: in.GetLeast(),
	})
	out := &regionv1.UploadResponse{
		Outcome: regionv1.UploadOutcome_UPLOAD_OUTCOME_DONE, Number: part.Number, Sha256: part.SHA256, Index: part.Index, Bytes: part.Bytes,
	}
	if err == nil {
		return out, nil
	}
	out.Reason, out.Outcome = err.Error(), regionv1.UploadOutcome_UPLOAD_OUTCOME_FAILED
	switch {
	case errors.Is(err, checkpoint.ErrDeposed):
		out.Outcome = regionv1.UploadOutcome_UPLOAD_OUTCOME_DEPOSED
	case errors.Is(err, checkpoint.ErrBehind):
		out.Outcome = regionv1.UploadOutcome_UPLOAD_OUTCOME_BEHIND
	}
	return out, nil
}

// Vouch implements the service.
func (s checkpointService) Vouch(_ context.Context, in *regionv1.VouchRequest) (*regionv1.VouchResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	c, err := s.checkpoints()
	return &regionv1.VouchResponse{Known: err == nil && in.GetLineage() != "" && c.Lineage.ID() == in.GetLineage()}, nil
}

// checkDeployment refuses a call for another deployment.
func (s *Server) checkDeployment(deployment string) error {
	if deployment != s.o.Deployment {
		s.refusals.note(deployment, "a call for another deployment")
		return router.ErrDeployment
	}
	return nil
}
