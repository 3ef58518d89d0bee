// Package hang finds a request that makes no progress, so that the write is retried on a new connection.
//
// A connection can die without a word, as when a firewall forgets it. A slow request is just as silent. A Watch closes the connection, after
// asking the server over another one whether it is still working. DialTCP goes by TCP's acknowledgements instead. A Pace is for libraries
// that hide their connections or requests.
package hang

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	// after is how long a request may be silent. The server is asked askAhead before that, and has askWithin to answer.
	after, askAhead, askWithin = 3 * time.Second, 500 * time.Millisecond, 2 * time.Second
	// If a retry hangs too, that time doubles, up to mostPatience and for patientFor. So a write that only seems to hang gets through.
	mostPatience, patientFor = 24 * time.Second, time.Minute
	// chunk is how many bytes of a request count as progress when they have left.
	chunk = 32 << 10
)

// ErrHangs is the error of a request that hangs.
var ErrHangs = errors.New("the connection has stopped responding, so the write is retried on a new one")

// Watch watches the connections to one server. It is safe for concurrent use.
type Watch struct {
	// Busy, if set, reports whether the server is working on a session's request. One call runs at a time.
	Busy func(ctx context.Context, session string) bool
	// Hung, if set, is called before a connection is closed. Idle ones may have died with it.
	Hung func(session string)
	// AlwaysReads says that the client reads even when it expects nothing.
	AlwaysReads bool

	asking sync.Mutex

	mu       sync.Mutex
	patience time.Duration
	hungAt   time.Time
}

// limit returns how long a request that began to be silent at a time may stay so.
func (w *Watch) limit(since time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if since.Sub(w.hungAt) > patientFor {
		return after
	}
	return w.patience
}

func (w *Watch) noteHang(since time.Time) {
	limit := w.limit(since)
	w.mu.Lock()
	defer w.mu.Unlock()
	if since.After(w.hungAt) && since.Sub(w.hungAt) <= patientFor {
		limit = min(2*limit, mostPatience)
	}
	w.patience, w.hungAt = limit, time.Now()
}

// isBusy takes the server for busy while it is being asked about another session.
func (w *Watch) isBusy(session string) (busy, asked bool) {
	if w.Busy == nil {
		return false, true
	}
	if !w.asking.TryLock() {
		return true, false
	}
	defer w.asking.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	return w.Busy(ctx, session), true
}

// Conn is a connection that is watched from its Start on.
type Conn struct {
	net.Conn
	watch *Watch

	mu      sync.Mutex
	timer   *time.Timer // nil before Start
	session string
	since   time.Time // of the silence; zero while nothing is awaited
	idle    bool      // the server was not busy during it
	hung    bool
}

// Wrap returns a connection that is not watched yet, since a login may take long.
func (w *Watch) Wrap(c net.Conn) *Conn { return &Conn{Conn: c, watch: w} }

// Start begins to watch. session is what Busy and Hung get.
func (c *Conn) Start(session string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session, c.since = session, time.Time{}
	c.timer = time.AfterFunc(after, c.check)
}

// await notes that a response is due. With progress, the silence begins anew.
func (c *Conn) await(progress bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer != nil && (progress || c.since.IsZero()) {
		c.restart()
	}
}

func (c *Conn) restart() {
	c.since, c.idle = time.Now(), false
	c.timer.Reset(c.watch.limit(c.since) - askAhead)
}

// check runs shortly before a silence is too long, and again at its end.
func (c *Conn) check() {
	c.mu.Lock()
	since, idle := c.since, c.idle
	early := time.Until(since.Add(c.watch.limit(since) - askAhead)) // as when a new request has overtaken the timer
	if early > 0 {
		c.timer.Reset(early)
	}
	due := !since.IsZero() && early <= 0
	c.hung = c.hung || (due && idle)
	c.mu.Unlock()
	if !due {
		return
	}
	if idle {
		c.watch.noteHang(since)
		if c.watch.Hung != nil {
			c.watch.Hung(c.session)
		}
		_ = c.Conn.Close() // its user gets ErrHangs
		return
	}
	busy, asked := c.watch.isBusy(c.session)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.since.Equal(since):
	case !asked:
		c.timer.Reset(askAhead / 5)
	case busy:
		c.restart()
	default: // the response may be on its way
		c.idle = true
		c.timer.Reset(askAhead)
	}
}

// ended notes that a call has returned, and explains its error.
func (c *Conn) ended(answered bool, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if answered || err != nil {
		c.since = time.Time{}
	}
	if err != nil && c.hung {
		return ErrHangs
	}
	return err
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	if !c.watch.AlwaysReads {
		c.await(false)
	}
	n, err := c.Conn.Read(b)
	return n, c.ended(true, err)
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		c.await(n > 0)
		var sent int
		sent, err = c.Conn.Write(b[n:min(n+chunk, len(b))])
		n += sent
	}
	return n, c.ended(false, err)
}

// Close implements net.Conn.
func (c *Conn) Close() error { return c.ended(true, c.Conn.Close()) }

// SyscallConn implements syscall.Conn, by which a client finds that the server has closed an idle connection.
func (c *Conn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok {
		return socket.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}
