package region

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/metrics"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/node/admission"
	"github.com/watershed-db/watershed/region/raft/router"
)

// RemovedError is what Run returns when the node was removed from its region.
type RemovedError = admission.RemovedError

// Rejoin has the region take a removed node back, before it is opened, if the node's folder is empty. A node that still has its folder was only
// restarted, and stays removed. It does nothing for the nodes that found the region.
func Rejoin(ctx context.Context, c config.Config, logger hclog.Logger) error {
	if c.Join != config.JoinAuto {
		return errors.New("--rejoin requires the setting `join: auto` in the node's configuration file")
	}
	found, err := datadir.ReadIdentity(c.Data)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return datadir.Wrap(c.Data, err)
	}
	if found != nil || !c.Joins() {
		return nil
	}
	guard, err := access.OfNode(c, logger.Named("access"))
	if err != nil {
		return err
	}
	defer guard.Close()
	conns := router.NewConns().Secure(c.Deployment, c.Region, guard.DialOptions)
	defer conns.Close()
	admission.Rejoin(ctx, c, conns, logger)
	return nil
}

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
	conns := router.NewConns().Secure(c.Deployment, c.Region, guard.DialOptions)
	defer conns.Close()
	why := fmt.Sprintf("the node was removed from the region: stop it, or take it back with `watershed node add %s`", c.Node)
	logger.Warn(why)
	var api http.Handler
	if c.HTTP.API {
		api = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, why, http.StatusServiceUnavailable) })
	}
	unfit := func() string { return why }
	pages := service.NewPages(metrics.NewRegistries(version), unfit, unfit, nil, api, guard, logger)
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return pages.Serve(guard.HTTP(l)) })
	if removed.AwaitReturn(ctx, conns, c.Deployment) {
		logger.Info("the node is taken back")
	}
	return errors.Join(pages.Stop(requestsWithin), running.Wait())
}
