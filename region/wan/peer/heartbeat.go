package peer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// heartbeats sends one heartbeat for all the Pull streams that came over one link of another node. It is safe for concurrent use.
type heartbeats struct {
	mu     sync.Mutex
	byLink map[linkKey]*heartbeat
}

// linkKey names a link. The import from a removed region has the number 0, and gets a message on every stream.
type linkKey struct {
	region string
	number uint64
}

// heartbeat is that of one link.
type heartbeat struct {
	shared bool
	// carry hands a heartbeat to a stream that is waiting. It has no buffer, so a stream that is stuck holds up no other.
	carry chan *peerv1.Heartbeat
	stop  func()

	mu      sync.Mutex
	members []*member
	replied time.Time // when the puller last said which of its streams are idle
	beats   int
}

// member is a stream as its heartbeat sees it.
type member struct {
	number  uint64 // by which the puller knows the stream
	replica Replica
	speak   chan struct{} // has a value when the stream has to send a message of its own
	busy    bool          // at the last beat; by heartbeat.mu

	mu            sync.Mutex
	heard         time.Time // when the puller last sent a request on it, or named it as idle
	waits         bool      // it has sent all that it can
	notified      bool      // it is woken when the shard's leadership ends; while it waits
	sent, applied uint64    // see peerv1.Heartbeat; while it waits
}

// join adds a stream to its link's heartbeat, which goes on until the last one has left.
func (all *heartbeats) join(key linkKey, m *member, every time.Duration) (h *heartbeat, leave func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if h = all.byLink[key]; h == nil {
		h = &heartbeat{shared: key.number != 0, carry: make(chan *peerv1.Heartbeat)}
		h.stop = clock.Beside(context.Background(), func(ctx context.Context) {
			for clock.Sleep(ctx, clock.Next(every)) {
				h.beat()
			}
		})
		all.byLink[key] = h
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.members = append(h.members, m)
	return h, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		if h.remove(m) == 0 {
			h.stop()
			delete(all.byLink, key)
		}
	}
}

func (h *heartbeat) remove(m *member) (left int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.members = slices.DeleteFunc(h.members, func(x *member) bool { return x == m })
	return len(h.members)
}

// beat lists the streams that wait for a shard which this node leads and which is not in the middle of a command. Every other stream
// has to speak for itself, and stays silent if its shard is stuck. It waits for no shard.
func (h *heartbeat) beat() {
	h.mu.Lock()
	defer h.mu.Unlock()
	n, now := len(h.members), time.Now()
	if n == 0 {
		return
	}
	out := &peerv1.Heartbeat{Streams: make([]uint64, 0, n), Sent: make([]uint64, 0, n), Applied: make([]uint64, 0, n),
		ReplyRequested: !clock.SameInterval(h.replied, now, sayEvery)}
	// A node whose disk stalls leads no shard, although no leadership may end. Any one shard shows that, so they are asked in turn.
	h.beats++
	inDoubt := !h.members[h.beats%n].replica.IsLeader()
	for _, m := range h.members { // in a loop without locks, where the cache misses overlap
		m.busy = m.replica.Busy()
	}
	for _, m := range h.members {
		if !h.shared || m.busy || !m.appendTo(out, now, inDoubt) {
			clock.Wake(m.speak)
		}
	}
	if len(out.Streams) == 0 {
		return
	}
	select {
	case h.carry <- out:
	default:
		for _, m := range h.members {
			clock.Wake(m.speak)
		}
	}
}

// takeReply counts the puller's reply to a heartbeat as a request on each stream that it names.
func (h *heartbeat) takeReply(now time.Time, idle []uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.replied = now
	for _, m := range h.members {
		if _, named := slices.BinarySearch(idle, m.number); named {
			m.hear(now)
		}
	}
}

// appendTo lists the stream in a heartbeat, if it waits and has no reason to end.
func (m *member) appendTo(out *peerv1.Heartbeat, now time.Time, inDoubt bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.waits || now.Sub(m.heard) >= pullerSilence || (inDoubt || !m.notified) && !m.replica.IsLeader() {
		return false
	}
	out.Streams, out.Sent, out.Applied = append(out.Streams, m.number), append(out.Sent, m.sent), append(out.Applied, m.applied)
	return true
}

func (m *member) hear(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard = now
}

func (m *member) timedOut(now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return now.Sub(m.heard) >= pullerSilence
}

// wait lets the heartbeat speak for the stream, until work is called.
func (m *member) wait(sent, applied uint64, notified bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waits, m.sent, m.applied, m.notified = true, sent, applied, notified
}

func (m *member) work() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waits = false
}
