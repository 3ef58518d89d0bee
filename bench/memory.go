package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/jepsen/child"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// measureMemory gives a region many keys in one window, reads all of them back, and prints the most memory that each node has taken.
func measureMemory(ctx context.Context, args []string) error {
	f := flags("memory")
	watershed, jobs := pathFlags(f)
	keys := f.Int64("keys", 10_000_000, "keys, each with one event")
	limit := f.String("memory", "256MiB", "the limit of each node")
	count := f.Int("nodes", nodes, "nodes")
	_ = f.Parse(args) // exits by itself
	if *keys < partitions {
		return errors.New("a key for each partition is needed")
	}
	d, err := deployOn(ctx, *watershed, *count, usualShards, "--memory", *limit)
	if err != nil {
		return err
	}
	defer d.stop()
	if err := errors.Join(d.makeTopics(ctx, "bench-rides"), d.apply(ctx, filepath.Join(*jobs, "fill.yaml"))); err != nil {
		return err
	}
	// A prime multiplier spreads the keys, so that they don't come in the order in which they are stored.
	event := func(n int64) []byte {
		return fmt.Appendf(nil, `{"ts":%d,"cell":"cell-%010d","fare":12.5}`, int64(firstEvent), n*2_654_435_761%(1<<32))
	}
	if err := produce(ctx, d.kafka, "bench-rides", 0, *keys, event); err != nil {
		return err
	}
	if err := d.awaitEvents(ctx, *keys); err != nil {
		return err
	}
	rows := int64(0)
	_, err = workload.Scan(ctx, d.client, &watershedv1.Selection{Job: "bench-fill"}, func(*watershedv1.Columns, *watershedv1.Row) error { rows++; return nil })
	if err != nil || rows != *keys {
		return errors.Join(fmt.Errorf("%d rows of %d keys", rows, *keys), err)
	}
	judged, err := d.counter(ctx, "watershed_worker_records_total")
	if err != nil {
		return err
	}
	peaks, err := d.peaks()
	fmt.Printf("%d keys, a limit of %s, load %s: at most %v MiB resident; each record was judged %.2f times\n", *keys, *limit, load(), peaks,
		judged/float64(*keys))
	return err
}

// peaks returns the most memory that each node has had resident, in MiB.
func (d *deployment) peaks() (list []int, _ error) {
	pids, err := d.endpoints()
	for _, pid := range pids {
		_, most, err := child.ResidentMiB(pid)
		if err != nil {
			return nil, err
		}
		list = append(list, most)
	}
	return list, err
}
