package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/group/internal/codec"
)

// A trunk is a connection to another node that all groups share, for heartbeats and small AppendEntries. A message costs mostly
// its system calls and wake-ups, so those of one moment travel in one write, and so do their answers. A trunk is only a short
// cut: while there is none, each group uses its own connections.
const (
	// trunkShard is what a trunk's first frame names. A node of an older build refuses it.
	trunkShard = NodeWide - 1
	// maxTrunkCall bounds the bytes of one call. Larger ones would keep the other groups waiting.
	maxTrunkCall = 32 << 10
	// trunkPause is the pause between two tries to dial a node, and refusedPause that after a refusal.
	trunkPause, refusedPause = 500 * time.Millisecond, 10 * time.Second
)

var errNoAnswer = errors.New("the group does not answer on that node")

// Trunks are those that this node has dialled, and those that it answers.
type Trunks struct {
	stream  *stream
	timeout time.Duration // of a call
	soon    clock.Burst   // never complete, so that messages without entries wait a moment for each other
	ended   atomic.Uint64 // dialled trunks that have ended
	running sync.WaitGroup

	mu struct {
		sync.Mutex
		to     map[raft.ServerAddress]*trunk // those that are up
		next   map[raft.ServerAddress]time.Time
		closed bool
	}
}

// NewTrunks begins to answer at the node's listener. timeout bounds one call.
func NewTrunks(l *Listener, timeout time.Duration) (*Trunks, error) {
	s, err := newStream(l, trunkShard, func(conn net.Conn) { conn.Close() })
	if err != nil {
		return nil, err
	}
	t := &Trunks{stream: s, timeout: timeout}
	t.mu.to, t.mu.next = map[raft.ServerAddress]*trunk{}, map[raft.ServerAddress]time.Time{}
	t.running.Go(func() {
		for {
			conn, err := s.Accept()
			if err != nil {
				return
			}
			t.running.Go(func() { serveTrunk(conn, l, timeout) })
		}
	})
	return t, nil
}

// Close ends all trunks, and waits.
func (t *Trunks) Close() error {
	t.mu.Lock()
	t.mu.closed = true
	t.mu.Unlock()
	err := t.stream.Close()
	t.running.Wait()
	return err
}

// to returns the trunk to an address. If there is none, it returns nil, and dials one for later calls.
func (t *Trunks) to(address raft.ServerAddress) *trunk {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := t.mu.to[address]; k != nil || t.mu.closed || time.Now().Before(t.mu.next[address]) {
		return k
	}
	t.mu.next[address] = time.Now().Add(refusedPause) // longer than a dial takes
	t.running.Go(func() { t.keep(address) })
	return nil
}

// keep dials a trunk, and works it until it ends.
func (t *Trunks) keep(address raft.ServerAddress) {
	conn, err := t.stream.Dial(address, maxDial)
	if errors.As(err, new(refusal)) {
		return
	}
	var k *trunk
	if err == nil {
		k = newTrunk(conn, t.timeout)
		t.mu.Lock()
		t.mu.to[address] = k
		t.mu.Unlock()
		t.running.Go(k.write)
		err = k.read()
		t.ended.Add(1)
	}
	t.mu.Lock()
	if t.mu.to[address] == k {
		delete(t.mu.to, address)
	}
	t.mu.next[address] = time.Now().Add(trunkPause)
	t.mu.Unlock()
	if k != nil {
		k.end(err)
	}
}

// trunk is the end of a trunk that has dialled it.
type trunk struct {
	conn    net.Conn
	timeout time.Duration
	due     chan struct{} // signalled when what is queued is to be written
	ended   chan struct{}

	mu struct {
		sync.Mutex
		err     error // why it has ended
		last    uint32
		queued  []trunkCall
		waiting map[uint32]awaited // by id
	}
}

// awaited is a call without an answer.
type awaited struct {
	done func(trunkAnswer, error)
	late *time.Timer
}

func newTrunk(conn net.Conn, timeout time.Duration) *trunk {
	k := &trunk{conn: conn, timeout: timeout, due: make(chan struct{}, 1), ended: make(chan struct{})}
	k.mu.waiting = map[uint32]awaited{}
	return k
}

// send queues a call, which is written when the others of its burst are queued too. It does not wait. done is called once,
// and must not block. A call that times out ends the trunk, since the connection may be dead.
func (k *trunk) send(shard uint32, args *raft.AppendEntriesRequest, burst *clock.Burst, done func(trunkAnswer, error)) {
	k.mu.Lock()
	err := k.mu.err
	if err == nil {
		k.mu.last++
		own := *args // Raft uses it again when a call has failed
		k.mu.queued = append(k.mu.queued, trunkCall{k.mu.last, shard, &own})
		k.mu.waiting[k.mu.last] = awaited{done, time.AfterFunc(k.timeout, func() { k.end(os.ErrDeadlineExceeded) })}
	}
	k.mu.Unlock()
	burst.Arrive(func() { clock.Wake(k.due) })
	if err != nil {
		done(trunkAnswer{}, err)
	}
}

// write writes the queued calls until the trunk ends.
func (k *trunk) write() {
	var batch []byte
	for {
		select {
		case <-k.due:
		case <-k.ended:
			return
		}
		k.mu.Lock()
		calls := k.mu.queued
		k.mu.queued = nil
		k.mu.Unlock()
		for len(calls) > 0 {
			batch = append(batch[:0], 0, 0, 0, 0)
			for ; len(calls) > 0 && len(batch)+maxTrunkCall <= maxBatch; calls = calls[1:] {
				batch = calls[0].appendTo(batch)
			}
			binary.BigEndian.PutUint32(batch, uint32(len(batch)-4))
			if _, err := k.conn.Write(batch); err != nil {
				k.end(err)
				return
			}
		}
	}
}

// read hands over answers until the connection ends.
func (k *trunk) read() error {
	var raw [answerSize]byte
	for {
		if _, err := io.ReadFull(k.conn, raw[:]); err != nil {
			return err
		}
		answer := decodeAnswer(&raw)
		k.mu.Lock()
		call, ok := k.mu.waiting[answer.id]
		delete(k.mu.waiting, answer.id)
		k.mu.Unlock()
		if !ok {
			return fmt.Errorf("%w answer on a trunk: call %d waits for none", codec.ErrCorrupt, answer.id)
		}
		if call.late.Stop(); answer.none {
			call.done(trunkAnswer{}, errNoAnswer)
		} else {
			call.done(answer, nil)
		}
	}
}

// end closes the connection, and fails all calls. Only the first error counts.
func (k *trunk) end(err error) {
	k.mu.Lock()
	if k.mu.err != nil {
		k.mu.Unlock()
		return
	}
	err = fmt.Errorf("connection to %s: %w", k.conn.RemoteAddr(), err)
	waiting := k.mu.waiting
	k.mu.err, k.mu.waiting, k.mu.queued = err, nil, nil
	k.mu.Unlock()
	close(k.ended)
	for _, call := range waiting {
		call.late.Stop()
		call.done(trunkAnswer{}, err)
	}
	k.conn.Close()
}
