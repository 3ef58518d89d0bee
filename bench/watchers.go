package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// watchersPerConn is how many watches share a connection: a node takes 1,000 streams on one.
const watchersPerConn = 900

// measureWatchers measures how long a write to a shard takes to be acknowledged, and an update to be seen, under a steady load, with
// no watchers, 1,000 and 10,000 on one key of that shard at one node, side by side. The watchers are
// a process of the lowest priority: elsewhere it would be another machine.
func measureWatchers(ctx context.Context, args []string) error {
	f := flags("watchers")
	watershed, jobs := pathFlags(f)
	rate := f.Float64("rate", 1_000, "events a second of 10,000 keys")
	take := f.Duration("take", 20*time.Second, "for each number of watchers")
	_ = f.Parse(args) // exits by itself
	before := load()
	l, err := newLoaded(ctx, *watershed, filepath.Join(*jobs, "live.yaml"), *rate, usualShards)
	if err != nil {
		return err
	}
	defer l.stop()
	if err := l.all(ctx, "warm"); err != nil {
		return err
	}
	fmt.Println("| watchers | acknowledged write p50 ms | p99 ms | update to query p50 ms | p99 ms | changes told/s | cores of the nodes |\n|---|---|---|---|---|---|---|")
	for _, n := range []int{0, 1_000, 10_000, 0, 1_000, 10_000} {
		if err := l.watched(ctx, n, *take); err != nil {
			return fmt.Errorf("%d watchers: %w", n, err)
		}
	}
	fmt.Printf("\n%.0f events a second, %s each, load %s before and %s after\n", *rate, *take, before, load())
	return nil
}

// watched prints what goes on while n watch a key of one shard, which changes all the time.
func (l *live) watched(ctx context.Context, n int, take time.Duration) error {
	const watchedShard = 0
	key := l.d.keys("warm-0")[watchedShard]
	told, stop, err := l.d.readers(ctx, n, "follow", "--key", key)
	if err != nil {
		return err
	}
	defer stop()
	w, err := newWriters(l.d.grpc, l.d.shards)
	if err != nil {
		return err
	}
	defer w.close()
	l.mu.Lock()
	l.seen = nil
	l.mu.Unlock()
	var writes []float64
	was := told.Load()
	u, err := l.d.during(func() error {
		writing, end := context.WithCancel(ctx)
		var writer sync.WaitGroup
		writer.Go(func() { writes = w.timed(writing, watchedShard) })
		defer writer.Wait()
		defer end()
		for i, start := 0, time.Now(); time.Since(start) < take; i++ {
			l.probe(ctx, i%l.d.shards+1_000_000*n)
			l.produce(ctx, 0, single(key, time.Now()), time.Now().UnixMilli())
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.seen) == 0 || len(writes) == 0 {
		return errors.New("no update was seen, or no write acknowledged")
	}
	fmt.Printf("| %d | %.1f | %.1f | %.1f | %.1f | %.0f | %.2f |\n", n, workload.Quantile(writes, 0.5), workload.Quantile(writes, 0.99),
		workload.Quantile(l.seen, 0.5), workload.Quantile(l.seen, 0.99), float64(told.Load()-was)/u.wall.Seconds(), u.cores())
	return nil
}

// readers starts n clients of the first node, and waits until they read. They stand for other machines, so their command runs in a process
// of the lowest priority. What it returns counts the rows that they get, and ends them.
func (d *deployment) readers(ctx context.Context, n int, command ...string) (told *atomic.Int64, stop func(), err error) {
	told = new(atomic.Int64)
	if n == 0 {
		return told, func() {}, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, "nice", "-n", "19", self)
	cmd.Args = slices.Concat(cmd.Args, command, []string{"--endpoint", d.grpc[0], "--clients", strconv.Itoa(n)})
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return nil, nil, err
	}
	begun, ended := make(chan struct{}), make(chan struct{})
	var once sync.Once
	go func() {
		defer close(ended)
		for lines := bufio.NewScanner(out); lines.Scan(); { // the number of rows so far, from when all read
			rows, err := strconv.ParseInt(lines.Text(), 10, 64)
			if err == nil {
				told.Store(rows)
				once.Do(func() { close(begun) })
			}
		}
	}()
	stop = func() { cancel(); <-ended; _ = cmd.Wait() } // it was killed
	select {
	case <-begun:
		return told, stop, nil
	case <-ended:
		stop()
		return nil, nil, errors.New("the clients ended")
	case <-time.After(startWithin):
		stop()
		return nil, nil, fmt.Errorf("not all of %d clients read after %s", n, startWithin)
	}
}

// follow is the process of the watchers: it prints how many rows they have been told, once all of them watch.
func follow(ctx context.Context, args []string) error {
	f := flags("follow")
	endpoint := f.String("endpoint", "", "the node to watch at")
	n := f.Int("clients", 1, "how many watch")
	key := f.String("key", "", "the key that they watch")
	_ = f.Parse(args) // exits by itself
	var begun, told atomic.Int64
	for i := 0; i < *n; i += watchersPerConn {
		conn, err := dial(*endpoint)
		if err != nil {
			return err
		}
		defer conn.Close()
		for range min(watchersPerConn, *n-i) {
			go watchKey(ctx, conn, *key, &begun, &told)
		}
	}
	for range clock.Ticks(ctx, 100*time.Millisecond) {
		if begun.Load() == int64(*n) {
			fmt.Println(told.Load())
		}
	}
	return nil
}

// watchKey watches one key and counts what it is told.
func watchKey(ctx context.Context, conn *grpc.ClientConn, key string, begun, told *atomic.Int64) {
	stream, err := watershedv1.NewStateServiceClient(conn).Watch(ctx, &watershedv1.WatchRequest{Selection: liveKey(key)})
	if err != nil {
		return
	}
	for first := true; ; first = false {
		m, err := stream.Recv()
		if err != nil {
			return
		}
		if first {
			begun.Add(1)
		}
		told.Add(int64(len(m.GetRows())))
	}
}
