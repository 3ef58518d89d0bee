package kafka

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// silentAfter is how long a request must have been without a byte of its response, for its connection to count as silent.
const silentAfter = 2 * time.Second

// connections are all that a Client has to its brokers. It is safe for concurrent use.
//
// A firewall or a NAT that loses its state silences many connections at once. A node has over a hundred to one broker, and would wait for a
// timeout on each in turn. So when one is given up as silent, those from which nothing was heard meanwhile are closed with it.
type connections struct {
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	clock func() time.Duration // monotonic, and above 0

	mu   sync.Mutex
	open map[*watchedConn]struct{}
}

func newConnections(c Config) *connections {
	began := time.Now().Add(-1)
	all := &connections{dial: (&net.Dialer{Timeout: dialTimeout}).DialContext, open: map[*watchedConn]struct{}{},
		clock: func() time.Duration { return time.Since(began) }}
	if c.TLS != nil {
		all.dial = c.TLS.Dial
	}
	return all
}

// Dial opens a connection.
func (all *connections) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := all.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c := &watchedConn{Conn: conn, all: all, address: address}
	c.heard.Store(int64(all.clock()))
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open[c] = struct{}{}
	return c, nil
}

// remove forgets a connection, and returns the others that are probably as dead as it is.
func (all *connections) remove(c *watchedConn) (dead []*watchedConn) {
	asked := c.asked.Load()
	silent := asked > c.heard.Load() && all.clock()-time.Duration(asked) >= silentAfter
	all.mu.Lock()
	defer all.mu.Unlock()
	_, wasOpen := all.open[c]
	delete(all.open, c)
	if !wasOpen || !silent {
		return nil
	}
	for other := range all.open {
		if other.address == c.address && other.heard.Load() <= asked {
			delete(all.open, other)
			dead = append(dead, other)
		}
	}
	return dead
}

// watchedConn is a connection that knows since when it waits.
type watchedConn struct {
	net.Conn
	all     *connections
	address string
	heard   atomic.Int64 // when it was opened, or last brought a byte
	asked   atomic.Int64 // when the first request after that was sent
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.heard.Store(int64(c.all.clock()))
	}
	return n, err
}

func (c *watchedConn) Write(p []byte) (int, error) {
	if heard := c.heard.Load(); c.asked.Load() <= heard {
		c.asked.Store(max(int64(c.all.clock()), heard+1))
	}
	return c.Conn.Write(p)
}

func (c *watchedConn) Close() error {
	for _, other := range c.all.remove(c) {
		go other.Conn.Close() // TLS says goodbye first, which may block. Its user gets an error, and dials again
	}
	return c.Conn.Close()
}
