package emission

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// A sink fails over to a copy that lacks its last batch. The rows go on, and the log tells of the loss, once.
func TestABatchThatASinkLosesIsLoggedOnceAndRowsGoOn(t *testing.T) {
	m, s := newMachine(t), &sink{}
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		New(Config{Replica: m, Sinks: s, Logger: hclog.New(&hclog.LoggerOptions{Output: &log})}).Run(ctx, nil)
	})
	defer wg.Wait()
	defer cancel()
	window := func(end int64) {
		m.advance("a", "x", end-5, end+5)
		m.advance("b", "x", end-4, end+5)
		await(t, "the window is sent", func() bool { return m.settled(end) })
	}
	// failOnce has the next commit fail, and leaves the sink with other cursors.
	failOnce := func(cursors []string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.cursors, s.owner = cursors, nil
	}
	cursors := func() []string {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.Clone(s.cursors)
	}
	window(10)
	failOnce(cursors()) // loses nothing
	window(20)
	old := cursors()
	window(30)
	failOnce(old)
	window(40)
	cancel()
	wg.Wait()
	if n := strings.Count(log.String(), lostBatches); n != 1 {
		t.Errorf("the loss is logged %d times:\n%s", n, &log)
	}
}
