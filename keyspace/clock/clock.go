// Package clock waits.
package clock

import (
	"context"
	"iter"
	"time"
)

// Sleep waits for d, and returns false when ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return ctx.Err() == nil
	}
}

// Next returns the wait until the next multiple of every. Those who wait for it do so together, on all nodes whose clocks agree: what an idle
// node costs is mostly that it is woken.
func Next(every time.Duration) time.Duration {
	return every - time.Duration(time.Now().UnixNano())%every
}

// Ticks yields the time once in every interval, until ctx ends. Ticks that pass while the loop's body runs count as one.
func Ticks(ctx context.Context, every time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for await(ctx, tick) && yield(time.Now()) {
		}
	}
}

// Rounds is Ticks with a first round at once. It yields the number of the round, from 0.
func Rounds(ctx context.Context, every time.Duration) iter.Seq[int] {
	return func(yield func(int) bool) {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for n := 0; yield(n) && await(ctx, tick); n++ {
		}
	}
}

func await(ctx context.Context, tick *time.Ticker) bool {
	select {
	case <-ctx.Done():
	case <-tick.C:
	}
	return ctx.Err() == nil
}
