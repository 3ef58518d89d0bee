package pace

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestAnyNumberOfReadersGetTheShareAndEachItsPart(t *testing.T) {
	for _, readers := range []int{2, 100} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(With(t.Context(), NewShare(0.5)), 10*time.Second)
			defer cancel()
			var all atomic.Int64
			var running sync.WaitGroup
			for range readers {
				running.Go(func() {
					worked := 0
					for m := NewMeter(ctx); m.Check() == nil; worked++ {
						clock.Sleep(ctx, time.Millisecond)
					}
					if part := 5000 / readers; worked < part-2 {
						t.Errorf("one of %d readers worked for %d ms; want %d", readers, worked, part)
					}
					all.Add(int64(worked))
				})
			}
			running.Wait()
			if got := all.Load(); got > int64(5002+readers) {
				t.Errorf("%d readers worked for %d ms in 10 s of half a core", readers, got)
			}
		})
	}
}

func TestAShortReadPassesTheQueueAndALongOneEndsWithItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		share := NewShare(1)
		share.bucket.Pay(time.Now(), time.Hour, 0)
		ctx, cancel := context.WithTimeout(With(t.Context(), share), time.Minute)
		defer cancel()
		m := NewMeter(ctx)
		m.Start()
		clock.Sleep(ctx, slice/2)
		m.Stop()
		clock.Sleep(ctx, time.Second) // its client is slow
		if err := m.Check(); err != nil || share.Waited() != 0 {
			t.Fatalf("half a slice waited for %v: %v", share.Waited(), err)
		}
		clock.Sleep(ctx, slice)
		if err := m.Check(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a reader in the queue ended with %v", err)
		}
	})
}
