package rowquery

import (
	"testing"
	"time"
)

func TestATimeFlagMayCountBackFromNow(t *testing.T) {
	now := time.Date(2026, 3, 5, 9, 0, 0, 0, time.UTC)
	for value, ago := range map[string]time.Duration{"now": 0, "90m": 90 * time.Minute, "2d": 48 * time.Hour, "2026-03-05T08:00:00Z": time.Hour} {
		if ms, err := Time("--from", value, now); err != nil || *ms != now.Add(-ago).UnixMilli() {
			t.Errorf("%s: %v, %v", value, ms, err)
		}
	}
}
