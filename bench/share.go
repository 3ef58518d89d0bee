package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// measureShare measures how long a node takes for a write to a table, alone and beside clients that scan a job again and again.
func measureShare(ctx context.Context, args []string) (err error) {
	f := flags("share")
	watershed, jobs := pathFlags(f)
	clients := f.Int("clients", 100, "clients that scan")
	keys := f.Int("keys", 100_000, "keys of the job")
	take := f.Duration("take", 15*time.Second, "for each measurement")
	_ = f.Parse(args) // exits by itself
	before := load()
	r := newLoadedRegion(*keys, 0)
	r.deployment, err = deployOn(ctx, *watershed, 1, usualShards, "--memory", "1GiB")
	if err != nil {
		return err
	}
	defer r.stop()
	if _, err := r.fill(ctx, *jobs, int64(*keys)); err != nil {
		return err
	}
	counter, _, err := r.table(ctx, "writes", "counter", "")
	if err != nil {
		return err
	}
	fmt.Println("| a write, ms | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	var rows int64
	for _, n := range []int{0, *clients} {
		read, stop, err := r.readers(ctx, n, "scanners")
		if err != nil {
			return err
		}
		took, err := atRate(ctx, 1, 100, *take, func(ctx context.Context) error { return counter.Increment(ctx, "k", 1) })
		rows = read.Load()
		stop()
		if err != nil {
			return err
		}
		printQuantiles(fmt.Sprintf("beside %d clients", n), took)
	}
	fmt.Printf("\nthe clients read %.0f rows a second; load %s before and %s after\n", float64(rows)/take.Seconds(), before, load())
	return nil
}

// scanAgain is the process of the clients that scan. It prints how many rows they have read.
func scanAgain(ctx context.Context, args []string) error {
	f := flags("scanners")
	endpoint := f.String("endpoint", "", "the node to read from")
	n := f.Int("clients", 1, "how many scan")
	_ = f.Parse(args) // exits by itself
	var rows atomic.Int64
	defer clock.Beside(ctx, func(ctx context.Context) {
		for range clock.Ticks(ctx, 100*time.Millisecond) {
			fmt.Println(rows.Load())
		}
	})()
	return workload.Each(*n, func(int) error { return keepScanning(ctx, *endpoint, &rows) })
}

// keepScanning reads all rows again and again until ctx ends, and counts them.
func keepScanning(ctx context.Context, endpoint string, rows *atomic.Int64) error {
	c, err := client.New([]string{endpoint}, client.WithPatience(time.Minute))
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "bench-fill"}})
		if err == nil {
			for scan.Next() {
				rows.Add(1)
			}
			err = scan.Err()
			scan.Close()
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && (scan != nil || rows.Load() == 0) { // a client may run out of patience in the queue
			return err
		}
	}
}
