package audit

import (
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
)

// maxTrail bounds the snapshots of a trail. A worker flushes 25 times a second, and a trail lasts for two round trips.
const maxTrail = 64

// trail keeps a snapshot for each step that a replica takes in an origin's sources. Under load two regions never stand at the same
// points at the same time. But they apply the same Advances, so the one that is behind passes through the other's points.
type trail struct {
	replica *replica.Replica
	id      crdt.GenerationID
	origin  crdt.RegionID
	stop    func()

	mu     sync.Mutex
	steps  []step
	closed bool
}

type step struct {
	points   crdt.Frontier
	snapshot *shard.Snapshot
}

func newTrail(r *replica.Replica, id crdt.GenerationID, origin crdt.RegionID) *trail {
	t := &trail{replica: r, id: id, origin: origin}
	t.stop = r.Observe(func(c shard.Change) { // on the applying goroutine, so no step is missed
		if c.Generation == id {
			t.note()
		}
	})
	return t
}

func (t *trail) pointsOf(st *shard.State) crdt.Frontier {
	if g := st.Generation(t.id); g != nil {
		return g.OriginPoints(t.origin)
	}
	return nil
}

// note keeps a snapshot if the points have moved, and returns points that are no later than that snapshot's.
func (t *trail) note() crdt.Frontier {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.pointsOf(t.replica.State())
	if n := len(t.steps); t.closed || n == maxTrail || n > 0 && maps.Equal(t.steps[n-1].points, now) {
		return now
	}
	if s, err := t.replica.Snapshot(); err == nil { // else the copies don't meet
		t.steps = append(t.steps, step{t.pointsOf(s.State), s})
	}
	return now
}

// take hands over the snapshot at some points, or returns nil.
func (t *trail) take(points crdt.Frontier) *shard.Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.IndexFunc(t.steps, func(s step) bool { return s.points != nil && maps.Equal(s.points, points) })
	if i < 0 {
		return nil
	}
	s := t.steps[i].snapshot
	t.steps = slices.Delete(t.steps, i, i+1)
	return s
}

// close releases the snapshots that nobody has taken. It may be called twice.
func (t *trail) close() {
	t.stop()
	t.mu.Lock()
	steps := t.steps
	t.steps, t.closed = nil, true
	t.mu.Unlock()
	for _, s := range steps {
		release(s.snapshot)
	}
}
