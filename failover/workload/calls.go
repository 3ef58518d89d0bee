package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
)

// Call is a call that has ended.
type Call struct {
	N     int // from 0
	Began time.Time
	Took  time.Duration
	Err   error
}

// Ack says what the caller knows of a write.
func (c Call) Ack() drill.Ack { return AckOf(c.Err) }

// AckOf says what an error of the client means for a write.
func AckOf(err error) drill.Ack {
	switch {
	case err == nil:
		return drill.Acknowledged
	case errors.Is(err, client.ErrCompare):
		return drill.Differs
	case errors.Is(err, client.ErrOutcomeUnknown):
		return drill.Unknown
	}
	return drill.Refused
}

// Pace returns the pause after a call.
type Pace func(Call) time.Duration

// Every begins a call in each interval, or as soon as the one before has ended.
func Every(interval time.Duration) Pace {
	return func(c Call) time.Duration { return interval - c.Took }
}

// Pause leaves the same time between two calls.
func Pause(d time.Duration) Pace { return func(Call) time.Duration { return d } }

// Calls makes one call after another until ctx ends, and yields each. It does not cancel a call in flight.
func Calls(ctx context.Context, pace Pace, call func(n int) error) iter.Seq[Call] {
	return func(yield func(Call) bool) {
		for n := 0; ctx.Err() == nil; n++ {
			c := Call{N: n, Began: time.Now()}
			c.Err = call(n)
			c.Took = time.Since(c.Began)
			if !yield(c) {
				return
			}
			clock.Sleep(ctx, pace(c))
		}
	}
}

// Each calls f with the numbers below n, all at the same time, and returns all errors.
func Each(n int, f func(i int) error) error {
	failed := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { failed[i] = f(i) })
	}
	all.Wait()
	return errors.Join(failed...)
}

// pollEvery is the pause between two polls of Await.
const pollEvery = 100 * time.Millisecond

// Await polls until done returns true. If ctx ends first, it fails with the last error of done.
func Await(ctx context.Context, what string, done func() (bool, error)) error {
	return AwaitEvery(ctx, pollEvery, what, done)
}

// AwaitEvery is Await with a custom pause.
func AwaitEvery(ctx context.Context, pause time.Duration, what string, done func() (bool, error)) error {
	for {
		ok, err := done()
		if ok {
			return nil
		}
		if !clock.Sleep(ctx, pause) {
			return fmt.Errorf("%s: %w", what, cmp.Or(err, context.Cause(ctx)))
		}
	}
}

// Millis returns a duration in milliseconds, to the microsecond.
func Millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// Quantile returns the value at rank floor(q(n-1)) of a sample that is not empty.
func Quantile[T cmp.Ordered](sample []T, q float64) T {
	return slices.Sorted(slices.Values(sample))[int(q*float64(len(sample)-1))]
}
