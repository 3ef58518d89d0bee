package parity

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/devcluster"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

// RegionNames are the names of a deployment's regions, of which a run has the first one or both.
var RegionNames = []string{"east", "west"}

// deployment is a running `watershed dev`, with one node in each region.
type deployment struct {
	*devcluster.Cluster
	broker string // the first region's, which the scripts name
}

// startDeployment starts a region for each broker, and returns when jobs can be applied.
func startDeployment(ctx context.Context, binary, dir string, brokers []*broker) (*deployment, error) {
	args := []string{"--regions", strings.Join(RegionNames[:len(brokers)], ","), "--nodes", "1", "--shards", "2"}
	// A table of upserts is read through a copy, whose topic dev may create before the node does. A partition too many would stay empty,
	// and hold back the watermark.
	args = append(args, "--partitions", strconv.Itoa(scenario.TablePartitions/len(brokers)))
	for region, b := range brokers {
		args = append(args, "--kafka", RegionNames[region]+"="+b.address())
	}
	cluster, err := devcluster.Start(ctx, binary, dir, args...)
	if err != nil {
		return nil, err
	}
	return &deployment{Cluster: cluster, broker: brokers[0].address()}, nil
}

// apply starts the scripts of a scenario. If `job import` rejects one of them, it starts none, and returns the reason.
func (d *deployment) apply(ctx context.Context, s *scenario.Scenario) (rejection string, err error) {
	for _, script := range s.Scripts {
		if err := os.WriteFile(filepath.Join(d.Dir, fileName(script)), []byte(script.SQL(d.broker)), 0o644); err != nil {
			return "", err
		}
		_, err := d.Run(ctx, "job", "import", fileName(script))
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 { // a panic exits with 2
			return err.Error(), nil
		}
		if err != nil {
			return "", err
		}
	}
	for _, script := range s.Scripts {
		if _, err := d.Run(ctx, "job", "apply", fileName(script), "--endpoint", d.Endpoint); err != nil {
			return "", err
		}
	}
	return "", nil
}

// status returns what `job show` says of a scenario's jobs, or why it fails.
func (d *deployment) status(ctx context.Context, s *scenario.Scenario) string {
	var status strings.Builder
	for _, script := range s.Scripts {
		shown, err := d.Run(ctx, "job", "show", script.Name, "--endpoint", d.Endpoint, "--output", "table", "--wide")
		if err != nil {
			shown = err.Error() + "\n"
		}
		status.WriteString(shown)
	}
	return status.String()
}

func fileName(script scenario.Script) string {
	return script.Name + ".sql"
}
