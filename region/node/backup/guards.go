package backup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/node/peering"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

// ErrNotLost says that a region may not continue alone, because another one answers.
var ErrNotLost = errors.New("`checkpoints.alone` restores this region without the others, so it may be set only when all other regions are lost")

// servingNode returns a node of the region that has a placement table, or "". Restoring a node beside it would found the region
// a second time.
func servingNode(ctx context.Context, c config.Config, guard *access.Guard) string {
	conns := router.NewConns().Secure(c.Deployment, c.Region, guard.DialOptions)
	defer conns.Close()
	for _, n := range c.Nodes {
		if n.ID == c.Node {
			continue
		}
		if h, err := reassignment.ReportEmpty(ctx, conns, c.Deployment, "", router.Node{ID: n.ID, GRPC: n.GRPC}, nil); err == nil && h.Table {
			return n.ID
		}
	}
	return ""
}

// CheckAlone fails with ErrNotLost if any node of another region answers at all. A live region owns the shards, or can be made
// to, and must admit this one.
func CheckAlone(ctx context.Context, c config.Config, guard *access.Guard) error {
	for _, r := range c.Others() {
		for _, address := range r.GRPC {
			var refused atomic.Bool // a node that refuses this one's certificate, or shows a bad one, is there anyway
			securing := guard.Identity().DialOptions(r.Name, func(error) { refused.Store(true) })
			_, err := peering.AskNodes(ctx, workflow.HelloOf(c, c.Region), address, securing, nil)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if code := status.Code(err); code != codes.Unavailable && code != codes.DeadlineExceeded || refused.Load() {
				return fmt.Errorf("%w: region %s responds at %s. Remove `checkpoints.alone`, unless %s has also lost its data. In that case, stop the nodes of %s until this region is restored and serving", ErrNotLost, r.Name, address, r.Name, r.Name)
			}
		}
	}
	return nil
}

// ErrNoRestore says that an empty node with `join: auto` has to wait for the others, although its file names a checkpoint.
var ErrNoRestore = errors.New("this node can't be restored from a checkpoint")

// checkRestore fails with ErrNoRestore if a node with `join: auto` would found a second region by a restore: checkpoints.restore may
// still be in the shared file when a pod is added, or when volumes are lost again.
func checkRestore(ctx context.Context, c config.Config) error {
	if c.Join != config.JoinAuto {
		return nil
	}
	if c.Joins() {
		return fmt.Errorf("%w: the node is not listed under `nodes` in its configuration file. Restore only the listed nodes; this node then copies its data from them", ErrNoRestore)
	}
	member, err := lastWriter(ctx, c)
	if err != nil {
		return err
	}
	if self, _ := c.Member(c.Region); member >= self.Member {
		return fmt.Errorf("%w: each restore needs a new number in the region's `member` setting, and region %s has already run as member %d. Set a higher number under `regions` in the configuration", ErrNoRestore, c.Region, member)
	}
	return nil
}

// lastWriter returns the member number under which the region last wrote to checkpoints.url, 0 if it has not.
func lastWriter(ctx context.Context, c config.Config) (uint16, error) {
	store, location, err := OpenStore(c.Checkpoints)
	if err != nil {
		return 0, err
	}
	defer store.Close()
	member, err := checkpoint.LastWriter(ctx, store, c.Region)
	if err != nil {
		return 0, fmt.Errorf("restore from %s: %w", location, err)
	}
	return member, nil
}
