package history

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/proto/client"
)

// Workload has clients read and write a few keys at a time, and move on to others before the history of one grows too long
// to be checked.
type Workload struct {
	Table     string
	Endpoints []string // each client begins with another one
	Clients   int
	Seed      uint64
	Keys      int           // that are in use at once
	Rounds    int           // operations on each of them, about
	Patience  time.Duration // of one operation
	Pause     time.Duration // between a client's operations, about
}

// Run records operations until ctx ends. No operation is cancelled: the patience bounds each one.
func (w Workload) Run(ctx context.Context, r *Recorder) error {
	var count atomic.Int64
	return workload.Each(w.Clients, func(i int) error {
		at := i % len(w.Endpoints)
		c, err := client.New(slices.Concat(w.Endpoints[at:], w.Endpoints[:at]), client.WithPatience(w.Patience))
		if err != nil {
			return err
		}
		w.work(ctx, i, r.Client(i, c.Table(w.Table)), &count)
		return c.Close()
	})
}

func (w Workload) work(ctx context.Context, number int, c *Client, count *atomic.Int64) {
	random := rand.New(rand.NewPCG(w.Seed, uint64(number)))
	pace := func(workload.Call) time.Duration {
		return w.Pause/2 + time.Duration(random.Int64N(max(int64(w.Pause), 1)))
	}
	operate := func(n int) error {
		set := (count.Add(1) - 1) / int64(w.Keys*w.Rounds)
		o := Operation{Key: fmt.Sprintf("%d-%d", set, random.IntN(w.Keys)), Kind: Get}
		switch p := random.IntN(100); {
		case p < 25:
			o.Kind = Put
		case p < 50:
			o.Kind = Swap
		case p < 55:
			o.Kind = Delete
		}
		if o.Kind == Put || o.Kind == Swap {
			o.Value = fmt.Sprintf("%d.%d", number, n)
		}
		c.Do(context.WithoutCancel(ctx), o)
		return nil
	}
	for range workload.Calls(ctx, pace, operate) { // the recorder has each
	}
}
