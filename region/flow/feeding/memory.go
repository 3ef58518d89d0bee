package feeding

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
)

const (
	// A round needs no turn while it has at most smallRound bytes of slots, from at most fewMarks marks. So a cheap job never waits.
	smallRound, fewMarks = 32 << 10, 64
	// copies is how often a round holds the slots that it gathers: in the relay, drained, encoded, and in Raft's log.
	copies = 4
	// leastTurns is how many large rounds run at once, at least.
	leastTurns = 4
	// lookAtTurns is how often a round that waits for its turn looks whether the others move.
	lookAtTurns = time.Second
)

// Memory is what the rounds of a node's feeders hold together. Large rounds take turns in it, and jobs get equal parts however many
// feeders each has. It is safe for concurrent use. A nil Memory has no bound.
type Memory struct {
	most  int64
	spare budget.Memory
	steps atomic.Uint64 // of all rounds that have a turn

	mu    sync.Mutex
	used  int64
	jobs  []*holder // with a turn or a waiter; the one that got a turn last is at the end
	waits uint64
}

// holder is one job's part of a Memory.
type holder struct {
	id      crdt.GenerationID
	bytes   int64
	waiting []chan struct{} // each is closed when it has its turn
}

// NewMemory returns a Memory of that many bytes. Rounds take from spare what they can't send yet, and read rows again if it has no room.
func NewMemory(most int64, spare budget.Memory) *Memory { return &Memory{most: most, spare: spare} }

// Waits returns how often a round had to wait for its turn.
func (m *Memory) Waits() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.waits
}

// limits returns those of a feeder. They don't depend on the load, so a round that is made again sends the same Feeds.
func (m *Memory) limits() limits {
	l := usualLimits
	if m != nil {
		l.flush = min(l.flush, int(m.most/(copies*leastTurns)))
	}
	return l
}

// turnBytes returns what a turn reserves at first.
func (m *Memory) turnBytes() int64 { return copies * int64(m.limits().flush) }

// holderOf returns a job's part. A new one is the next to be served.
func (m *Memory) holderOf(id crdt.GenerationID) *holder {
	if i := slices.IndexFunc(m.jobs, func(h *holder) bool { return h.id == id }); i >= 0 {
		return m.jobs[i]
	}
	m.jobs = slices.Insert(m.jobs, 0, &holder{id: id})
	return m.jobs[0]
}

// next returns the job that waits and holds least, or nil.
func (m *Memory) next() (least *holder) {
	for _, h := range m.jobs {
		if len(h.waiting) > 0 && (least == nil || h.bytes < least.bytes) {
			least = h
		}
	}
	return least
}

// grant gives turns while there is room.
func (m *Memory) grant() {
	bytes := m.turnBytes()
	for h := m.next(); h != nil && m.used+bytes <= m.most; h = m.next() {
		close(h.waiting[0])
		h.waiting = h.waiting[1:]
		h.bytes += bytes
		m.used += bytes
		m.jobs = append(slices.DeleteFunc(m.jobs, func(other *holder) bool { return other == h }), h)
	}
	m.jobs = slices.DeleteFunc(m.jobs, func(h *holder) bool { return h.bytes == 0 && len(h.waiting) == 0 })
}

// ask returns some bytes of a job, and queues it for a turn. A round that had one stays first among its job's, so few rounds are
// interrupted at a time.
func (m *Memory) ask(id crdt.GenerationID, returned int64) chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, granted := m.holderOf(id), make(chan struct{})
	place := len(h.waiting)
	if returned > 0 {
		place = 0
	}
	h.waiting = slices.Insert(h.waiting, place, granted)
	h.bytes -= returned
	m.used -= returned
	if m.grant(); slices.Contains(h.waiting, granted) {
		m.waits++
	}
	return granted
}

// leave takes a waiter out of the queue. It returns false if that has got its turn meanwhile.
func (m *Memory) leave(id crdt.GenerationID, granted chan struct{}) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.holderOf(id)
	i := slices.Index(h.waiting, granted)
	if i >= 0 {
		h.waiting = slices.Delete(h.waiting, i, i+1)
	}
	m.grant()
	return i >= 0
}

// give returns some bytes of a job.
func (m *Memory) give(id crdt.GenerationID, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holderOf(id).bytes -= bytes
	m.used -= bytes
	m.grant()
}

// owes reports whether a job that holds less than this one waits.
func (m *Memory) owes(id crdt.GenerationID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.next()
	return h != nil && h.bytes < m.holderOf(id).bytes
}

// turn is one feeder's part of a Memory. Only waiting may be used concurrently.
type turn struct {
	of      *Memory
	job     crdt.GenerationID
	bytes   int64
	spare   budget.Reservation
	waiting atomic.Bool
}

// lacks reports whether a large round has to call take first.
func (t *turn) lacks() bool { return t.of != nil && t.bytes == 0 }

// isOwed reports whether it is another job's turn.
func (t *turn) isOwed() bool { return t.bytes > 0 && t.of.owes(t.job) }

// take gives up the present turn, and waits for the next. Meanwhile it calls moves now and then, if the rounds ahead of it do.
func (t *turn) take(ctx context.Context, moves func()) error {
	granted := t.of.ask(t.job, t.bytes)
	t.bytes = 0
	t.waiting.Store(true)
	defer t.waiting.Store(false)
	look := time.NewTicker(lookAtTurns)
	defer look.Stop()
	for seen := t.of.steps.Load(); ; {
		select {
		case <-granted:
			t.bytes = t.of.turnBytes()
			t.step()
			return nil
		case <-look.C:
			if steps := t.of.steps.Load(); steps != seen {
				seen = steps
				moves()
			}
		case <-ctx.Done():
			if !t.of.leave(t.job, granted) {
				t.of.give(t.job, t.of.turnBytes())
			}
			return ctx.Err()
		}
	}
}

// step notes progress, for those who wait.
func (t *turn) step() {
	if t.bytes > 0 {
		t.of.steps.Add(1)
	}
}

// hold reserves bytes beyond the turn, in place of earlier ones, and reports whether there was room.
func (t *turn) hold(bytes int) bool {
	if t.of != nil && t.spare.Bytes() == 0 {
		t.spare = budget.In(t.of.spare)
	}
	return t.spare.Resize(int64(max(bytes, 0)))
}

// park gives up the turn, and reports whether there was one. The round keeps some bytes, which count as spare ones.
func (t *turn) park(bytes int) bool {
	if t.bytes == 0 {
		return false
	}
	if t.spare.Bytes() == 0 {
		t.spare = budget.In(t.of.spare)
	}
	t.spare.Hold(max(bytes, int(t.spare.Bytes())))
	t.shrink(0)
	return true
}

// shrink gives back what exceeds some bytes.
func (t *turn) shrink(bytes int64) {
	if bytes < t.bytes {
		t.of.give(t.job, t.bytes-bytes)
		t.bytes = bytes
	}
}

// end gives everything back.
func (t *turn) end() {
	t.shrink(0)
	t.spare.Release()
}
