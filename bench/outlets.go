package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/jepsen/valkey"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/files"
	pgoutlet "github.com/watershed-db/watershed/processor/emit/postgres"
	valkeyoutlet "github.com/watershed-db/watershed/processor/emit/valkey"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

const outletJob = `{name: rides, sources: [{topic: rides, format: json, time: ts, key: {cell: "geohash(lat, lon, 6)"},
  aggregates: {rides: count(), drivers: distinct(driver), mean: avg(fare)}}], window: {tumbling: 1m}, emit: {sinks: [%s]}}`

// perWrite is how many rows emission gives an outlet at once.
const perWrite = 1000

// outletComparison is an outlet, and the client library alone writing the same rows to the same server or disk.
type outletComparison struct {
	name, sink string
	opener     emit.Opener
	alone      func(ctx context.Context, batch []plainRow) error
	// serverCPU, if set, returns the processor time that the server has used. It then counts too.
	serverCPU func() time.Duration
}

// measureOutlets writes batches of rows to PostgreSQL, Parquet and Valkey, through outlets and through their client libraries alone, in turn.
func measureOutlets(ctx context.Context, args []string) error {
	f := flags("outlets")
	rows := f.Int("rows", 10_000, "rows in a batch")
	batches := f.Int("batches", 20, "batches in a round")
	rounds := f.Int("rounds", 5, "rounds")
	only := f.String("only", "", "postgres, parquet or valkey (default all)")
	_ = f.Parse(args)
	if min(*rows, *batches, *rounds) < 1 {
		return errors.New("rows, batches and rounds must be 1 or more")
	}
	names := []string{"postgres", "parquet", "valkey"}
	targets := map[string]func(context.Context, func(outletComparison) error) error{"postgres": withPostgres, "parquet": withFolder, "valkey": withValkey}
	if *only != "" && targets[*only] == nil {
		return fmt.Errorf("only is %q; want one of %v", *only, names)
	}
	fmt.Println("| sink | outlet, k rows/s | library alone, k rows/s | ratio | outlet, CPU ns a row | library alone, CPU ns a row |\n|---|---|---|---|---|---|")
	run := func(c outletComparison) error { return c.run(ctx, *rows, *batches, *rounds) }
	var err error
	for _, name := range names {
		if *only == "" || *only == name {
			err = errors.Join(err, targets[name](ctx, run))
		}
	}
	fmt.Println("\nload:", load())
	return err
}

func withPostgres(ctx context.Context, run func(outletComparison) error) error {
	server, err := postgres.Start(ctx)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := os.Setenv("BENCH_DSN", server.DSN()); err != nil {
		return err
	}
	alone, err := newPostgresBaseline(ctx, server.DSN())
	if err != nil {
		return err
	}
	defer alone.Close(ctx)
	opener := pgoutlet.New(sinks.Targets{}, emit.NewRejects(hclog.Default()))
	return run(outletComparison{"PostgreSQL, upsert", "{postgres: {dsn: 'env:BENCH_DSN', table: rides}}", opener, alone.write, nil})
}

func withFolder(_ context.Context, run func(outletComparison) error) error {
	dir, err := os.MkdirTemp("", "bench-outlets")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	opener := files.New(sinks.Targets{"lake": {"url": dir}}, nil, emit.NewRejects(hclog.Default()))
	return run(outletComparison{"Parquet, in a folder", "{files: {target: lake}}", opener, parquetBaseline(dir).write, nil})
}

func withValkey(ctx context.Context, run func(outletComparison) error) error {
	server, err := valkey.Start(ctx)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := os.Setenv("BENCH_VALKEY", server.URL()); err != nil {
		return err
	}
	client, err := valkey.Connect(server.URL())
	if err != nil {
		return err
	}
	defer client.Close()
	used := func() (sum time.Duration) {
		info, _ := client.Do(ctx, client.B().Info().Section("cpu").Build()).ToString() // the next batch fails too
		for line := range strings.Lines(info) {
			if name, seconds, _ := strings.Cut(strings.TrimSpace(line), ":"); name == "used_cpu_sys" || name == "used_cpu_user" {
				d, _ := time.ParseDuration(seconds + "s")
				sum += d
			}
		}
		return sum
	}
	opener := valkeyoutlet.New(sinks.Targets{"cache": {"url": "env:BENCH_VALKEY"}})
	return errors.Join(run(outletComparison{"Valkey, latest", "{valkey: {target: cache}}", opener, valkeyBaseline{client, false}.write, used}),
		run(outletComparison{"Valkey, windows", "{valkey: {target: cache, keep: windows}}", opener, valkeyBaseline{client, true}.write, used}))
}

// cost adds up the time that something takes, and this process's processor time meanwhile.
type cost struct {
	wall, cpu time.Duration
	server    func() time.Duration // see outletComparison.serverCPU
}

func (c *cost) add(do func() error) error {
	used := func() time.Duration {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for other arguments
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	if c.server != nil {
		c.cpu -= c.server()
		defer func() { c.cpu += c.server() }()
	}
	began, before := time.Now(), used()
	err := do()
	c.wall, c.cpu = c.wall+time.Since(began), c.cpu+used()-before
	return err
}

// run prints a line of the table. The two take turns batch by batch, so that both meet the same machine.
func (c outletComparison) run(ctx context.Context, rows, batches, rounds int) error {
	j, err := job.LoadJob("bench.yaml", fmt.Appendf(nil, outletJob, c.sink))
	if err != nil {
		return err
	}
	o, err := c.opener.Open(ctx, emit.Spec{Deployment: "bench", Region: "a", Stage: j.Last(), Epoch: plainEpoch, Sinks: j.Emit.Sinks})
	if err != nil {
		return err
	}
	defer o.Close()
	var columns [5][]float64
	for round := range rounds {
		ours, theirs := cost{server: c.serverCPU}, cost{server: c.serverCPU}
		for n := round * batches; n < (round+1)*batches; n++ {
			plain, typed := windowOfRows(n, rows)
			turns := []func() error{
				func() error { return ours.add(func() error { return sendBatch(ctx, o, typed, n) }) },
				func() error { return theirs.add(func() error { return c.alone(ctx, plain) }) },
			}
			if err := errors.Join(turns[n%2](), turns[1-n%2]()); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
		all := float64(rows * batches)
		for i, x := range []float64{all / ours.wall.Seconds() / 1e3, all / theirs.wall.Seconds() / 1e3, theirs.wall.Seconds() / ours.wall.Seconds(),
			float64(ours.cpu) / all, float64(theirs.cpu) / all} {
			columns[i] = append(columns[i], x)
		}
	}
	fmt.Printf("| %s |", c.name)
	for i, xs := range columns {
		s, digits := spreadOf(xs), [...]int{0, 0, 2, 0, 0}[i]
		fmt.Printf(" %.*f (%.*f-%.*f) |", digits, s.median, digits, s.min, digits, s.max)
	}
	fmt.Println()
	return nil
}

func sendBatch(ctx context.Context, o emit.Outlet, rows []rows.Row, n int) error {
	for part := range slices.Chunk(rows, perWrite) {
		if err := o.Write(ctx, part); err != nil {
			return err
		}
	}
	return o.Commit(ctx, fmt.Sprint(n))
}

// windowOfRows returns the rows of the nth minute: as a program of its own would hold them, and as an outlet gets them.
func windowOfRows(n, size int) (plain []plainRow, typed []rows.Row) {
	start := time.Date(2026, 6, 1, 0, n, 0, 0, time.UTC)
	for i := range int64(size) {
		p := plainRow{Start: start, End: start.Add(time.Minute), Cell: fmt.Sprintf("d%05x", i), Rides: 1 + i%97, Drivers: 1 + i%13,
			Mean: float64(i*7919%10007) / 7, Revision: 1 + i%97, Complete: true, Epoch: plainEpoch, Generation: plainGeneration}
		key := crdt.Text(p.Cell)
		plain = append(plain, p)
		typed = append(typed, rows.Row{Start: p.Start.UnixMilli(), End: p.End.UnixMilli(), Key: key.AppendKey(nil), KeyValues: []crdt.Value{key},
			Values: []crdt.Value{crdt.Int(p.Rides), crdt.Int(p.Drivers), crdt.Float(p.Mean)}, Revision: uint64(p.Revision), Complete: true})
	}
	return plain, typed
}
