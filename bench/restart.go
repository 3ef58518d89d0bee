package main

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"syscall"
	"time"
)

// loadedRegion is a region with a state of some size.
type loadedRegion struct {
	*deployment
	rides    *rides
	job      string // its file
	profiles string // a folder for CPU profiles of the nodes while they are filled; "" for none
}

// newLoadedRegion returns one without a deployment yet, each of whose events adds pad bytes to the state, besides what it counts.
func newLoadedRegion(keys, pad int) loadedRegion {
	c := loadedRegion{rides: newRides(1, keys, false), job: "fill.yaml"}
	c.rides.pad = pad
	if pad > 0 {
		c.job = "fat.yaml"
	}
	return c
}

// measureRestart measures how soon a node that was killed serves again with a state of some size.
func measureRestart(ctx context.Context, args []string) (err error) {
	f := flags("restart")
	watershed, jobs := pathFlags(f)
	events := f.Int64("events", 100_000, "events")
	keys := f.Int("keys", 100_000, "keys")
	pad := f.Int("pad", 800, "bytes that each event adds to the state, besides what it counts")
	on := f.Int("nodes", nodes, "nodes of the region, each of which has all of the state up to three")
	rounds := f.Int("rounds", 3, "how many times each node is killed")
	bulk := f.Float64("bulk", 0, "GB that are added to the state of every node directly, see bulk.go")
	_ = f.Parse(args) // exits by itself
	before := load()
	c := newLoadedRegion(*keys, *pad)
	c.deployment, err = deployOn(ctx, *watershed, *on, usualShards)
	if err != nil {
		return err
	}
	defer c.stop()
	fmt.Println("| | seconds | | |\n|---|---|---|---|")
	took, err := c.fill(ctx, *jobs, *events)
	if err != nil {
		return err
	}
	fmt.Printf("| loading all of it from Kafka | %.1f | | |\n", took.wall.Seconds())
	if *bulk > 0 {
		took, err := c.grow(ctx, int64(*bulk*1e9))
		if err != nil {
			return err
		}
		fmt.Printf("| the whole region started again, with %.1f GB more on each node | %.1f | | |\n", *bulk, took.Seconds())
	}
	if err := c.restarts(ctx, *rounds); err != nil {
		return err
	}
	fmt.Printf("\n%d nodes, %d shards, %d events, %d keys, %d bytes each, load %s before and %s after\n", c.nodes, c.shards, *events, *keys,
		*pad, before, load())
	return nil
}

// fill puts events into Kafka, starts the job, and returns what it took until all shards had them.
func (c *loadedRegion) fill(ctx context.Context, jobs string, events int64) (usage, error) {
	if err := c.makeTopics(ctx, "bench-rides"); err != nil {
		return usage{}, err
	}
	if err := c.produce(ctx, events); err != nil {
		return usage{}, err
	}
	return c.during(func() error {
		if err := c.apply(ctx, filepath.Join(jobs, c.job)); err != nil {
			return err
		}
		if c.profiles != "" {
			if err := c.keepProfiles(ctx, c.profiles, 3*time.Second); err != nil {
				return err
			}
		}
		return c.taken(ctx)
	})
}

// restarts kills each node in turn and starts it again, in so many rounds.
func (c *loadedRegion) restarts(ctx context.Context, rounds int) error {
	size, err := c.bytes()
	if err != nil {
		return err
	}
	fmt.Printf("| (on disk at a node: %s MB) | | | |\n", megabytes(float64(size)/float64(c.nodes)))
	for n := range c.nodes * rounds {
		i := n % c.nodes
		pid, err := c.signal(i, syscall.SIGKILL)
		if err != nil {
			return err
		}
		took, err := c.restart(ctx, i, pid)
		if err != nil {
			return err
		}
		fmt.Printf("| node %d, killed and started again, to ready with all its shards | %.2f | | |\n", i+1, took.Seconds())
		if err := c.taken(ctx); err != nil {
			return err
		}
	}
	return nil
}

// produce puts n more events into Kafka.
func (c *loadedRegion) produce(ctx context.Context, n int64) error {
	return produce(ctx, c.kafka, "bench-rides", c.rides.n, c.rides.n+n, func(n int64) []byte {
		return bytes.TrimSuffix(c.rides.append(nil, c.rides.at(n)), []byte{'\n'})
	})
}

// taken waits until every shard has all events.
func (c *loadedRegion) taken(ctx context.Context) error { return c.awaitEvents(ctx, c.rides.n) }
