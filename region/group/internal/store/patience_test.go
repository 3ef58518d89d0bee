package store

import (
	"testing"
	"time"
)

func TestTimeWithoutCPUHardlyCountsAgainstTheDisk(t *testing.T) {
	const step = 100 * time.Millisecond
	for took, want := range map[time.Duration]time.Duration{step: step, 2 * step: 2 * step, 3 * step: step / 2, time.Minute: step / 2} {
		if got := countedOf(step, took); got != want {
			t.Errorf("a step that took %v counts for %v; want %v", took, got, want)
		}
	}
}
