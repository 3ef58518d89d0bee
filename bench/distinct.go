package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/watershed-db/watershed/failover/workload"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// measureDistinct gives one key many different UUIDs, and prints what queries of their exact number cost a node in time and memory.
func measureDistinct(ctx context.Context, args []string) error {
	f := flags("distinct")
	watershed, jobs := pathFlags(f)
	values := f.Int64("values", 4_000_000, "different values, each in one event")
	limit := f.String("memory", "512MiB", "the limit of the node")
	_ = f.Parse(args) // exits by itself
	if *values < partitions {
		return errors.New("a value for each partition is needed")
	}
	d, err := deployOn(ctx, *watershed, 1, 4, "--memory", *limit)
	if err != nil {
		return err
	}
	defer d.stop()
	if err := errors.Join(d.makeTopics(ctx, "bench-rides"), d.apply(ctx, filepath.Join(*jobs, "distinct.yaml"))); err != nil {
		return err
	}
	event := func(n int64) []byte {
		return fmt.Appendf(nil, `{"ts":%d,"cell":"all","rider":"%08x-1b2c-4d5e-8f90-%012d"}`, int64(firstEvent), n*2_654_435_761%(1<<32), n)
	}
	if err := produce(ctx, d.kafka, "bench-rides", 0, *values, event); err != nil {
		return err
	}
	if err := d.awaitEvents(ctx, *values); err != nil {
		return err
	}
	for range 3 {
		if err := d.countDistinct(ctx, *values); err != nil {
			return err
		}
	}
	return nil
}

// countDistinct queries the job's one row, and prints its cost.
func (d *deployment) countDistinct(ctx context.Context, want int64) error {
	before, e1 := d.cpu()
	var got int64
	_, e2 := workload.Scan(ctx, d.client, &watershedv1.Selection{Job: "bench-fill"}, func(_ *watershedv1.Columns, r *watershedv1.Row) error {
		got += r.GetValues()[0].GetInt()
		return nil
	})
	after, e3 := d.cpu()
	peaks, e4 := d.peaks()
	if err := errors.Join(e1, e2, e3, e4); err != nil || got != want {
		return errors.Join(fmt.Errorf("%d values of %d", got, want), err)
	}
	fmt.Printf("%d values, load %s: a query takes %.2f s of CPU time; at most %v MiB resident so far\n", got, load(), (after - before).Seconds(), peaks)
	return nil
}
