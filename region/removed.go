package region

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/access"
	"github.com/watershed-db/watershed/region/carrier"
	"github.com/watershed-db/watershed/region/config"
	"github.com/watershed-db/watershed/region/metrics"
	"github.com/watershed-db/watershed/region/placement"
	"github.com/watershed-db/watershed/region/router"
	"github.com/watershed-db/watershed/region/service"
)

// ErrRemoved says that the node was removed from its region.
var ErrRemoved = errors.New("was removed from the region: its data serves no purpose any more. `watershed node add` takes it back")

// RemovedError is ErrRemoved with what AwaitReturn needs.
type RemovedError struct {
	node, region string
	plan         uint64   // of the placement table that says so
	others       []string // gRPC addresses of the region's nodes
}

func (e *RemovedError) Error() string {
	return fmt.Sprintf("node %s of %s %v", e.node, e.region, ErrRemoved)
}

func (e *RemovedError) Unwrap() error { return ErrRemoved }

// removedBy returns a *RemovedError if a table, which may be nil, says that this node was removed.
func (n *Node) removedBy(t *placement.Table) error {
	c := n.o.Config
	if t == nil || !t.Removes(c.Node) {
		return nil
	}
	return &RemovedError{node: c.Node, region: c.Region, plan: t.Plan, others: slices.Collect(maps.Keys(n.others()))}
}

// newestTable returns the newest placement table of the nodes at some addresses, nil if none has one.
func newestTable(ctx context.Context, conns *router.Conns, deployment string, addresses []string) (newest *placement.Table) {
	for _, address := range addresses {
		if t, err := carrier.Ask(ctx, conns, deployment, address); err == nil {
			newest = placement.Newer(newest, t)
		}
	}
	return newest
}

// returnEvery is how often a removed node asks whether it was taken back.
const returnEvery = 2 * time.Second

// AwaitReturn stands in for a closed node that was removed, until an operator has taken it back or ctx ends. It serves only the HTTP
// port, as alive and not ready: Kubernetes would restart a process that ends, again and again.
func AwaitReturn(ctx context.Context, c config.Config, removed *RemovedError, version string, logger hclog.Logger) error {
	guard, err := access.OfNode(c, logger.Named("access"))
	if err != nil {
		return err
	}
	defer guard.Close()
	l, err := service.Listen("http", c.Listen.HTTP)
	if err != nil {
		return err
	}
	conns := router.NewConns().Secure(c.Region, guard.DialOptions)
	defer conns.Close()
	why := fmt.Sprintf("the node was removed from the region: stop it, or take it back with `watershed node add %s`", c.Node)
	logger.Warn(why)
	pages := service.NewPages(metrics.NewRegistries(version), func() string { return why }, nil, guard, logger)
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return pages.Serve(guard.HTTP(l)) })
	for clock.Sleep(ctx, returnEvery) {
		if t := newestTable(ctx, conns, c.Deployment, removed.others); t != nil && t.Plan > removed.plan && !t.Removes(c.Node) {
			logger.Info("the node is taken back")
			break
		}
	}
	return errors.Join(pages.Stop(requestsWithin), running.Wait())
}
