package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
)

// measureLoss kills, pauses or stops one node after the other, under some load, and measures how long it takes until every
// shard takes writes and answers again, until updates of every partition reach every shard again, and until the node is back.
func measureLoss(ctx context.Context, args []string) error {
	f := flags("loss")
	watershed, jobs := pathFlags(f)
	kills := f.Int("kills", 6, "how many nodes are killed, in turn, while nothing but writes is measured")
	probes := f.Int("probes", 6, "how many more are killed while reads and updates are waited for, which is a load of its own")
	fault := f.String("fault", "kill", "kill (SIGKILL), pause (SIGSTOP) or stop (SIGTERM): what happens to a node")
	kind := f.String("table", "", "owned, register or counter: what is written to meanwhile by a client that knows all nodes, instead of the shards' logs")
	rate := f.Float64("rate", 5_000, "events a second of 10,000 keys meanwhile")
	shards := f.Int("shards", usualShards, "shards")
	_ = f.Parse(args) // exits by itself
	sig, known := map[string]syscall.Signal{"kill": syscall.SIGKILL, "pause": syscall.SIGSTOP, "stop": syscall.SIGTERM}[*fault]
	if *watershed == "" || *kills < 0 || *probes < 0 || !known {
		return errors.New("--watershed, --kills and --probes of 0 or more and a --fault of kill, pause or stop are needed")
	}
	before := load()
	l, err := newLoaded(ctx, *watershed, filepath.Join(*jobs, "live.yaml"), *rate, *shards)
	if err != nil {
		return err
	}
	defer l.stop()
	if err := l.all(ctx, "warm"); err != nil {
		return err
	}
	w, err := newWriters(l.d.grpc, l.d.shards)
	if err != nil {
		return err
	}
	defer w.close()
	if err := w.all(ctx, -1); err != nil {
		return err
	}
	write := w.follow()
	if *kind != "" {
		if write, err = l.d.rows(ctx, *kind); err != nil {
			return err
		}
	}
	var calm, gaps, writes, reads, updates, back []float64
	for n := range *kills {
		without, with, err := l.gap(ctx, write, n, sig)
		if err != nil {
			return fmt.Errorf("kill %d: %w", n+1, err)
		}
		calm, gaps = append(calm, without), append(gaps, with)
		fmt.Fprintf(os.Stderr, "%s %d of %d: no write for %.0f ms at most, %.0f before\n", *fault, n+1, *kills, with, without)
	}
	for n := range *probes {
		r, err := l.lose(ctx, w, n, sig)
		if err != nil {
			return fmt.Errorf("kill %d: %w", n+1, err)
		}
		writes, reads, updates, back = append(writes, r.write), append(reads, r.read), append(updates, r.update), append(back, r.back)
		fmt.Fprintf(os.Stderr, "%s %d of %d: write %.0f read %.0f update %.0f back %.0f ms\n", *fault, n+1, *probes, r.write, r.read, r.update, r.back)
	}
	fmt.Printf("\n**%s of one of 3 nodes, %d times in turn, under %.0f events a second**: %d shards, load %s before and %s "+
		"after\n\n", map[string]string{"kill": "SIGKILL", "pause": "SIGSTOP", "stop": "SIGTERM"}[*fault], *kills+*probes, *rate, l.d.shards, before, load())
	fmt.Println("| ms from the signal | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	printQuantiles(fmt.Sprintf("longest time that any shard took no write, in %v with nothing lost", lossSpan), calm)
	printQuantiles("the same from the signal on", gaps)
	printQuantiles("to an acknowledged write to every shard", writes)
	printQuantiles("to a linearizable read of every shard", reads)
	printQuantiles("to an update of every partition seen in every shard", updates)
	printQuantiles("the node's restart, to ready with all its shards", back)
	return nil
}

// rows makes a table and returns what writes to the one key of it in a shard.
func (d *deployment) rows(ctx context.Context, kind string) (func(ctx context.Context, shard int) error, error) {
	t, keys, err := d.table(ctx, "losses", kind, "region")
	return func(ctx context.Context, shard int) error {
		if kind == "counter" {
			return t.Increment(ctx, keys[shard], 1)
		}
		_, err := t.Put(ctx, keys[shard], []byte("x"))
		return err
	}, err
}

// lossSpan is how long writes are watched before and after a node is lost.
const lossSpan = 2 * time.Second

// gap loses a node while every shard is written to, and returns the longest time in ms that one took no write: before that, and
// from then on.
func (l *live) gap(ctx context.Context, write func(context.Context, int) error, n int, sig syscall.Signal) (before, after float64, err error) {
	for shard := range l.d.shards { // which finds its leader
		if err := write(ctx, shard); err != nil {
			return 0, 0, fmt.Errorf("shard %d takes no write: %w", shard, err)
		}
	}
	writing, stop := context.WithCancel(ctx)
	defer stop()
	longest := steadily(writing, l.d.shards, write)
	clock.Sleep(ctx, lossSpan)
	before = longest()
	pid, err := l.d.signal(n%nodes, sig)
	if err != nil {
		return 0, 0, err
	}
	clock.Sleep(ctx, lossSpan)
	after = longest()
	stop()
	_, err = l.revive(ctx, n, pid, sig)
	return before, after, err
}

// revive starts a lost node again, and returns how many ms that took. It waits until updates reach every shard.
func (l *live) revive(ctx context.Context, n, pid int, sig syscall.Signal) (ms float64, err error) {
	if sig == syscall.SIGSTOP { // it ends, to be started again like the others
		if err := errors.Join(syscall.Kill(pid, syscall.SIGKILL), syscall.Kill(pid, syscall.SIGCONT)); err != nil {
			return 0, fmt.Errorf("kill node %d: %w", n%nodes+1, err)
		}
	}
	took, err := l.d.restart(ctx, n%nodes, pid)
	if err != nil {
		return 0, err
	}
	l.revived++
	return workload.Millis(took), l.all(ctx, fmt.Sprintf("back-%d", l.revived))
}

// recoveryTimes is how many ms after a signal everything was there again.
type recoveryTimes struct{ write, read, update, back float64 }

func (l *live) lose(ctx context.Context, w *writers, n int, sig syscall.Signal) (r recoveryTimes, err error) {
	pid, err := l.d.signal(n%nodes, sig)
	if err != nil {
		return r, err
	}
	start := time.Now()
	var waiting errgroup.Group
	until := func(ms *float64, wait func() error) {
		waiting.Go(func() error {
			defer func() { *ms = workload.Millis(time.Since(start)) }()
			return wait()
		})
	}
	until(&r.write, func() error { return w.all(ctx, n%nodes) })
	until(&r.update, func() error { return l.all(ctx, fmt.Sprintf("lost-%d", n)) })
	until(&r.read, func() error { return l.answers(ctx) })
	if err := waiting.Wait(); err != nil {
		return r, err
	}
	r.back, err = l.revive(ctx, n, pid, sig)
	return r, err
}

// all produces an event for each shard to each partition, and waits until all are seen. An event counts when a worker has
// read it from Kafka, after those before it: on a machine that is short of CPU this may be slow, and that is what is
// measured.
func (l *live) all(ctx context.Context, prefix string) error {
	var seeing errgroup.Group
	for p := range int32(partitions) {
		for _, key := range l.d.keys(fmt.Sprintf("%s-%d", prefix, p)) {
			now := time.Now()
			l.produce(ctx, p, single(key, now), now.UnixMilli())
			seeing.Go(func() error { return l.await(ctx, key, startWithin) })
		}
	}
	return seeing.Wait()
}

// answers waits until every shard has answered a linearizable read.
func (l *live) answers(ctx context.Context) error {
	keys := l.d.keys("warm-0")
	return workload.Each(len(keys), func(i int) error {
		_, err := l.d.client.Get(ctx, liveKey(keys[i]))
		return err
	})
}
