package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/log/embedded"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// measureReplay compares a replay's speed with a new job's, and a running job's latency with and without a limited replay.
func measureReplay(ctx context.Context, args []string) error {
	f := flags("replay")
	watershed, jobs := pathFlags(f)
	events := f.Int64("events", 1_500_000, "events in the log before the job begins")
	rate := f.Float64("rate", 5000, "events a second while latency is measured")
	limit := f.Int64("limit", 20_000, "the replay's rate while latency is measured")
	take := f.Duration("take", 10*time.Second, "how long each of the four measurements of latency lasts")
	if err := f.Parse(args); err != nil {
		return err
	}
	before := load()
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		return err
	}
	defer b.Close()
	file, err := os.ReadFile(filepath.Join(*jobs, "live.yaml"))
	if err != nil {
		return err
	}
	file, _, _ = bytes.Cut(file, []byte("emit:")) // a replay sends no rows to a sink that it shares, and a new job would
	l, err := newLive(ctx, *watershed, filepath.Join(*jobs, "live.yaml"), *rate, usualShards, "--kafka", region+"="+b.Addrs()[0])
	if err != nil {
		return err
	}
	defer l.stop()
	r := &replays{live: l, file: file, events: *events}
	if err := r.speeds(ctx); err != nil {
		return err
	}
	if err := r.latencies(ctx, *limit, *take); err != nil {
		return err
	}
	fmt.Printf("\nLoad %s before and %s after.\n", before, load())
	return nil
}

// replays measures replays of the live job.
type replays struct {
	*live
	file   []byte // the job's, without its sink
	events int64
}

// speeds fills the log, and then reads it by a new job and by a replay in turn.
func (r *replays) speeds(ctx context.Context) error {
	if _, err := r.d.client.DeleteJob(ctx, "bench-live"); err != nil {
		return err
	}
	g, first := newRides(1, 10_000, false), time.Now().Add(-10*time.Minute).UnixMilli()
	if err := produce(ctx, r.d.kafka, "bench-live", 0, r.events, func(n int64) []byte {
		return bytes.TrimSpace(g.append(nil, first+n*time.Minute.Milliseconds()/r.events))
	}); err != nil {
		return err
	}
	fmt.Printf("\n**A replay beside a new job**: %d events\n\n| events a second | new job | replay | ratio |\n|---|---|---|---|\n", r.events)
	for round := 1; round <= 2; round++ {
		if _, err := r.d.client.DeleteJob(ctx, "bench-live"); err != nil {
			return err
		}
		fresh, err := r.speed(ctx, func() (string, error) {
			_, err := r.d.client.ApplyJob(ctx, "live.yaml", r.file)
			return "bench-live", err
		})
		if err != nil {
			return err
		}
		replay, err := r.speed(ctx, func() (string, error) { return r.replay(ctx, nil) })
		if err != nil {
			return err
		}
		fmt.Printf("| round %d | %.0f | %.0f | %.2f |\n", round, fresh, replay, replay/fresh)
	}
	_, err := r.d.client.DeleteJob(ctx, "bench-live-v2")
	return err
}

// replay begins a replay of the whole log. Its file has another aggregate, so that it must read the log.
func (r *replays) replay(ctx context.Context, rate *int64) (string, error) {
	out, err := r.d.client.ReplayJob(ctx, &watershedv1.ReplayRequest{
		File: bytes.Replace(r.file, []byte("sum(fare)"), []byte("sum(surge)"), 1), FromMs: new(int64(crdt.MinTime)), Rate: rate,
	})
	return out.GetGeneration(), err
}

// speed returns how many events a second the generation reads that begin starts and names.
func (r *replays) speed(ctx context.Context, begin func() (string, error)) (float64, error) {
	began := time.Now()
	name, err := begin()
	if err == nil {
		err = await(ctx, 10*time.Minute, func() (bool, error) {
			read, err := r.read(ctx, name)
			return read >= r.events, err
		})
	}
	return float64(r.events) / time.Since(began).Seconds(), err
}

// read returns how many records all shards have of a generation. It asks for a list, since showing a replay takes a second.
func (r *replays) read(ctx context.Context, name string) (sum int64, err error) {
	jobs, err := r.d.client.ListGenerations(ctx)
	for _, j := range jobs {
		for _, s := range j.GetSources() {
			if j.GetName() == name {
				sum += s.GetPoint().GetOffset()
			}
		}
	}
	return sum, err
}

// latencies measures the running job while a limited replay is paused, and while it reads, twice in turn.
func (r *replays) latencies(ctx context.Context, limit int64, take time.Duration) error {
	name, err := r.replay(ctx, new(int64))
	if err != nil {
		return err
	}
	var seen [2][]float64
	var reading time.Duration
	for turn := range 4 {
		began := time.Now()
		if _, err := r.d.client.SetRate(ctx, &watershedv1.SetRateRequest{Name: name, Rate: new(int64(turn%2) * limit)}); err != nil {
			return err
		}
		if err := r.run(ctx, 10_000, take); err != nil {
			return err
		}
		seen[turn%2], r.seen = slices.Concat(seen[turn%2], r.seen), nil
		reading += time.Duration(turn%2) * time.Since(began)
	}
	read, err := r.read(ctx, name)
	fmt.Printf("\n**Update to query under %.0f events a second**, and a replay with --rate %d, which has read %.0f a second\n\n", r.rate, limit,
		float64(read)/reading.Seconds())
	fmt.Println("| ms | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	printQuantiles("the replay is paused", seen[0])
	printQuantiles("it reads", seen[1])
	fmt.Printf("\nRatio of the medians %.2f, of p90 %.2f. Updates not seen in %s: %d.\n", workload.Quantile(seen[1], 0.5)/workload.Quantile(seen[0], 0.5),
		workload.Quantile(seen[1], 0.9)/workload.Quantile(seen[0], 0.9), probeSlack, r.lost)
	return err
}
