package emission

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/internal/state/outbox"
	"github.com/watershed-db/watershed/region/shard"
)

func TestAWindowThatClosesDoesNotWaitForChanges(t *testing.T) {
	now, g := time.Now(), &shard.Generation{Outbox: outbox.New()}
	g.Outbox.Full = 10
	window, changes := &outbox.Plan{To: 20}, &outbox.Plan{To: 10}
	r := &runner{planned: now, closed: now.Add(-time.Second)}
	if w, c := r.lingerLeft(g, window, now), r.lingerLeft(g, changes, now); w > 0 || c != linger {
		t.Errorf("after a batch of changes a window waits %v, and more changes wait %v", w, c)
	}
	r.closed = now
	if r.lingerLeft(g, window, now) != linger {
		t.Error("the windows of a job that catches up are not gathered")
	}
	for _, r := range []*runner{{planned: now, closed: now, cut: true}, {planned: now, closed: now, cursor: cursor{Bounded: true}}} {
		if r.lingerLeft(g, window, now) > 0 || r.lingerLeft(g, changes, now) > 0 {
			t.Error("what a full batch has left over waits")
		}
	}
}
