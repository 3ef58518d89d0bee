package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/router"
)

// uploadWithin bounds the upload of one shard's checkpoint; what was sent before the deadline need not be sent again.
const uploadWithin = 10 * time.Minute

// Sources returns what a node's uploader reads each shard from.
func Sources(local *router.Local) []checkpoint.Source {
	return lists.Map(keyspace.Shards(local.Shards()), func(id keyspace.ShardID) checkpoint.Source { return source{local, id} })
}

// source is what a node has of a shard at the moment.
type source struct {
	local *router.Local
	id    keyspace.ShardID
}

var errNoReplica = errors.New("this node has no replica of the shard, so it can't upload the shard's checkpoint; the checkpoint is retried")

// Checkpoint implements checkpoint.Source.
func (s source) Checkpoint(dir string) (index uint64, chain []byte, err error) {
	if r := s.local.Get(s.id); r != nil {
		return r.Checkpoint(dir)
	}
	return 0, nil, errNoReplica
}

// WaitApplied implements checkpoint.Source.
func (s source) WaitApplied(ctx context.Context, index uint64) error {
	if r := s.local.Get(s.id); r != nil {
		return r.WaitApplied(ctx, index)
	}
	return errNoReplica
}

// Uploaders reaches the uploaders of the region's nodes.
type Uploaders struct {
	Config config.Config
	Router *router.Router
	Conns  *router.Conns
	Here   *checkpoint.Uploader // this node's
}

var _ checkpoint.Nodes = Uploaders{}

// to returns a connection to a node of the region.
func (u Uploaders) to(node string) (*grpc.ClientConn, error) {
	address := u.Router.Address(node)
	if address == "" {
		return nil, fmt.Errorf("%w: node %s is not a member of this region", checkpoint.ErrNode, node)
	}
	return u.Conns.To(node, address)
}

// Upload implements checkpoint.Nodes.
func (u Uploaders) Upload(ctx context.Context, node string, o checkpoint.Order) (checkpoint.Part, error) {
	ctx, cancel := context.WithTimeout(ctx, uploadWithin)
	defer cancel()
	if node == u.Config.Node {
		return u.Here.Upload(ctx, o)
	}
	conn, err := u.to(node)
	if err != nil {
		return checkpoint.Part{}, err
	}
	answer, err := regionv1.NewCheckpointServiceClient(conn).Upload(ctx, &regionv1.UploadRequest{
		Deployment: u.Config.Deployment, Shard: uint32(o.Shard), Term: o.Term, Look: o.Look, Lineage: o.Lineage,
		Least: o.Least,
	})
	if err != nil {
		return checkpoint.Part{}, fmt.Errorf("shard %d: node %s: %w: %w", o.Shard, node, checkpoint.ErrNode, err)
	}
	said := errors.New(answer.GetReason())
	switch answer.GetOutcome() {
	case regionv1.UploadOutcome_UPLOAD_OUTCOME_DONE:
		return checkpoint.Part{
			Shard: o.Shard, Number: answer.GetNumber(), SHA256: answer.GetSha256(), Index: answer.GetIndex(), Bytes: answer.GetBytes(),
		}, nil
	case regionv1.UploadOutcome_UPLOAD_OUTCOME_DEPOSED:
		return checkpoint.Part{}, fmt.Errorf("node %s: %w (%w)", node, checkpoint.ErrDeposed, said)
	case regionv1.UploadOutcome_UPLOAD_OUTCOME_BEHIND:
		return checkpoint.Part{}, fmt.Errorf("node %s: %w (%w)", node, checkpoint.ErrBehind, said)
	default:
		return checkpoint.Part{}, fmt.Errorf("node %s: %w", node, said)
	}
}

// Acknowledged implements checkpoint.Nodes.
func (u Uploaders) Acknowledged(ctx context.Context, shard int) (uint64, error) {
	at, err := u.Router.Points(ctx, keyspace.ShardID(shard), crdt.GenerationID{})
	return at.Index, err
}

// vouchWithin bounds the request to one node.
const vouchWithin = 2 * time.Second

// Vouch implements checkpoint.Nodes.
func (u Uploaders) Vouch(ctx context.Context, node, lineage string) bool {
	ctx, cancel := context.WithTimeout(ctx, vouchWithin)
	defer cancel()
	conn, err := u.to(node)
	if err != nil {
		return false
	}
	answer, err := regionv1.NewCheckpointServiceClient(conn).Vouch(ctx, &regionv1.VouchRequest{
		Deployment: u.Config.Deployment, Lineage: lineage,
	})
	return err == nil && answer.GetKnown()
}
