package parts

import (
	"context"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region"
	"github.com/watershed-db/watershed/region/base/config"
)

// File is a node's configuration file, with the last valid configuration that it has held.
type File = secure.Watched[config.Config]

// lookEvery is how often the file is read, as often as those of certificates and tokens.
const lookEvery = 500 * time.Millisecond

// follow puts the latest valid file in force, as far as Config.Follow allows.
func (n *Node) follow() {
	c := *n.inForce.Load()
	if n.file != nil && !c.Witness() {
		c = c.Follow(*n.file.Get())
	}
	n.inForce.Store(&c)
	n.processors.list(c.Processors)
	n.catalogs.follow(c.SchemaRegistries, c.Region)
}

// followFile follows the node's file, and reports what else the file has changed.
func (n *Node) followFile(ctx context.Context, env *region.Env) error {
	broken := prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_config_file_broken",
		Help: "1 if the node's configuration file can't be used; what was read before is in force."})
	waiting := prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_config_settings_awaiting_restart",
		Help: "Settings that have changed in the node's configuration file, and take effect at its next start."})
	env.Registerer.MustRegister(broken, waiting, n.processors.restarts, n.processors.states)
	hourly := clock.LogLimiter{Every: time.Hour}
	for first := true; ; first = false {
		n.processors.prune(liveJobs(env))
		if !clock.Sleep(ctx, clock.Next(lookEvery)) {
			return nil
		}
		if n.file == nil {
			continue
		}
		changed, err := n.file.Look()
		if err != nil && hourly.Due(err.Error()) {
			env.Logger.Error("the new configuration file can't be used; the old one stays in force", "error", err)
		}
		if changed {
			before := n.inForce.Load()
			n.follow()
			if taken := before.Changes(*n.inForce.Load()); len(taken) > 0 {
				env.Logger.Info("changes of the configuration file are in force", "settings", strings.Join(taken, ", "))
			}
		}
		broken.Set(map[bool]float64{true: 1}[n.file.Broken()])
		if !changed && !first {
			continue
		}
		env.LimitBulk(n.inForce.Load().Peers.BulkRate)
		others := n.inForce.Load().Changes(*n.file.Get())
		if changed && len(others) > 0 {
			env.Logger.Warn("settings have changed in the configuration file that need a restart", "settings", strings.Join(others, ", "))
		}
		waiting.Set(float64(len(others)))
	}
}

// liveJobs returns the first stages of all live generations, pipes included.
func liveJobs(env *region.Env) (jobs []*plan.Plan) {
	for _, g := range env.Router.State(0).Generations() {
		jobs = append(jobs, g.Plan)
	}
	return jobs
}
