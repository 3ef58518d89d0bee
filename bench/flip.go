package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// far is the region that shards are flipped to, and back from.
const far = "far"

// flips writes to every shard of two regions while their owners change.
type flips struct {
	d      *deployment
	table  *client.Table
	keys   []string // of each shard
	every  time.Duration
	settle time.Duration // for what waited during a flip to be written, and the next write as well
	errors atomic.Int64
	lost   atomic.Int64 // acknowledged writes that the next one did not find
	writes atomic.Int64

	mu   sync.Mutex
	took []time.Duration // by shard: the longest that a write has taken since it was looked at last
}

// measureFlips hands all shards over to another region and back, under writes, and measures for how long each took none.
func measureFlips(ctx context.Context, args []string) error {
	f := flags("flip")
	watershed := f.String("watershed", "", "the binary of watershed")
	delay := f.Duration("delay", 50*time.Millisecond, "the round trip between the regions")
	shards := f.Int("shards", 64, "how many shards there are")
	nodes := f.Int("nodes", 1, "nodes of each region")
	rounds := f.Int("rounds", 2, "how often all shards go there and back")
	atOnce := f.Int("at-once", 4, "how many shards are handed over at a time")
	every := f.Duration("every", 100*time.Millisecond, "the time between two writes to a shard")
	durability := f.String("durability", "region", "of the table that is written to: region or quorum")
	_ = f.Parse(args) // exits by itself
	if *watershed == "" || *shards < 1 || *nodes < 1 || *rounds < 1 || *atOnce < 1 {
		return errors.New("--watershed is needed, and all numbers must be above 0")
	}
	before := load()
	d, err := deployOn(ctx, *watershed, *nodes, *shards, "--regions", far, "--delay", delay.String())
	if err != nil {
		return err
	}
	defer d.stop()
	w := &flips{d: d, every: *every, settle: 4**delay + 4**every, took: make([]time.Duration, d.shards)}
	w.table, w.keys, err = d.table(ctx, "flips", "owned", *durability)
	if err != nil {
		return err
	}
	stop := w.write(ctx)
	defer stop()
	var pauses, writes []float64
	for n := range 2 * *rounds {
		p, l, err := w.all(ctx, []string{far, region}[n%2], *atOnce)
		if err != nil {
			return err
		}
		pauses, writes = append(pauses, p...), append(writes, l...)
	}
	stop()
	fmt.Printf("\n**All %d shards flipped %d times between two regions of %d nodes, %v apart**, %d at a time, each written to "+
		"every %v (durability: %s); load %s before and %s after\n\n", *shards, 2**rounds, *nodes, *delay, *atOnce, *every, *durability, before, load())
	fmt.Println("| ms | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	printQuantiles("pause of a shard, by its old owner", pauses)
	printQuantiles("longest write to it meanwhile, by a client near the first region", writes)
	fmt.Printf("\n%d writes acknowledged, %d errors of clients, %d acknowledged writes lost\n", w.writes.Load(), w.errors.Load(), w.lost.Load())
	if w.errors.Load()+w.lost.Load() > 0 {
		return errors.New("flips are to cost no client an error or a write")
	}
	return nil
}

// write writes to every shard until what it returns is called. Each write expects what the one before has left: so one that is
// lost is found by the next.
func (w *flips) write(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var writing sync.WaitGroup
	for shard, key := range w.keys {
		writing.Go(func() {
			expect := client.Expect{}
			var version *watershedv1.Version
			write := func(n int) (err error) {
				version, err = w.table.CompareAndSet(context.WithoutCancel(ctx), key, expect, []byte(strconv.Itoa(n)))
				return err
			}
			for c := range workload.Calls(ctx, workload.Pause(w.every), write) {
				switch c.Ack() {
				case drill.Acknowledged:
					w.writes.Add(1)
					expect.Version = version
				case drill.Differs:
					w.lost.Add(1)
					expect.Version = version
					fmt.Fprintf(os.Stderr, "shard %d: write %d finds %v\n", shard, c.N, version)
				default:
					w.errors.Add(1)
					fmt.Fprintf(os.Stderr, "shard %d: write %d: %v\n", shard, c.N, c.Err)
				}
				w.mu.Lock()
				w.took[shard] = max(w.took[shard], c.Took)
				w.mu.Unlock()
			}
		})
	}
	return func() {
		cancel()
		writing.Wait()
	}
}

// all hands every shard over, so many at a time, and returns the pauses in ms: as the old owners and as the clients saw them.
func (w *flips) all(ctx context.Context, to string, atOnce int) (pauses, writes []float64, err error) {
	pauses, writes = make([]float64, len(w.keys)), make([]float64, len(w.keys))
	var flipping errgroup.Group
	flipping.SetLimit(atOnce)
	for shard := range w.keys {
		flipping.Go(func() error {
			w.longest(shard)
			out, err := w.d.client.Flip(ctx, uint32(shard), to)
			if err != nil {
				return fmt.Errorf("flip shard %d to %s: %w", shard, to, err)
			}
			clock.Sleep(ctx, w.settle)
			pauses[shard], writes[shard] = float64(out.GetPauseUs())/1000, w.longest(shard)
			return nil
		})
	}
	return pauses, writes, flipping.Wait()
}

// longest returns how many ms the longest write to a shard has taken since it was asked last.
func (w *flips) longest(shard int) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	d := w.took[shard]
	w.took[shard] = 0
	return workload.Millis(d)
}
