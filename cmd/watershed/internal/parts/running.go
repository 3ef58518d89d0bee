package parts

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/watershed-db/watershed/cmd/watershed/internal/rollout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	"github.com/watershed-db/watershed/region"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// secretsVersionVariable names a file that changes together with the node's secrets, as all files of a Kubernetes Secret do.
	secretsVersionVariable = "WATERSHED_SECRETS_VERSION_FILE"
	// runningWithin is shorter than checkWithin, since a rollout waits that long for each pod while a service is down.
	runningWithin = 8 * time.Second
)

// check tries the services of a running node. Unlike CheckNode it uses the configuration in force, since the file may be a newer one.
func (n *Node) check(ctx context.Context, env *region.Env) *reportv1.Checks {
	var all checks
	all.addProvider(n.config)
	for _, r := range n.config.Others() {
		all.add("region "+r.Name, func(ctx context.Context) error { return tryRegion(ctx, env.Guard.Identity(), r) })
	}
	if !n.config.Witness() {
		all.addParts(n)
		all.add(rollout.Connection, n.kafka.ping)
	}
	for {
		version := secretsVersion()
		within, cancel := context.WithTimeout(ctx, runningWithin)
		outcomes := all.run(within)
		cancel()
		if secretsVersion() == version || ctx.Err() != nil {
			return &reportv1.Checks{Checks: lists.Map(outcomes, Outcome.report), SecretsVersion: version}
		}
	}
}

func (o Outcome) report() *reportv1.Check {
	if o.Err == nil {
		return &reportv1.Check{What: o.What}
	}
	return &reportv1.Check{What: o.What, Error: o.Err.Error(), Optional: !o.Failed()}
}

// secretsVersion returns "" if nothing tells it.
func secretsVersion() string {
	path := os.Getenv(secretsVersionVariable)
	if path == "" {
		return ""
	}
	version, _ := log.Secret("file:" + path).Resolve() // the file is optional
	return version
}

// tryRegion passes if any node of another region responds. That region may be down, or not run yet.
func tryRegion(ctx context.Context, id *secure.Identity, r config.Region) error {
	errs := lists.Concurrently(r.GRPC, func(address string) error { return tryNode(ctx, id, r.Name, address) })
	if len(errs) == 0 || slices.Contains(errs, nil) {
		return nil
	}
	return note{errors.Join(errs...)}
}
