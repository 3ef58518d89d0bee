// Package clock waits, wakes waiters, and spaces out log lines.
package clock

import (
	"cmp"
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

// Next returns the wait until the next multiple of every. All waiters then wake together, on all nodes whose clocks agree:
// wake-ups are most of an idle node's cost.
func Next(every time.Duration) time.Duration {
	return every - time.Duration(time.Now().UnixNano())%every
}

// SameInterval reports whether no multiple of every lies between two times; see Next.
func SameInterval(a, b time.Time, every time.Duration) bool {
	return b.Sub(a) < every && a.UnixNano()/int64(every) == b.UnixNano()/int64(every)
}

// At returns a channel that is signalled at the next multiple of every; see Next.
func At(every time.Duration) <-chan time.Time { return time.After(Next(every)) }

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

// Closed reports whether a channel that is only ever closed has been. It does not wait.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Await waits until it receives from c, or returns the cause for which ctx has ended.
func Await[T any](ctx context.Context, c <-chan T) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// SleepUnless waits for d, and returns false when stop is closed first.
func SleepUnless(stop <-chan struct{}, d time.Duration) bool {
	select {
	case <-stop:
		return false
	case <-time.After(d):
		return true
	}
}

// Wake puts a value into a channel with room for one, unless it holds one already.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Backoff is the pause between tries, which doubles from First to Last.
type Backoff struct {
	First, Last time.Duration

	pause time.Duration
}

// Pause returns the pause that is due.
func (b *Backoff) Pause() time.Duration { return cmp.Or(b.pause, b.First) }

// Next returns the pause that is due, and doubles it.
func (b *Backoff) Next() time.Duration {
	pause := b.Pause()
	b.pause = min(2*pause, b.Last)
	return pause
}

// Sleep waits for the Next pause, and returns false when ctx has ended.
func (b *Backoff) Sleep(ctx context.Context) bool { return Sleep(ctx, b.Next()) }

// Reset makes the next pause the first.
func (b *Backoff) Reset() { b.pause = 0 }
