package region

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/catalogsync"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// leadCatalog gives the leader of shard 0 the tasks that begin and complete changes of the catalog.
func (n *Node) leadCatalog(first *replica.Replica, leads *coordinator.Coordinator) {
	first.Lead(n.server.Workflows.KeepFormat)
	first.Lead(func(ctx context.Context) { n.server.Workflows.KeepVerdicts(ctx, leads) })
	first.Lead(func(ctx context.Context) { n.server.Workflows.KeepLineages(ctx, first.Changed) })
	first.Lead(func(ctx context.Context) { n.server.Jobs.RecordCutovers(ctx, first.Changed) })
	if !n.o.Config.Witness() {
		first.Lead(n.server.Autoscaler.Run)
		first.Lead(n.server.Workflows.KeepClock)
		first.Lead(func(ctx context.Context) { n.server.Workflows.KeepAgreeing(ctx, first.Reconfigured) })
	}
}

// keepCatalog connects the catalog with the owned log of shard 0.
func (n *Node) keepCatalog(first *replica.Replica, log *owner.Shard) {
	r := catalogsync.New(catalogsync.Options{Replica: first, Log: log, Submit: n.server.Workflows.Submit, Logger: n.o.Logger})
	first.SetCatalogSyncer(r)
	first.Lead(r.Run)
	first.Lead(r.Offer)
}

const (
	// recentWithin bounds the wait for the other regions' catalog after a start. A link may work in one direction only.
	recentWithin = time.Minute
	// toldWithin bounds a shard's wait for what that catalog says about it. The coordinator may have no leader.
	toldWithin = 10 * time.Second
)

// comparison says when the node's first compareCatalog has ended.
type comparison struct {
	ended chan struct{}
	at    time.Time // set before ended is closed
}

// compareCatalogAtStart lets sinks begin. A start can't be told from a restore or from old disks, after which the catalog may lack
// switches that the sinks have seen. A replaced version would then append rows beyond its cutover, which nothing takes back.
func (n *Node) compareCatalogAtStart(ctx context.Context) {
	if !n.o.Config.Witness() {
		n.compareCatalog(ctx)
	}
	n.compared.at = time.Now()
	close(n.compared.ended)
}

// compareCatalog waits until this node has the catalog changes of the regions that respond, and says so if that is slow or fails.
// It returns the regions that may have further changes.
func (n *Node) compareCatalog(ctx context.Context) (unknown []string) {
	waiting, cancel := context.WithTimeout(ctx, recentWithin)
	defer cancel()
	slow := time.AfterFunc(timing.Unreachable, func() {
		n.o.Logger.Info("rows wait until this region has the changes of the catalog that other regions have", "at most", recentWithin)
	})
	defer slow.Stop()
	ahead, silent := n.server.Workflows.AwaitRecentCatalog(waiting)
	if len(ahead) > 0 && ctx.Err() == nil {
		n.o.Logger.Warn("changes of the catalog do not reach this region, so rows are written by its own catalog. "+
			"Check the connections from the region that owns shard 0", "regions that have them", ahead)
	}
	return append(ahead, silent...)
}

// awaitRecentCatalog returns when the comparison at the start has ended, and a shard follows its result. It returns false if ctx ends first.
func (n *Node) awaitRecentCatalog(ctx context.Context, r *replica.Replica) bool {
	if clock.Await(ctx, n.compared.ended) != nil {
		return false
	}
	n.awaitTold(ctx, r, n.compared.at.Add(toldWithin))
	return ctx.Err() == nil
}

// compareCatalogAgain implements emission.Config.AwaitCatalog. The other regions may have been silent at the start.
func (n *Node) compareCatalogAgain(ctx context.Context, r *replica.Replica) error {
	unknown := n.compareCatalog(ctx)
	told := n.awaitTold(ctx, r, time.Now().Add(toldWithin))
	switch {
	case len(unknown) > 0:
		return fmt.Errorf("it has yet to get the catalog of %s. If a region is lost for good, run `watershed region remove`", strings.Join(unknown, ", "))
	case !told:
		return errors.New("the shard has yet to be told of the catalog's changes")
	}
	return nil
}

// awaitTold waits until a shard follows this node's catalog, but not beyond a time. It reports whether the shard does.
func (n *Node) awaitTold(ctx context.Context, r *replica.Replica, until time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for range clock.Rounds(ctx, 10*time.Millisecond) {
		reg := n.env.Router.State(0).Catalog()
		if coordinator.Settled(reg, []*shard.State{r.State()}) == reg.Position() {
			return true
		}
	}
	return false
}
