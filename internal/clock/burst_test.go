package clock

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestABurstRunsItsStepsWhenAllHaveArrivedOrTimeIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Int32
		step := func() { steps.Add(1) }
		want := func(n int32, when string) {
			t.Helper()
			if synctest.Wait(); steps.Load() != n {
				t.Fatalf("%d steps %s, want %d", steps.Load(), when, n)
			}
		}
		b := BurstOf(WithBurst(t.Context(), NewBurst(2)))
		b.Expect()
		b.Arrive(step)
		b.Arrive(step)
		want(0, "while one is missing")
		b.Arrive(nil)
		want(2, "when all have arrived")
		b.Arrive(step)
		want(3, "after one that was not expected")
		BurstOf(t.Context()).Arrive(step)
		want(4, "after one without a burst")
		NewBurst(2).Arrive(step)
		<-time.After(burstWithin) // of the bubble's clock
		want(5, "when one has not come in time")
	})
}
