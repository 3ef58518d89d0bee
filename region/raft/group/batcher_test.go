package group

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// It checks which sender ends the wait.
func TestABatchWaitsForAsManySendersAsCameLast(t *testing.T) {
	const ms = time.Millisecond
	var c batcher
	start, burst := time.Unix(1000, 0), new(clock.Burst)
	for i, step := range []struct {
		at     time.Duration
		sender *clock.Burst
		last   bool
	}{
		{0, nil, true}, {1, nil, true}, {2, nil, true}, // nobody is expected yet
		{40 * ms, burst, false}, {40 * ms, burst, false}, {40 * ms, nil, false}, {41 * ms, nil, true},
		{60 * ms, &clock.Burst{Urgent: true}, true},
		{80 * ms, nil, false}, {80*ms + batchWithin, nil, true}, // a late one waits for nobody, and still counts
		{120 * ms, nil, false}, // the other one doesn't come any more
		{160 * ms, nil, true},
	} {
		if got := c.arrive(step.sender, start.Add(step.at)); got != step.last {
			t.Errorf("step %d: the wait ends: %v", i, got)
		}
	}
}

// TestBatchedCommandsAreAppliedOnce sends commands together, and one that waits for others that don't come.
func TestBatchedCommandsAreAppliedOnce(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.nodes[c.leader()]
	indexes := map[uint64]bool{}
	var mu sync.Mutex
	for round, n := range []int{3, 3, 1, 1} {
		var together sync.WaitGroup
		for i := range n {
			together.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), patience)
				defer cancel()
				index, _, err := leader.group.ProposeBatched(ctx, fmt.Appendf(nil, "%d-%d", round, i))
				mu.Lock()
				defer mu.Unlock()
				if err != nil || indexes[index] {
					t.Errorf("round %d: index %d, error %v", round, index, err)
				}
				indexes[index] = true
			})
		}
		together.Wait()
	}
	if len(indexes) != 8 {
		t.Errorf("%d commands were applied, want 8", len(indexes))
	}
}
