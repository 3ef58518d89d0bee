package worker

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/long"
)

// readFor has some readers take records through a limiter for a while, and returns how many each got.
func readFor(t *testing.T, l *limiter, d time.Duration, readers int) []int {
	got, end := make([]int, readers), time.Now().Add(d)
	var all sync.WaitGroup
	for i := range got {
		all.Go(func() {
			for got[i] < 1e6 {
				n := l.pollSize(pollLimit, limitedPoll)
				if !l.wait(t.Context(), n) || time.Now().After(end) {
					return
				}
				got[i] += n
			}
		})
	}
	all.Wait()
	return got
}

func TestReadersShareARateEqually(t *testing.T) {
	for _, rate := range []float64{0.5, 30, 5000, 200_000} {
		synctest.Test(t, func(t *testing.T) {
			var l limiter
			l.setRate(time.Now(), rate)
			<-time.After(time.Hour) // a quiet hour is not made up for
			for _, n := range readFor(t, &l, 12*time.Second, 3) {
				if each := rate * 12 / 3; float64(n) < 0.97*each-1 || float64(n) > 1.03*each+1 {
					t.Errorf("at %v a second, one of three readers got %d records in 12 s", rate, n)
				}
			}
		})
	}
}

func TestAWaitEndsWhenTheLimitIsLifted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l limiter
		began := time.Now()
		l.setRate(began, 0.001)
		time.AfterFunc(time.Second, func() { l.setRate(time.Now(), 0) })
		if !l.wait(t.Context(), 1) || time.Since(began) < time.Second || time.Since(began) > time.Second+maxSaved {
			t.Errorf("it waited for %v", time.Since(began))
		}
	})
}

func TestALimitedSourceIsReadButNotIdleWhileItsLogHasMore(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	b := newBench(t, 2)
	b.produce(2000, event)
	b.start(func(a *Assigned) { a.Rate = 4 })
	defer b.stop()
	b.await("longer than idle_after has passed at that rate", func() bool { return b.counted() >= 10 })
	b.region.mu.Lock()
	for _, r := range b.region.reports {
		if r.Idle || len(b.region.shards[0].idle) > 0 || b.counted() == 2000 {
			t.Errorf("%d records are counted, and %+v", b.counted(), r)
		}
	}
	b.region.mu.Unlock()
	b.region.take <- []Assigned{{Generation: generation, Origin: "here", File: []byte(b.file), Sources: b.sources}}
	b.await("the rest is counted without a limit", func() bool { return b.counted() == 2000 })
}

func TestAWorkerFiltersByTheStartOfItsAssignment(t *testing.T) {
	b := newBench(t, 2)
	b.produce(2000, event)
	b.start(func(a *Assigned) { a.Start = new(int64(2000)) })
	defer b.stop()
	b.await("the second window alone is counted", func() bool {
		at := b.region.shards[0].points
		return at[b.sources[0].ID].Offset+at[b.sources[1].ID].Offset == 2000 && b.counted() == 1000
	})
}
