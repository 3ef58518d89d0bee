package parts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rollout"
	"github.com/watershed-db/watershed/internal/lists"
	api "github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/access"
	"github.com/watershed-db/watershed/region/config"
)

// maxAsked bounds the nodes that are asked for the jobs.
const maxAsked = 8

// tryResidency fails if a node's file would stop a job that runs. It asks the node's own region, which may not run yet.
func tryResidency(ctx context.Context, c config.Config, guard *access.Guard) error {
	impact, err := askForImpact(ctx, c, guard)
	switch {
	case err != nil:
		return note{fmt.Errorf("can't determine which jobs the residency rules of this configuration would stop: %w", err)}
	case impact.Stopped == nil && impact.Notes != nil:
		return note{errors.New(strings.Join(impact.Notes, "; "))}
	}
	return impact.Err()
}

func askForImpact(ctx context.Context, c config.Config, guard *access.Guard) (rollout.Impact, error) {
	// A client would try for all its time, also where nothing listens.
	listening := lists.Concurrently(c.Known(), func(n config.Node) string {
		conn, err := (&net.Dialer{Timeout: connectWithin}).DialContext(ctx, "tcp", n.GRPC)
		if err != nil {
			return ""
		}
		_ = conn.Close() // nothing was sent
		return n.GRPC
	})
	listening = lists.Filter(listening, func(address string) bool { return address != "" })
	if len(listening) == 0 {
		return rollout.Impact{}, fmt.Errorf("no node of region %s is running", c.Region)
	}
	nodes, err := api.New(listening[:min(len(listening), maxAsked)], api.WithAccess(""), api.WithDialOptions(guard.DialOptions(c.Region)...))
	if err != nil {
		return rollout.Impact{}, err
	}
	defer nodes.Close()
	return rollout.Check(ctx, nodes, c)
}
