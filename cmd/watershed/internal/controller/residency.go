package controller

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rollout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/base/config"
)

// checkResidency returns why the nodes' file must not come into force. Only outdated pods have the rules that it replaces. They are asked
// for the jobs only if the rules change, so that a region in trouble can still get the change that mends it.
func (c *Controller) checkResidency(ctx context.Context, outdated []pod) error {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	file, err := c.cluster.nodeFile(ctx, c.o.ConfigMap)
	if err != nil || len(file.Residency.Topics) == 0 {
		return err
	}
	reports := c.reports(ctx, outdated)
	changing := lists.Filter(reports, func(r report) bool {
		return r.responded() && !r.region.GetWitness() && rollout.MayForbidMore(file, r.region)
	})
	if len(changing) > 0 {
		return c.checkJobs(ctx, file, lists.Map(changing, func(r report) pod { return r.pod }))
	}
	if slices.ContainsFunc(reports, report.responded) {
		return nil
	}
	if r, serves := lists.Find(reports, func(r report) bool { return r.pod.ready() }); serves {
		return fmt.Errorf("can't determine the residency rules in force, because no outdated pod responds; pod %s: %w", r.pod.Metadata.Name, r.err)
	}
	return nil // no node that serves has other rules than the file's
}

// checkJobs compares the jobs with the file, and with the rules that some pods have in force.
func (c *Controller) checkJobs(ctx context.Context, file config.Config, pods []pod) error {
	nodes, err := c.connect(pods...)
	if err != nil {
		return err
	}
	defer nodes.Close()
	impact, err := rollout.Check(ctx, nodes, file)
	if err != nil {
		return fmt.Errorf("can't determine which jobs the new configuration would stop: %w", err)
	}
	return impact.Err()
}
