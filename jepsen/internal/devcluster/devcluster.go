// Package devcluster runs `watershed dev`, and commands against it, for tests whose cases share one deployment.
package devcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/child"
)

const (
	startTimeout = 2 * time.Minute
	stopTimeout  = 30 * time.Second
)

// Binary returns the binary that WATERSHED_BINARY names, or else builds one in a directory.
func Binary(ctx context.Context, dir string) (string, error) {
	if path := os.Getenv("WATERSHED_BINARY"); path != "" {
		return filepath.Abs(path)
	}
	path := filepath.Join(dir, "watershed")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", path, "github.com/watershed-db/watershed/cmd/watershed").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build watershed: %w: %s", err, out)
	}
	return path, nil
}

// Cluster is a running `watershed dev`.
type Cluster struct {
	Dir      string // the working directory of all commands
	Endpoint string // of the first region
	Log      child.Tail

	binary  string
	process *child.Process
}

// Start returns when jobs can be applied.
func Start(ctx context.Context, binary, dir string, flags ...string) (*Cluster, error) {
	c := &Cluster{binary: binary, Dir: dir}
	cmd := exec.Command(binary, append([]string{"dev"}, flags...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &c.Log, &c.Log
	process, err := child.Start(cmd)
	if err != nil {
		return nil, err
	}
	c.process = process
	if err := c.awaitReady(ctx); err != nil {
		c.Stop()
		return nil, fmt.Errorf("start watershed dev: %w: %s", err, &c.Log)
	}
	return c, nil
}

func (c *Cluster) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for range clock.Ticks(ctx, 250*time.Millisecond) {
		if c.process.Ended() {
			return errors.New("it has ended")
		}
		endpoint, err := c.Run(ctx, "dev", "endpoint")
		if err != nil {
			continue
		}
		c.Endpoint = strings.TrimSpace(endpoint)
		if _, err := c.Run(ctx, "job", "list", "--endpoint", c.Endpoint); err == nil {
			return nil
		}
	}
	return ctx.Err()
}

// Stop ends all its processes.
func (c *Cluster) Stop() {
	c.process.Stop(stopTimeout)
}

// Run runs a command of the binary, and returns its standard output.
func (c *Cluster) Run(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, c.binary, args...)
	cmd.Dir, cmd.Stderr = c.Dir, &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("watershed %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(stdout), nil
}
