package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/base/watchdog"
	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

var errNoAnswer = errors.New("the other node is reachable, but its replica of this Raft group did not respond to a Raft message. Raft retries; if this persists, check that node's log")

// errTrunkFull says that the other end may have stopped reading, so that an unanswered ping proves nothing.
var errTrunkFull = errors.New("too many Raft messages wait for their responses")

// trunk is the end of a trunk that has dialled it.
type trunk struct {
	conn     net.Conn
	kind     trunkKind
	timeout  time.Duration
	due      chan struct{} // signalled when what is queued is to be written
	ended    chan struct{}
	watchdog *watchdog.Watchdog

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

// newTrunk returns a trunk whose watchdog calls dial and hung; see watchdog.Options.
func newTrunk(conn net.Conn, kind trunkKind, timeout time.Duration, slack *overload.Slack, dial func(context.Context) error, hung func()) *trunk {
	k := &trunk{conn: conn, kind: kind, timeout: timeout, due: make(chan struct{}, 1), ended: make(chan struct{})}
	k.mu.waiting = map[uint32]awaited{}
	k.watchdog = watchdog.New(watchdog.Options{Ping: k.ping, Hung: hung, Slack: slack, Dial: func(ctx context.Context) error {
		if k.unanswered() > kind.maxBatches {
			return errTrunkFull
		}
		return dial(ctx)
	}})
	return k
}

// ping sends a call for a group that does not exist. The other end answers that itself, without waiting for a disk.
func (k *trunk) ping(context.Context) {
	k.send(NodeWide, new(raft.AppendEntriesRequest), nil, func(trunkAnswer, error) {})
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

// unanswered returns how many calls wait for their answers.
func (k *trunk) unanswered() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.mu.waiting)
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
			for ; len(calls) > 0 && len(batch)+k.kind.maxCall <= k.kind.maxBatch; calls = calls[1:] {
				batch = calls[0].appendTo(batch)
			}
			binary.BigEndian.PutUint32(batch, uint32(len(batch)-batchHead))
			k.watchdog.Writing(len(batch))
			k.watchdog.Expect()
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
		k.watchdog.Received()
		answer := decodeAnswer(&raw)
		k.mu.Lock()
		call, ok := k.mu.waiting[answer.id]
		delete(k.mu.waiting, answer.id)
		k.mu.Unlock()
		if !ok {
			return fmt.Errorf("%w Raft response from another node: its request id %d matches no pending request", codec.ErrCorrupt, answer.id)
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
	k.watchdog.Stop()
	for _, call := range waiting {
		call.late.Stop()
		call.done(trunkAnswer{}, err)
	}
	k.conn.Close()
}
