package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// writeTry bounds one try to write at one node, writePause is between tries at the same shard.
	writeTry   = 250 * time.Millisecond
	writePause = 2 * time.Millisecond
	// steadyEvery is between two writes to a shard that takes them: often enough to see a gap, and seldom enough not to make one.
	steadyEvery = 10 * time.Millisecond
)

// writers write to shards at whatever node takes it. What they write is a command that goes through the shard's Raft log as
// every other one does and changes nothing: a format raised to the lowest one.
type writers struct {
	addresses []string
	conns     []*grpc.ClientConn // by address
	command   []byte
	shards    int
}

func newWriters(addresses []string, shards int) (*writers, error) {
	w := &writers{addresses: addresses, command: shard.Encode(&shard.Raise{Format: 1}), shards: shards}
	for _, a := range addresses {
		c, err := dial(a)
		if err != nil {
			w.close()
			return nil, fmt.Errorf("dial %s: %w", a, err)
		}
		w.conns = append(w.conns, c)
	}
	return w, nil
}

func (w *writers) close() {
	for _, c := range w.conns {
		_ = c.Close() // nothing is in progress
	}
}

// all writes to every shard at nodes other than lost.
func (w *writers) all(ctx context.Context, lost int) error {
	return workload.Each(w.shards, func(s int) error { return w.write(ctx, uint32(s), lost) })
}

// write asks the nodes but the lost one in turn until one acknowledges.
func (w *writers) write(ctx context.Context, s uint32, lost int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var err error
	for turn := 0; ctx.Err() == nil; turn++ {
		if turn%len(w.conns) == lost {
			continue
		}
		if err = w.try(ctx, s, w.conns[turn%len(w.conns)]); err == nil {
			return nil
		}
		clock.Sleep(ctx, writePause)
	}
	return fmt.Errorf("shard %d is not written to: %w", s, err)
}

func (w *writers) try(ctx context.Context, s uint32, at *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(ctx, writeTry)
	defer cancel()
	_, err := regionv1.NewShardServiceClient(at).Propose(ctx, &regionv1.ProposeRequest{
		Deployment: "dev", Shard: s, Command: w.command,
	})
	return err
}

// next returns which node to try after one that refused: the one that it names as the leader, else the next.
func (w *writers) next(at int, refused error) int {
	if named := slices.Index(w.addresses, client.Detail(refused).GetLeader()); named >= 0 && named != at {
		return named
	}
	return (at + 1) % len(w.conns)
}

// follow returns what writes to a shard at whatever node takes it: at the one that took the last write, or where that one sends it.
func (w *writers) follow() func(ctx context.Context, shard int) error {
	at := make([]int, w.shards)
	return func(ctx context.Context, s int) error {
		for {
			err := w.try(ctx, uint32(s), w.conns[at[s]])
			if err == nil || ctx.Err() != nil {
				return err
			}
			at[s] = w.next(at[s], err)
			clock.Sleep(ctx, writePause)
		}
	}
}

// steadily writes to every shard every steadyEvery until ctx ends, to each by a goroutine of its own. What it returns says how many ms a
// shard took no write at most since it was called last.
func steadily(ctx context.Context, shards int, write func(ctx context.Context, shard int) error) (longest func() float64) {
	var mu sync.Mutex
	gaps, last := make([]time.Duration, shards), make([]time.Time, shards)
	for s := range last {
		last[s] = time.Now()
		go func() {
			for c := range workload.Calls(ctx, workload.Pause(steadyEvery), func(int) error { return write(ctx, s) }) {
				if now := time.Now(); c.Err == nil {
					mu.Lock()
					gaps[s], last[s] = max(gaps[s], now.Sub(last[s])), now
					mu.Unlock()
				}
			}
		}()
	}
	return func() float64 {
		mu.Lock()
		defer mu.Unlock()
		for s := range gaps { // also one that lasts
			gaps[s] = max(gaps[s], time.Since(last[s]))
		}
		most := slices.Max(gaps)
		clear(gaps)
		return workload.Millis(most)
	}
}

// timed writes to one shard every 10 ms until ctx ends, and returns how many ms each write took to be acknowledged.
func (w *writers) timed(ctx context.Context, s uint32) (took []float64) {
	for c := range workload.Calls(ctx, workload.Every(steadyEvery), func(int) error { return w.write(ctx, s, -1) }) {
		if c.Err == nil {
			took = append(took, workload.Millis(c.Took))
		}
	}
	return took
}
