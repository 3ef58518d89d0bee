package group

import (
	"testing"
	"time"
)

// An election is no break, a region that was down is one, and a node that has just come back knows of nothing before.
func TestLeaderUptimeGoesOnThroughShortElections(t *testing.T) {
	var s leaderUptime
	now := time.Unix(1000, 0)
	for _, step := range []struct {
		after time.Duration
		led   bool
		want  time.Duration
	}{
		{0, false, 0},
		{time.Hour, true, 0},
		{time.Minute, true, time.Minute},
		{time.Minute, false, 2 * time.Minute},
		{maxLeaderGap, true, 2*time.Minute + maxLeaderGap},
		{time.Minute, false, 3*time.Minute + maxLeaderGap},
		{time.Second, false, 3*time.Minute + maxLeaderGap + time.Second},
		{maxLeaderGap, true, 0},
		{time.Second, true, time.Second},
	} {
		now = now.Add(step.after)
		if s.see(step.led, now); s.span(now) != step.want {
			t.Fatalf("at %v: led for %v, want %v", now.Sub(time.Unix(1000, 0)), s.span(now), step.want)
		}
	}
}
