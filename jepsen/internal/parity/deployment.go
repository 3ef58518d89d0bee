package parity

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

// RegionNames are the names of a deployment's regions, of which a run has the first one or both.
var RegionNames = []string{"east", "west"}

const (
	startTimeout = 2 * time.Minute
	stopTimeout  = 30 * time.Second
)

// deployment is a running `watershed dev`, with one node in each region.
type deployment struct {
	binary   string
	dir      string
	broker   string // the first region's, which the scripts name
	endpoint string
	process  *child.Process
	log      child.Tail
}

// startDeployment starts a region for each broker, and returns when jobs can be applied.
func startDeployment(ctx context.Context, binary, dir string, brokers []*broker) (*deployment, error) {
	d := &deployment{binary: binary, dir: dir, broker: brokers[0].address()}
	args := []string{"dev", "--regions", strings.Join(RegionNames[:len(brokers)], ","), "--nodes", "1", "--shards", "2"}
	// A table of upserts is read through a copy, whose topic dev may create before the node does. A partition too many would stay empty,
	// and hold back the watermark.
	args = append(args, "--partitions", strconv.Itoa(scenario.TablePartitions/len(brokers)))
	for region, b := range brokers {
		args = append(args, "--kafka", RegionNames[region]+"="+b.address())
	}
	cmd := exec.Command(binary, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &d.log, &d.log
	process, err := child.Start(cmd)
	if err != nil {
		return nil, err
	}
	d.process = process
	if err := d.awaitReady(ctx); err != nil {
		d.stop()
		return nil, fmt.Errorf("start watershed dev: %w: %s", err, &d.log)
	}
	return d, nil
}

func (d *deployment) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for range clock.Ticks(ctx, 250*time.Millisecond) {
		if d.process.Ended() {
			return errors.New("it has ended")
		}
		endpoint, err := d.run(ctx, "dev", "endpoint")
		if err != nil {
			continue
		}
		d.endpoint = strings.TrimSpace(endpoint)
		if _, err := d.run(ctx, "job", "list", "--endpoint", d.endpoint); err == nil {
			return nil
		}
	}
	return ctx.Err()
}

func (d *deployment) stop() {
	d.process.Stop(stopTimeout)
}

// run runs a command of the binary, and returns its standard output.
func (d *deployment) run(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, d.binary, args...)
	cmd.Dir, cmd.Stderr = d.dir, &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("watershed %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(stdout), nil
}

// apply starts the scripts of a scenario. If `job import` rejects one of them, it starts none, and returns the reason.
func (d *deployment) apply(ctx context.Context, s *scenario.Scenario) (rejection string, err error) {
	for _, script := range s.Scripts {
		if err := os.WriteFile(filepath.Join(d.dir, fileName(script)), []byte(script.SQL(d.broker)), 0o644); err != nil {
			return "", err
		}
		_, err := d.run(ctx, "job", "import", fileName(script))
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 { // a panic exits with 2
			return err.Error(), nil
		}
		if err != nil {
			return "", err
		}
	}
	for _, script := range s.Scripts {
		if _, err := d.run(ctx, "job", "apply", fileName(script), "--endpoint", d.endpoint); err != nil {
			return "", err
		}
	}
	return "", nil
}

// status returns what `job show` says of a scenario's jobs, or why it fails.
func (d *deployment) status(ctx context.Context, s *scenario.Scenario) string {
	var status strings.Builder
	for _, script := range s.Scripts {
		shown, err := d.run(ctx, "job", "show", script.Name, "--endpoint", d.endpoint, "--output", "table", "--wide")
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
