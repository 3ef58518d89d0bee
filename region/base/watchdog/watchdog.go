// Package watchdog detects a connection that hangs while the node at its other end is alive, as when a firewall has lost its state.
// Liveness probes don't notice that, and keepalives take many seconds.
//
// A missing response alone proves nothing: the request may be slow, the node busy, or the network congested. So the watchdog sends a
// ping, which the node answers at once, and then opens a second connection for comparison. The first one hangs if the second gets a
// response and the first still gets nothing. The watchdog does nothing while a connection is idle, or while responses are prompt.
package watchdog

import (
	"context"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/overload"
)

// The three waits add up to about the time after which a node without liveness probes counts as dead.
const (
	// pingAfter is how long a request goes without any response before the ping.
	pingAfter = 150 * time.Millisecond
	// dialAfter is the time from the ping to the second connection.
	dialAfter = 100 * time.Millisecond
	// grace is the least time from the second connection's response to the verdict. The ping survives one TCP retransmission.
	grace = 150 * time.Millisecond
)

const (
	// perByte is the additional time for each byte that may be queued ahead of the ping: 1 MB/s.
	perByte = time.Microsecond
	// maxBuffered is how many of the bytes that were written before a response count as still queued.
	maxBuffered = 1 << 20
)

// Options says how a Watchdog acts on its connection.
type Options struct {
	// Ping sends a request that the node answers at once. It returns when that is on its way, and must not wait for the response.
	Ping func(context.Context)
	// Dial opens another connection to the node, waits for its handshake, and closes it.
	Dial func(context.Context) error
	// Hung is called once, if the connection hangs.
	Hung func()
	// Slack, if set, delays the verdict.
	Slack *overload.Slack
}

// Watchdog watches one connection. It is safe for concurrent use.
type Watchdog struct {
	o Options

	mu struct {
		sync.Mutex
		timer    *time.Timer        // starts check
		awaiting bool               // nothing was received since a request
		cancel   context.CancelFunc // ends the running check; nil without one
		queued   int                // bytes that may not have arrived yet
		written  time.Time          // when queued was computed
		stopped  bool
	}
}

// New returns a Watchdog. The caller must stop it.
func New(o Options) *Watchdog { return &Watchdog{o: o} }

// Expect notes that a request is being sent.
func (w *Watchdog) Expect() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.awaiting || w.mu.stopped {
		return
	}
	w.mu.awaiting = true
	if w.mu.timer == nil {
		w.mu.timer = time.AfterFunc(pingAfter, w.check)
	} else {
		w.mu.timer.Reset(pingAfter)
	}
}

// Writing notes that n bytes are about to be written.
func (w *Watchdog) Writing(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.mu.queued, w.mu.written = w.queuedLocked(now)+n, now
}

// queuedLocked returns how many bytes a slow network may still have to deliver.
func (w *Watchdog) queuedLocked(now time.Time) int {
	return int(max(0, int64(w.mu.queued)-int64(now.Sub(w.mu.written)/perByte)))
}

// Received notes that something has arrived, in response to any request.
func (w *Watchdog) Received() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.queued = min(w.mu.queued, maxBuffered)
	w.disarmLocked()
}

// Stop ends the watch. It may be called twice.
func (w *Watchdog) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.stopped = true
	w.disarmLocked()
}

func (w *Watchdog) disarmLocked() {
	if w.mu.awaiting {
		w.mu.awaiting = false
		w.mu.timer.Stop()
	}
	if w.mu.cancel != nil {
		w.mu.cancel()
		w.mu.cancel = nil
	}
}

// check finds out whether the connection hangs. It ends as soon as something is received.
func (w *Watchdog) check() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	w.mu.Lock()
	if !w.mu.awaiting || w.mu.cancel != nil {
		w.mu.Unlock()
		return
	}
	w.mu.cancel = cancel
	now := time.Now()
	delivered := now.Add(time.Duration(w.queuedLocked(now)) * perByte)
	w.mu.Unlock()

	w.o.Ping(ctx)
	for pause := (clock.Backoff{First: dialAfter, Last: time.Second}); pause.Sleep(ctx); {
		began := time.Now()
		if w.o.Dial(ctx) != nil {
			continue // the node is down or unreachable, which says nothing about this connection
		}
		// A slow handshake shows that the network or the node is slow.
		if clock.Sleep(ctx, max(grace, 2*time.Since(began))+max(0, time.Until(delivered))+w.o.Slack.Get()) {
			w.Stop()
			w.o.Hung()
		}
		return
	}
}
