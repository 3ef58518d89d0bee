package parts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rollout"
	"github.com/watershed-db/watershed/internal/lists"
	api "github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

// maxAsked bounds the nodes that are asked for the jobs.
const maxAsked = 8

// tryResidency fails if a node's file would stop a job that runs, or if its rules are new and nodes that may run jobs don't list them.
// It asks the node's own region, which may not run yet.
func tryResidency(ctx context.Context, c config.Config, guard *access.Guard) error {
	conns := router.NewConns().Secure(c.Deployment, c.Region, guard.DialOptions)
	defer conns.Close()
	found := lists.Concurrently(c.Known(), func(n config.Node) presence { return findNode(ctx, conns, c.Deployment, n.ID, n.GRPC) })
	found = lists.Filter(found, func(p presence) bool { return !p.idle })
	if len(found) == 0 {
		return note{fmt.Errorf("no jobs were checked against the data residency rules, because they can't be listed: no node of region %s is running, or the region is not bootstrapped. If the region has jobs, run the check again when its nodes are up", c.Region)}
	}
	impact, err := askForImpact(ctx, c, guard, found)
	switch {
	case err != nil && changesResidency(c):
		return fmt.Errorf("can't determine which jobs the changed data residency rules would stop: region %s did not list its jobs: %w; "+
			"try again when its nodes respond, or run install.sh with --skip-check", c.Region, err)
	case err != nil: // a region in trouble must still get the change that mends it
		return note{fmt.Errorf("no jobs were checked, because region %s did not list them, and the residency rules are not known to change: %w", c.Region, err)}
	case impact.Stopped == nil && impact.Notes != nil:
		return note{errors.New(strings.Join(impact.Notes, "; "))}
	}
	return impact.Err()
}

// changesResidency reports whether a file may forbid more than the one with which its node was last started. Without a record of that,
// the file's topics may be those of an older build. Such a build knows no region of a target.
func changesResidency(c config.Config) bool {
	last := region.LastResidency(c)
	if last == nil {
		last = &watershedv1.Region{ResidentTopics: c.Residency.Topics, ResidentExcept: c.Residency.Except}
	}
	return rollout.MayForbidMore(c, last)
}

// presence is what was found at a node's address.
type presence struct {
	address string
	idle    bool  // it is known to run no job
	err     error // why there is no connection
}

// findNode counts a node as idle only if its machine refuses the connection, DNS says that it does not exist, or it says that it is empty.
func findNode(ctx context.Context, conns *router.Conns, deployment, node, address string) presence {
	conn, err := (&net.Dialer{Timeout: connectWithin}).DialContext(ctx, "tcp", address)
	if err != nil {
		lookup, isLookup := errors.AsType[*net.DNSError](err)
		return presence{address, errors.Is(err, syscall.ECONNREFUSED) || isLookup && lookup.IsNotFound, err}
	}
	_ = conn.Close() // nothing was sent
	// AskHolding's own timeout may be too short for a first TLS handshake.
	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	for {
		heard, err := reassignment.AskHolding(ctx, conns, deployment, router.Node{ID: node, GRPC: address}, false)
		if status.Code(err) != codes.DeadlineExceeded || ctx.Err() != nil {
			return presence{address: address, idle: err == nil && heard.Blank}
		}
	}
}

func askForImpact(ctx context.Context, c config.Config, guard *access.Guard, found []presence) (rollout.Impact, error) {
	// A client would try for all its time, also where nothing listens.
	listening := lists.Filter(found, func(p presence) bool { return p.err == nil })
	if len(listening) == 0 {
		return rollout.Impact{}, found[0].err
	}
	addresses := lists.Map(listening[:min(len(listening), maxAsked)], func(p presence) string { return p.address })
	nodes, err := api.New(addresses, api.WithAccess(""), api.WithDialOptions(guard.DialOptions(c.Region)...))
	if err != nil {
		return rollout.Impact{}, err
	}
	defer nodes.Close()
	return rollout.Check(ctx, nodes, c)
}
