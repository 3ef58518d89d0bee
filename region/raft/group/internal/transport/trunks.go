package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// trunkKind says what a trunk carries.
type trunkKind struct {
	shard      uint32 // that its first frame names
	maxCall    int    // bytes
	maxBatch   int    // bytes, which are written at once
	maxBatches int    // that may be without all their answers. The next one is not read meanwhile
}

var (
	// A small message costs mostly its system calls and wake-ups, so those of one moment travel in one write, and so do their answers.
	smallCalls = trunkKind{shard: NodeWide - 1, maxCall: 32 << 10, maxBatch: 256 << 10, maxBatches: 256}
	// Large messages would keep heartbeats waiting. Raft's own decoder would copy an entry anew for each 256 KiB of it.
	largeCalls = trunkKind{shard: NodeWide - 2, maxCall: 8 << 20, maxBatch: 8<<20 + batchHead, maxBatches: 32}
)

// maxLargeCalls is about how many may be under way on a trunk. Further groups use their own connections, so no call times out behind
// a long queue, and slow groups hold up no other.
const maxLargeCalls = 8

// trunkPause is the pause between two tries to dial a node, and refusedPause that after a refusal.
const trunkPause, refusedPause = 500 * time.Millisecond, 10 * time.Second

// Trunks are the connections to other nodes that all groups share, for heartbeats and AppendEntries. A trunk is only a short cut:
// while there is none, each group uses its own connections.
type Trunks struct {
	small, large *lane
	soon         clock.Burst // never complete, so that messages without entries wait a moment for each other
}

// NewTrunks begins to answer at the node's listener. timeout bounds one call.
func NewTrunks(l *Listener, timeout time.Duration) (*Trunks, error) {
	small, err := newLane(l, smallCalls, timeout)
	if err != nil {
		return nil, err
	}
	large, err := newLane(l, largeCalls, timeout)
	if err != nil {
		return nil, errors.Join(err, small.close())
	}
	return &Trunks{small: small, large: large}, nil
}

// Close ends all trunks, and waits.
func (t *Trunks) Close() error { return errors.Join(t.small.close(), t.large.close()) }

// to returns the trunk to a node for a call of some bytes, or nil.
func (t *Trunks) to(at endpoint, size int) *trunk {
	switch {
	case size <= smallCalls.maxCall:
		return t.small.to(at)
	case size <= largeCalls.maxCall:
		if k := t.large.to(at); k != nil && k.unanswered() < maxLargeCalls {
			return k
		}
	}
	return nil
}

// ended returns how many dialled trunks have ended.
func (t *Trunks) ended() uint64 { return t.small.ended.Load() + t.large.ended.Load() }

// lane is the trunks of one kind: those that this node has dialled, and those that it answers.
type lane struct {
	kind    trunkKind
	stream  *stream
	timeout time.Duration // of a call
	ended   atomic.Uint64 // dialled trunks that have ended
	running sync.WaitGroup

	mu struct {
		sync.Mutex
		to     map[endpoint]*trunk // those that are up
		next   map[endpoint]time.Time
		closed bool
	}
}

func newLane(l *Listener, kind trunkKind, timeout time.Duration) (*lane, error) {
	s, err := newStream(l, kind.shard, func(conn net.Conn) { conn.Close() })
	if err != nil {
		return nil, err
	}
	t := &lane{kind: kind, stream: s, timeout: timeout}
	t.mu.to, t.mu.next = map[endpoint]*trunk{}, map[endpoint]time.Time{}
	t.running.Go(func() {
		for {
			conn, err := s.Accept()
			if err != nil {
				return
			}
			t.running.Go(func() { serveTrunk(conn, kind, l, timeout) })
		}
	})
	return t, nil
}

func (t *lane) close() error {
	t.mu.Lock()
	t.mu.closed = true
	t.mu.Unlock()
	err := t.stream.Close()
	t.running.Wait()
	return err
}

// to returns the trunk to a node. If there is none, it returns nil, and dials one for later calls.
func (t *lane) to(at endpoint) *trunk {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := t.mu.to[at]; k != nil || t.mu.closed || time.Now().Before(t.mu.next[at]) {
		return k
	}
	t.mu.next[at] = time.Now().Add(refusedPause) // longer than a dial takes
	t.running.Go(func() { t.keep(at) })
	return nil
}

// keep dials a trunk, and works it until it ends.
func (t *lane) keep(at endpoint) {
	conn, err := t.stream.connect(at, maxDial)
	if errors.As(err, new(refusal)) && !misdirected(err) {
		return
	}
	var k *trunk
	if err == nil {
		k = newTrunk(conn, t.kind, t.timeout, t.stream.listener.slack, func(context.Context) error { return t.reach(at) }, func() { t.hung(at) })
		t.mu.Lock()
		t.mu.to[at] = k
		t.mu.Unlock()
		t.running.Go(k.write)
		err = k.read()
		t.ended.Add(1)
	}
	t.mu.Lock()
	if t.mu.to[at] == k {
		delete(t.mu.to, at)
	}
	t.mu.next[at] = time.Now().Add(trunkPause)
	t.mu.Unlock()
	if k != nil {
		k.end(err)
	}
}

// reach returns nil if a node accepts a new trunk.
func (t *lane) reach(at endpoint) error {
	conn, err := t.stream.connect(at, maxDial)
	if err == nil {
		conn.Close()
	}
	return err
}

// hung closes a trunk that hangs, and the groups' own connections to its node: they probably hang too, and have no ping.
func (t *lane) hung(at endpoint) {
	l := t.stream.listener
	l.logger.Warn("a Raft connection hangs although its node responds: reconnecting", "node", at.node, "address", at.address)
	l.disconnect(at)
}
