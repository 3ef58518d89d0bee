package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/bench/internal/latency"
	"github.com/watershed-db/watershed/bench/peers"
)

// The delivery guarantees of Flink's Kafka sink.
const (
	atLeastOnce = "at-least-once"
	exactlyOnce = "exactly-once"
)

// engine runs the scripts of `bench latency`. Between end and the next begin it has no jobs, and leaves the cores to the others.
type engine interface {
	runs(job latency.Job) bool
	guarantee() string

	begin(ctx context.Context, replicated bool) error
	submit(ctx context.Context, file string) error
	// query reports whether the result of a job has the row of event n. Only one job of a turn may be queried.
	query(ctx context.Context, job latency.Job, n int) (bool, error)
	// cpu returns the engine's CPU time so far.
	cpu() (time.Duration, error)
	// profile starts CPU profiles, if the engine has any and folder is not "".
	profile(ctx context.Context, folder string, take time.Duration) (await func() error)
	end(ctx context.Context) error
}

// watershedEngine is a build of Watershed at its default settings. Each turn has a new deployment.
type watershedEngine struct {
	binary, broker string
	nodes, shards  int // 0 for the default of each job

	deployment *deployment
	connection *pgconn.PgConn
}

func (*watershedEngine) runs(latency.Job) bool { return true }

func (*watershedEngine) guarantee() string { return exactlyOnce }

func (w *watershedEngine) begin(ctx context.Context, replicated bool) (err error) {
	nodeCount, shards := 1, 2
	if replicated {
		nodeCount, shards = nodes, usualShards
	}
	w.deployment, err = deployOn(ctx, w.binary, cmp.Or(w.nodes, nodeCount), cmp.Or(w.shards, shards), "--kafka", region+"="+w.broker)
	if err != nil {
		return err
	}
	w.connection, err = pgconn.Connect(ctx, "postgres://bench@"+w.deployment.sql[0]+"/watershed?sslmode=disable")
	if err != nil {
		w.deployment.stop()
	}
	return err
}

func (w *watershedEngine) submit(ctx context.Context, file string) error {
	_, err := measure(ctx, true, w.binary, "job", "apply", file, "--endpoint", strings.Join(w.deployment.grpc, ","))
	return err
}

func (w *watershedEngine) query(ctx context.Context, job latency.Job, n int) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	results, err := w.connection.Exec(ctx, fmt.Sprintf("SELECT n FROM %s WHERE n = %d", job.Table(), n)).ReadAll()
	if err != nil {
		return false, fmt.Errorf("query: %w", err)
	}
	return len(results[0].Rows) > 0, nil
}

func (w *watershedEngine) cpu() (time.Duration, error) { return w.deployment.cpu() }

func (w *watershedEngine) profile(ctx context.Context, folder string, take time.Duration) func() error {
	return w.deployment.startProfiles(ctx, folder, take)
}

func (w *watershedEngine) end(ctx context.Context) error {
	defer w.deployment.stop()
	return w.connection.Close(ctx)
}

// flinkEngine is a Flink with one delivery guarantee. All turns share its JVM.
type flinkEngine struct {
	cluster  *peers.Cluster
	delivery string
}

func startFlinkEngine(ctx context.Context, dir, guarantee string, options []string) (*flinkEngine, error) {
	mode := map[string]string{atLeastOnce: "AT_LEAST_ONCE", exactlyOnce: "EXACTLY_ONCE"}[guarantee]
	checkpoints := []string{"execution.checkpointing.interval=1s", "execution.checkpointing.mode=" + mode}
	cluster, err := peers.StartCluster(ctx, dir, append(checkpoints, options...))
	if err != nil {
		return nil, err
	}
	return &flinkEngine{cluster: cluster, delivery: guarantee}, nil
}

func (*flinkEngine) runs(job latency.Job) bool { return !job.Queried }

func (f *flinkEngine) guarantee() string { return f.delivery }

func (*flinkEngine) begin(context.Context, bool) error { return nil }

func (f *flinkEngine) submit(ctx context.Context, file string) error {
	return f.cluster.Submit(ctx, file)
}

func (*flinkEngine) query(context.Context, latency.Job, int) (bool, error) {
	return false, errors.ErrUnsupported
}

func (f *flinkEngine) cpu() (time.Duration, error) { return processTime(f.cluster.Pid()) }

func (*flinkEngine) profile(context.Context, string, time.Duration) func() error { return noProfiles }

func (f *flinkEngine) end(ctx context.Context) error { return f.cluster.Cancel(ctx) }
