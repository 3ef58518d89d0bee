package emission

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestAWindowThatClosesDoesNotWaitForChanges(t *testing.T) {
	now, g := time.Now(), &shard.OutletView{StageView: new(shard.StageView), Outbox: outbox.New()}
	g.Outbox.Full = 10
	window, changes := &outbox.Batch{To: 20}, &outbox.Batch{To: 10}
	r := &situation{memory: &memory{planned: now, closed: now.Add(-time.Second)}, g: g, now: now}
	if w, c := r.lingerLeft(window), r.lingerLeft(changes); w > 0 || c != linger {
		t.Errorf("after a batch of changes a window waits %v, and more changes wait %v", w, c)
	}
	r.closed = now
	if r.lingerLeft(window) != linger {
		t.Error("the windows of a job that catches up are not gathered")
	}
	for _, r.memory = range []*memory{{planned: now, closed: now, cut: true}, {planned: now, closed: now, cursor: cursor{Bounded: true}}} {
		if r.lingerLeft(window) > 0 || r.lingerLeft(changes) > 0 {
			t.Error("what a full batch has left over waits")
		}
	}
}
