// Package watchdogtest has a listener whose connections can hang. It is for tests.
package watchdogtest

import (
	"net"
	"sync/atomic"
	"testing"
)

// Listener is a listener on the loopback interface.
type Listener struct {
	net.Listener
	accepted, hung atomic.Int64 // connections; the first ones hang
}

// Listen returns a Listener, which the caller closes.
func Listen(t testing.TB) *Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return &Listener{Listener: l}
}

// Hang makes the existing connections drop everything, in both directions. New ones work.
func (l *Listener) Hang() { l.hung.Store(l.accepted.Load()) }

// Accept returns the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, listener: l, number: l.accepted.Add(1)}, nil
}

type conn struct {
	net.Conn
	listener *Listener
	number   int64
}

func (c *conn) hangs() bool { return c.number <= c.listener.hung.Load() }

func (c *conn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.hangs() {
			return n, err
		}
	}
}

func (c *conn) Write(b []byte) (int, error) {
	if c.hangs() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}
