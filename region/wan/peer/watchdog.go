package peer

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
)

const (
	// busyBytes is how much a connection must bring within a stream's patience to count as busy. Heartbeats are far less.
	busyBytes = 64 << 10
	// busyBulkBytes is the same for a bulk connection, which may be throttled and carries no heartbeats.
	busyBulkBytes = 1 << 10
	// maxBusyRounds bounds how many times its patience a stream waits on a busy connection, since the bytes may all belong to others.
	maxBusyRounds = 40
	// joinPatience is how many times as long streams may be silent during a state join. Merging a large cell can hold up a loaded
	// sender for seconds, and every new try would make it merge the cell again.
	joinPatience = 10
)

// countedConn counts the bytes that arrive.
type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

func (l *link) count(conn net.Conn) net.Conn {
	if l.target.bulk {
		conn = bulkConn{conn, l}
	}
	return countedConn{conn, &l.received}
}

// isBusy reports whether so many bytes show that a message may be under way.
func (l *link) isBusy(bytes int64) bool {
	return bytes >= busyBytes || l.target.bulk && bytes >= busyBulkBytes
}

// watchdog gives up a stream that brings no message in time. It waits longer while the connection is busy: a large message, or
// one that shares a slow link with those of other shards, would otherwise be given up at every try.
type watchdog struct {
	link   *link
	giveUp func()

	mu        sync.Mutex
	patience  time.Duration
	timer     *time.Timer
	received  int64 // by the link, when the timer was set
	rounds    int   // left
	suspended bool
}

// watch starts a watchdog for a stream of the link. The caller must stop it.
func (l *link) watch(patience time.Duration, giveUp func()) *watchdog {
	w := &watchdog{link: l, patience: patience, giveUp: giveUp, received: l.received.Load(), rounds: maxBusyRounds}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(patience, w.check)
	return w
}

// reset notes that a message has come.
func (w *watchdog) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.restart(0)
}

// restart sets the timer for a stream that has been silent for some time. The caller holds mu.
func (w *watchdog) restart(silence time.Duration) {
	w.received, w.rounds, w.suspended = w.link.received.Load(), maxBusyRounds, false
	w.timer.Reset(w.patience - silence)
}

// suspend stops the timer until the next message. The caller must call resume if the stream falls silent.
func (w *watchdog) suspend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.suspended = true
	w.timer.Stop()
}

// resume undoes suspend, for a stream that has been silent for some time.
func (w *watchdog) resume(silence time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.suspended {
		w.restart(silence)
	}
}

// setTimeout sets the patience, from now on.
func (w *watchdog) setTimeout(patience time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.patience = patience
	if !w.suspended {
		w.timer.Reset(patience)
	}
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rounds = 0
	w.timer.Stop()
}

func (w *watchdog) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.link.received.Load()
	if !w.link.isBusy(now-w.received) || w.rounds == 0 {
		w.giveUp()
		return
	}
	w.received = now
	w.rounds--
	w.timer.Reset(w.patience)
}

// receiveWithin returns the next message of a stream of the link, and ends the stream if none comes in time.
func receiveWithin[M any](conn *link, stream grpc.ServerStreamingClient[M], cancel func(), within time.Duration) (*M, error) {
	defer conn.watch(within, cancel).stop()
	return stream.Recv()
}
