package store

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/go-hclog"
)

func TestTimeWithoutCPUHardlyCountsAgainstTheDisk(t *testing.T) {
	const step = 100 * time.Millisecond
	for took, want := range map[time.Duration]time.Duration{step: step, 2 * step: 2 * step, 3 * step: step / 2, time.Minute: step / 2} {
		if got := countedOf(step, took); got != want {
			t.Errorf("a step that took %v counts for %v; want %v", took, got, want)
		}
	}
}

// The deadlines are hours, so that only the test counts time.
func TestProgressRestartsOnlyTheSoftDeadline(t *testing.T) {
	dog := NewWatchdog(time.Hour, 10*time.Hour, func(err error) { t.Error(err) })
	call := &watchedCall{watchdog: dog, stalls: true}
	defer call.end()
	events := logEvents(hclog.NewNullLogger(), dog)
	events.WriteStallBegin(pebble.WriteStallBeginInfo{})
	work := func(hours int) (hung bool) {
		for range 2 * hours {
			events.TableCreated(pebble.TableCreateInfo{})
			hung = call.advance(time.Hour / 2)
			call.timer.Stop()
		}
		return hung
	}
	if work(4) || dog.Stalled() {
		t.Error("a disk that makes progress counts as stalled")
	}
	events.WriteStallEnd()
	work(1)
	if !dog.Stalled() {
		t.Error("files that no write waits for excuse a late call")
	}
	events.WriteStallBegin(pebble.WriteStallBeginInfo{})
	if !work(5) {
		t.Error("the call has outlived its hard deadline")
	}
}
