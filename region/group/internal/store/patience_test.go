package store

import (
	"testing"
	"testing/synctest"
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

func TestProgressRestartsOnlyTheSoftDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fatal := make(chan error, 1)
		dog := NewWatchdog(time.Second, 10*time.Second, func(err error) { fatal <- err })
		work := func(seconds int) {
			for range 2 * seconds {
				time.Sleep(time.Second / 2)
				dog.progressed()
			}
		}
		defer dog.begin("write")()
		work(4)
		if dog.Stalls() > 0 {
			t.Error("a disk that makes progress counts as stalled")
		}
		time.Sleep(2 * time.Second)
		if !dog.Stalled() {
			t.Error("a disk that has stopped does not count as stalled")
		}
		work(5)
		if len(fatal) == 0 {
			t.Error("the call has outlived its hard deadline")
		}
	})
}
