package clock

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAPollerEndsOnlyTheWaitWhoseConditionFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Poller
		var polls atomic.Int64
		began := time.Now()
		lasting, stopLasting := p.While(time.Second, func(time.Time) bool { return polls.Add(1) > 0 })
		ending, stopEnding := p.While(time.Second, func(now time.Time) bool { return now.Sub(began) < 3*time.Second })
		defer stopEnding()
		<-ending
		if took := time.Since(began); took != 3*time.Second || Closed(lasting) {
			t.Errorf("one wait has ended after %v, and the other too: %t", took, Closed(lasting))
		}
		stopLasting()
		if Sleep(t.Context(), time.Minute); polls.Load() != 3 {
			t.Errorf("%d polls, expected 3 before stop and none after it", polls.Load())
		}
	})
}
