package worker

import (
	"testing"
	"time"
)

func TestTheClockOfArrivalsFollowsTheRecordsAndNotTheNode(t *testing.T) {
	const stamp = 1_700_000_000_000
	for _, wrongBy := range []time.Duration{0, time.Hour, -time.Hour} {
		var c arrivalClock
		now := time.UnixMilli(stamp).Add(wrongBy)
		c.arrived(now, stamp)
		if got, want := c.through(now.Add(5*time.Second)), stamp+(5*time.Second-arrivalMargin).Milliseconds(); got != want {
			t.Errorf("with a clock that is wrong by %v, no more records are expected up to %d, want %d", wrongBy, got, want)
		}
	}
}
