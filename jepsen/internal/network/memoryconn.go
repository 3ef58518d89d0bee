package network

import (
	"bytes"
	"io"
	"math"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/kernel"
)

const (
	socketBuffer      = 4 << 20
	maxRetransmission = 2 * time.Minute
)

// instant is a time on the monotonic clock, which all simulated processes share.
type instant = time.Duration

const never instant = math.MaxInt64 / 2

var origin = time.Now()

func now() instant { return time.Since(origin) }

// memoryConn is one end of a simulated TCP connection. Its reader delivers the segments, so it needs no goroutine.
type memoryConn struct {
	memory *memory
	peer   *memoryConn
	port   string
	in     direction
	tap    func([]byte)

	segments         []memorySegment // on their way to this end
	queued           int             // their bytes
	retransmission   time.Duration   // the pause after the first one was last dropped
	unansweredProbes int
	hung             bool
	err              error
	reader, writer   waiter
}

type memorySegment struct {
	due  instant
	data []byte // nil ends the stream
}

// waiter is a blocked Read or Write.
type waiter struct {
	deadline instant
	until    instant // of a wait in progress, or 0
	timer    *time.Timer
	failed   chan struct{}
}

func (w *waiter) wait(until instant) {
	w.until = min(until, w.deadline)
	w.timer.Reset(w.until - now())
	select {
	case <-w.failed:
	case <-w.timer.C:
	}
	w.until = 0
}

// wakeBy makes a wait in progress end by some time.
func (w *waiter) wakeBy(t instant) {
	if t < w.until {
		w.until = t
		w.timer.Reset(t - now())
	}
}

func (w *waiter) setDeadline(t time.Time) {
	w.deadline = never
	if !t.IsZero() {
		w.deadline = now() + min(max(time.Until(t), 0), never)
	}
	w.wakeBy(w.deadline)
}

func (m *memory) newConn(owner *kernel.Process, in direction, port string) *memoryConn {
	c := &memoryConn{memory: m, in: in, port: port, tap: m.links.watcher(in)}
	failed := make(chan struct{})
	c.reader = waiter{deadline: never, failed: failed, timer: time.NewTimer(never)}
	c.writer = waiter{deadline: never, failed: failed, timer: time.NewTimer(never)}
	m.conns = append(m.conns, c)
	owner.OnExit(func() { c.fail(net.ErrClosed) })
	return c
}

// isCut reports whether no packet gets an answer.
func (c *memoryConn) isCut() bool { return c.hung || c.memory.hasEitherWay(c.in, drops) }

func (c *memoryConn) Read(b []byte) (int, error) {
	for {
		t := now()
		switch {
		case c.err != nil:
			return 0, socketError("read", c.err)
		case t >= c.reader.deadline:
			return 0, socketError("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		case len(c.segments) == 0 || c.hung:
			c.reader.wait(never)
		case c.segments[0].due > t:
			c.reader.wait(c.segments[0].due)
		case c.memory.has(c.in, drops):
			c.retransmission = min(max(2*c.retransmission, retransmissionTimeout), maxRetransmission)
			c.segments[0].due = t + c.retransmission
		case c.memory.has(c.in, resets):
			c.fail(syscall.ECONNRESET)
			c.peer.fail(syscall.ECONNRESET)
		case c.segments[0].data == nil:
			return 0, io.EOF
		default:
			return c.deliver(b, t), nil
		}
	}
}

func (c *memoryConn) deliver(b []byte, t instant) int {
	first := &c.segments[0]
	n := copy(b, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		first.data = nil
		c.segments = c.segments[1:]
	}
	c.queued -= n
	c.retransmission, c.unansweredProbes = 0, 0
	c.peer.writer.wakeBy(t)
	return n
}

func (c *memoryConn) Write(b []byte) (int, error) {
	for {
		t := now()
		switch {
		case c.err != nil:
			return 0, socketError("write", c.err)
		case t >= c.writer.deadline:
			return 0, socketError("write", os.ErrDeadlineExceeded)
		case c.peer.err != nil && c.peer.queued > 0 && !c.isCut(): // the other end has answered with a reset
			c.fail(syscall.ECONNRESET)
		case c.peer.queued > socketBuffer:
			c.writer.wait(t + time.Second)
		case len(b) == 0:
			return 0, nil
		default:
			c.peer.receive(bytes.Clone(b))
			return len(b), nil
		}
	}
}

func (c *memoryConn) receive(data []byte) {
	c.queued += len(data)
	if c.tap != nil && data != nil {
		c.tap(data)
	}
	if c.err != nil {
		return
	}
	c.segments = append(c.segments, memorySegment{now() + c.memory.travel(c.in, len(data)), data})
	if !c.hung {
		c.reader.wakeBy(c.segments[0].due)
	}
}

func (c *memoryConn) fail(err error) {
	if c.err == nil {
		c.err, c.segments = err, nil
		close(c.reader.failed)
		c.peer.receive(nil)
	}
}

func (c *memoryConn) Close() error {
	c.fail(net.ErrClosed)
	return nil
}

func (c *memoryConn) LocalAddr() net.Addr { return addressOf(c.port) }

func (c *memoryConn) RemoteAddr() net.Addr { return addressOf(c.peer.port) }

func (c *memoryConn) SetDeadline(t time.Time) error {
	c.reader.setDeadline(t)
	c.writer.setDeadline(t)
	return nil
}

func (c *memoryConn) SetReadDeadline(t time.Time) error {
	c.reader.setDeadline(t)
	return nil
}

func (c *memoryConn) SetWriteDeadline(t time.Time) error {
	c.writer.setDeadline(t)
	return nil
}
