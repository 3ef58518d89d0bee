package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/embedded"
)

// smallLoad is so few events that one node's cost is that of its jobs, shards and partitions.
type smallLoad struct {
	name                     string
	shards, partitions, jobs int
	rate, keys               int
	peer                     bool // a second region takes all cells
}

// overhead is what a smallLoad takes.
type overhead struct {
	cores, idle   float64 // under the load, and after it
	written, link float64 // bytes for each event: to the node's files and sockets, and between the regions in both directions
	read          float64 // the share of the load that the node has read meanwhile; far from 1, the other figures mean little
}

const (
	// stepEvery is how often a smallLoad produces.
	stepEvery = 200 * time.Millisecond
	// settleFor is how long a smallLoad is left alone before it is measured, and again after its end. Sources fall idle in that time.
	settleFor = 12 * time.Second
)

// measureMany measures what many jobs and partitions cost, with one or several builds in turn.
func measureMany(ctx context.Context, args []string) error {
	f := flags("many")
	watershed, jobs := pathFlags(f)
	baseline := f.String("baseline", "", "another binary, which runs in turn with it")
	cases := f.String("cases", "jobs,partitions,link,backlog", "which to run")
	take := f.Duration("take", 15*time.Second, "how long a load is measured, and the idle node after it")
	_ = f.Parse(args) // exits by itself
	if *watershed == "" || *take < stepEvery {
		return errors.New("--watershed is needed, and some time to take")
	}
	builds := slices.DeleteFunc([]string{*watershed, *baseline}, func(s string) bool { return s == "" })
	wanted := func(name string) bool { return slices.Contains(strings.Split(*cases, ","), name) }
	fmt.Println("| case | build | load average | % read | % of a core | µs an event | bytes written | bytes on the link | idle, % of a core |\n|---|---|---|---|---|---|---|---|---|")
	for _, s := range []smallLoad{
		{name: "jobs", shards: 8, partitions: 4, jobs: 100, rate: 100, keys: fewKeys},
		{name: "partitions", shards: 64, partitions: 512, jobs: 1, rate: 2560, keys: fewKeys},
		{name: "link", shards: 64, partitions: 64, jobs: 1, rate: 2560, keys: 10, peer: true},
	} {
		for _, build := range builds {
			if !wanted(s.name) {
				continue
			}
			c, err := s.run(ctx, build, *jobs, *take)
			if err != nil {
				return fmt.Errorf("%s with %s: %w", s.name, build, err)
			}
			fmt.Printf("| %s | %s | %s | %.0f | %.1f | %.0f | %.0f | %.0f | %.1f |\n", s.name, filepath.Base(build), load(),
				100*c.read, 100*c.cores, 1e6*c.cores/float64(s.rate), c.written, c.link, 100*c.idle)
		}
	}
	if !wanted("backlog") {
		return nil
	}
	backlog := shape{nodes: 1, shards: 8, partitions: 4, jobs: 50, keys: 100, records: 200_000}
	for _, build := range builds {
		c, err := backlog.run(ctx, build, *jobs, "256MiB")
		if err != nil {
			return fmt.Errorf("backlog with %s: %w", build, err)
		}
		fmt.Printf("\n%s: 50 jobs read a backlog with `memory: 256MiB` in %.1f CPU seconds, with at most %d MiB resident.\n", filepath.Base(build), c.cpu, c.peakMiB)
	}
	return nil
}

// deploy starts the jobs on one node. Its broker acknowledges from memory, and is no part of the deployment's processes.
func (s smallLoad) deploy(ctx context.Context, watershed, jobs, broker string) (_ *deployment, err error) {
	file, err := os.ReadFile(filepath.Join(jobs, "fill.yaml"))
	if err != nil {
		return nil, err
	}
	more := []string{"--kafka", region + "=" + broker}
	if s.peer {
		more = append(more, "--regions", "peer", "--delay", "1ms") // without a delay the link passes `dev` in the kernel, uncounted
	}
	d, err := deployOn(ctx, watershed, 1, s.shards, more...)
	if err != nil {
		return nil, err
	}
	err = d.makeTopicsOf(ctx, int32(s.partitions), "bench-rides")
	file = bytes.Replace(file, []byte("max_future:"), []byte("idle_after: 2s\n    max_future:"), 1)
	for job := 0; job < s.jobs && err == nil; job++ {
		_, err = d.client.ApplyJob(ctx, "fill.yaml", bytes.Replace(file, []byte("bench-fill"), fmt.Append(nil, "many-", job), 1))
	}
	if err != nil {
		d.stop()
		return nil, err
	}
	return d, nil
}

func (s smallLoad) run(ctx context.Context, watershed, jobs string, take time.Duration) (c overhead, err error) {
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		return c, err
	}
	defer b.Close()
	d, err := s.deploy(ctx, watershed, jobs, b.Addrs()[0])
	if err != nil {
		return c, err
	}
	defer d.stop()
	k, err := producer(d.kafka)
	if err != nil {
		return c, err
	}
	defer k.Close()
	before, err := s.produce(ctx, k, 0, settleFor)
	if err != nil {
		return c, err
	}
	from, err := d.traffic(ctx)
	if err != nil {
		return c, err
	}
	var all int64
	busy, err := d.during(func() (err error) { all, err = s.produce(ctx, k, before, take); return err })
	if err != nil {
		return c, err
	}
	to, err := d.traffic(ctx)
	if err != nil {
		return c, err
	}
	events := float64(all - before)
	c.cores, c.written, c.read = busy.cores(), (to.written-from.written)/events, (to.records-from.records)/events/float64(s.jobs)
	if s.peer {
		c.link = (to.relayed - from.relayed) / events
	}
	for job := range s.jobs {
		if err := (shape{shards: s.shards, partitions: s.partitions, records: all}).awaitJob(ctx, d, fmt.Sprint("many-", job)); err != nil {
			return c, err
		}
	}
	clock.Sleep(ctx, settleFor)
	rest, err := d.during(func() error { clock.Sleep(ctx, take); return ctx.Err() })
	c.idle = rest.cores()
	return c, err
}

// produce produces the load for some time, from event n on, to the partitions in turn. It returns the next event's number.
func (s smallLoad) produce(ctx context.Context, k *kgo.Client, n int64, take time.Duration) (int64, error) {
	began := time.Now()
	for due := stepEvery; due <= take; due += stepEvery {
		records := make([]*kgo.Record, s.rate/int(time.Second/stepEvery))
		for i := range records {
			records[i] = &kgo.Record{Topic: "bench-rides", Partition: int32(n % int64(s.partitions)), Value: single(fmt.Sprint("k", n%int64(s.keys)), time.Now())}
			n++
		}
		if err := k.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return n, fmt.Errorf("produce: %w", err)
		}
		clock.Sleep(ctx, time.Until(began.Add(due)))
	}
	return n, ctx.Err()
}

// traffic is what has passed a deployment of one node in each region.
type traffic struct {
	records float64 // that the first region has read, of all jobs
	written float64 // bytes, by its node
	relayed float64 // bytes that `dev` has read: it relays all that passes between regions
}

func (d *deployment) traffic(ctx context.Context) (t traffic, err error) {
	pids, err := d.endpoints()
	if err != nil {
		return t, err
	}
	node, nodeErr := os.ReadFile(fmt.Sprintf("/proc/%d/io", pids[0]))
	dev, devErr := os.ReadFile(fmt.Sprintf("/proc/%d/io", d.cmd.Process.Pid))
	t.written, _ = metric(node, "wchar:")
	t.relayed, _ = metric(dev, "rchar:")
	t.records, err = d.counter(ctx, "watershed_worker_records_total")
	return t, errors.Join(nodeErr, devErr, err)
}
