package player

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// readyWithin is how long an obstacle may last, as in a deployment that has just started.
	readyWithin = 15 * time.Second
	// askWithin bounds a question that all nodes answer.
	askWithin = 20 * time.Second
)

// patient returns a client for such questions. The caller closes it.
func (p *Player) patient() (*client.Client, error) {
	return client.New(p.target.from(p.target.Place.Owner), client.WithPatience(askWithin))
}

// checkReady fails unless each region could take over the deployment's own jobs, which a drill must not stop.
func (p *Player) checkReady(ctx context.Context) error {
	if len(p.target.Place.Data()) < 2 || !p.drill.Has(drill.Flip, drill.Force, drill.Kill, drill.Pause, drill.Restart, drill.Cut, drill.Block) {
		return nil
	}
	c, err := p.patient()
	if err != nil {
		return err
	}
	defer c.Close()
	p.o.Say("checking that each region could take over")
	within, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	err = workload.AwaitEvery(within, time.Second, "the drill has not begun (--skip-check overrides this)", func() (bool, error) {
		answer, err := c.Readiness(ctx)
		if err == nil {
			p.found.Warnings, err = obstacles(answer)
		}
		return err == nil, err
	})
	p.warnOfWaiting(ctx, c)
	return err
}

// obstacles returns what is not known of the regions, and an error if one is not ready. A drill needs no mirror, and Kafka
// refuses a copy alike whether it exists or not, so a mirror's obstacle only warns.
func obstacles(answer *watershedv1.ReadinessResponse) (unknown []string, err error) {
	var unready []string
	for _, r := range answer.GetRegions() {
		for _, o := range r.GetObstacles() {
			switch level := o.GetLevel(); {
			case level == "warning" && o.GetCheck() != "mirror":
				unready = append(unready, r.GetRegion()+" is not ready: "+o.GetText())
			case level == "warning", level == "unknown":
				unknown = append(unknown, r.GetRegion()+" may not be ready: "+o.GetText())
			}
		}
	}
	if unready != nil {
		err = errors.New(strings.Join(unready, " "))
	}
	return unknown, err
}

// warnOfWaiting names the jobs whose results stop during an outage, however soon writes or the canary's rows go on.
func (p *Player) warnOfWaiting(ctx context.Context, c *client.Client) {
	if !p.drill.Has(drill.Kill, drill.Pause, drill.Cut, drill.Block) {
		return
	}
	defaults, err := c.JobDefaults(ctx)
	if err != nil || defaults.GetUnreachable() != "wait" {
		return
	}
	jobs := slices.Clone(defaults.GetJobs())
	if p.drill.HasCanary() && p.drill.Emit["unreachable"] == nil {
		jobs = append(jobs, "the canary job")
	}
	if len(jobs) > 0 {
		p.found.Warnings = append(p.found.Warnings,
			fmt.Sprintf("while a region is away, no sink gets a new window of %s: %s", strings.Join(jobs, ", "), choosePartial))
	}
}
