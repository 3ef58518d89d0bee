package emission

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
)

// A leader from which someone takes the right to write, though it leads on, says so: also when it has got on in between.
func TestALeaderFencedByAnUnknownWriterReportsIt(t *testing.T) {
	m, registry, taken := newMachine(t), prometheus.NewRegistry(), 0
	s := &sink{tells: true, die: func(before bool) bool {
		if !before || taken == foreignWriterAfter {
			return false
		}
		taken++
		return true
	}}
	var told atomic.Value
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		New(Config{Replica: m, Sinks: s, Metrics: NewMetrics(registry),
			Tell: func(_ crdt.GenerationID, why string) { told.Store(why) }}).Run(ctx, nil)
	})
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 15)
	await(t, "the rows are sent", func() bool { return m.settled(10) })
	await(t, "the job says what is wrong", func() bool { return told.Load() == "sink kafka: "+ErrForeignWriter.Error() })
	if shown, err := registry.Gather(); err != nil || !strings.Contains(fmt.Sprint(shown), "stranger") {
		t.Errorf("no metric says it: %v, %v", shown, err)
	}
	cancel()
	running.Wait()
	if told.Load() != "" {
		t.Errorf("a leader that has ended still says %q", told.Load())
	}
}
