package stage

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// sampleEvery is how often the machine's load is read.
const sampleEvery = 250 * time.Millisecond

// Machine tells a slow deployment from a busy machine. Its zero value has seen no time to spare.
type Machine struct {
	mu      sync.Mutex
	samples []sample
}

type sample struct {
	at    time.Duration
	share float64 // of a core that a thread could get, at most 1
}

// Watch samples the machine's load until ctx ends. now is the clock of the times given to Spare.
func (m *Machine) Watch(ctx context.Context, now func() time.Duration) {
	for clock.Sleep(ctx, sampleEvery) {
		m.Record(now(), float64(runnable())/float64(runtime.NumCPU()))
	}
}

// Record adds a sample: how many threads for each core wanted to run at a time.
func (m *Machine) Record(at time.Duration, load float64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.samples = append(m.samples, sample{at, 1 / max(load, 1)})
}

// Spare returns how much of a span was left to a thread that wanted to run. With five times more work than cores that is a fifth.
// Time in which the watcher itself did not run counts as none.
func (m *Machine) Spare(from, to time.Duration) (spare time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range slices.Backward(m.samples) {
		if s.at <= from {
			break
		}
		if s.at <= to {
			spare += time.Duration(s.share * float64(sampleEvery))
		}
	}
	return spare
}

// Idled reports whether a span had enough time to spare that work which did not happen in it is stuck. On a machine with over four times
// more work than cores no length is enough: a lease lapses there before it is renewed.
func (m *Machine) Idled(from, to, enough time.Duration) bool {
	return m.Spare(from, to) >= max(enough, (to-from)/4)
}

// runnable returns how many threads want to run, or 0 where the system does not say.
func runnable() (n int) {
	text, _ := os.ReadFile("/proc/loadavg")
	var average float64
	_, _ = fmt.Sscanf(string(text), "%f %f %f %d/", &average, &average, &average, &n)
	return n
}
