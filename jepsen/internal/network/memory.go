package network

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/port"
)

// The times of Linux's TCP, and of Go's keepalives.
const (
	firstSYNRetry, lastSYNRetry = time.Second, 64 * time.Second
	keepAliveEvery              = 15 * time.Second
	keepAliveProbes             = 10
	listenBacklog               = 4096
)

// Sockets are all sockets of a simulation. The overlay sends package net here.
var Sockets = &memory{hosts: map[string]string{}, ports: ports[string]{}, listeners: map[string]*memoryListener{}, datagrams: map[string]*memoryPacketConn{}}

// memory is the carrier of simulations. All hosts share one space of ports. Like the simulated kernel, it needs no locks.
type memory struct {
	links     *links
	lastPort  int
	hosts     map[string]string // by port
	ports     ports[string]
	pinned    map[string][]string          // by host: the addresses of its next ports
	listeners map[string]*memoryListener   // by port
	datagrams map[string]*memoryPacketConn // by port
	conns     []*memoryConn
}

func useMemory(l *links) *memory {
	if Sockets.links == nil {
		go Sockets.keepAlive()
	}
	Sockets.links = l
	return Sockets
}

// keepAlive fails the connections whose other end has been silent for long.
func (m *memory) keepAlive() {
	for range time.Tick(keepAliveEvery) {
		m.conns = slices.DeleteFunc(m.conns, func(c *memoryConn) bool { return c.err != nil })
		for _, c := range m.conns {
			c.unansweredProbes++
			switch {
			case !c.isCut() && c.peer.err == nil:
				c.unansweredProbes = 0
			case c.unansweredProbes >= keepAliveProbes:
				c.fail(syscall.ETIMEDOUT)
			}
		}
	}
}

func (m *memory) has(d direction, fault func(*Link) bool) bool {
	return m.links.current.Load().hit(d, fault)
}

func (m *memory) hasEitherWay(d direction, fault func(*Link) bool) bool {
	return m.has(d, fault) || m.has(d.reverse(), fault)
}

func (m *memory) addHost(string) error { return nil }

func (m *memory) addServer(name, target string) (string, error) {
	m.hosts[portOf(target)] = name
	return target, nil
}

func (m *memory) newPort() string {
	const first, count = 33000, 32000
	for {
		m.lastPort++
		port := strconv.Itoa(first + m.lastPort%count)
		if m.hosts[port] == "" && m.listeners[port] == nil {
			return port
		}
	}
}

// Pin has the first ports of hosts get the addresses that they had with Proxies.
func (m *memory) Pin(addresses map[string][]string) error {
	m.pinned = maps.Clone(addresses)
	for _, address := range slices.Concat(slices.Collect(maps.Values(addresses))...) {
		if err := port.Claim(addressOf(portOf(address)).Port); err != nil {
			return err
		}
	}
	return nil
}

func (m *memory) port(host string) (public, listen string, err error) {
	if pinned := m.pinned[host]; len(pinned) > 0 {
		listen, m.pinned[host] = pinned[0], pinned[1:]
	} else {
		listen = "127.0.0.1:" + m.newPort()
	}
	public, err = m.addServer(host, listen)
	m.ports[host] = append(m.ports[host], portOf(public))
	return public, public, err
}

// route returns the direction and the port that a host's new connection or datagram for a port takes.
func (m *memory) route(from, port string) (direction, string) {
	meant := direction{from, cmp.Or(m.hosts[port], from)}
	d := m.links.current.Load().redirect(meant)
	return d, m.ports.counterpart(meant.to, port, d.to)
}

func (m *memory) start(host string, cmd *exec.Cmd) (*child.Process, error) {
	kernel.Place(cmd, host)
	return child.Start(cmd)
}

func (m *memory) hang(i *Impairment) {
	for _, c := range m.conns {
		if c.err == nil && i.joins(c.in) {
			c.hung, c.peer.hung = true, true
			i.hits.Add(1)
		}
	}
}

// portOf returns an address's port, or the path of a Unix socket.
func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // a path has none
	return cmp.Or(port, address)
}

func addressOf(port string) *net.TCPAddr {
	number, _ := strconv.Atoi(port) // 0 for a Unix socket
	return &net.TCPAddr{IP: net.IP{127, 0, 0, 1}, Port: number}
}

func socketError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }

// travel returns how long some bytes of a stream take.
func (m *memory) travel(d direction, size int) time.Duration {
	const least, spread = 50 * time.Microsecond, 200 * time.Microsecond
	f := m.links.current.Load().shape(d, size, true, time.Now())
	if f.lost {
		f.delay += retransmissionTimeout
	}
	return f.backlog + f.delay + least + rand.N(spread)
}

// Dial is net.Dial.
func (m *memory) Dial(ctx context.Context, address string) (net.Conn, error) {
	const handshakeBytes = 60
	self := kernel.Self()
	out, port := m.route(self.Host, portOf(address))
	for pause := firstSYNRetry; m.hasEitherWay(out, drops); pause *= 2 {
		if pause > lastSYNRetry || !clock.Sleep(ctx, pause) {
			return nil, socketError("dial", cmp.Or[error](ctx.Err(), syscall.ETIMEDOUT))
		}
	}
	if !clock.Sleep(ctx, m.travel(out, handshakeBytes)+m.travel(out.reverse(), handshakeBytes)) {
		return nil, socketError("dial", ctx.Err())
	}
	l := m.listeners[port]
	if l == nil || m.hasEitherWay(out, resets) || len(l.backlog) == listenBacklog {
		return nil, socketError("dial", os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	near, far := m.newConn(self, out.reverse(), m.newPort()), m.newConn(l.owner, out, port)
	near.peer, far.peer = far, near
	l.backlog <- far
	return near, nil
}

// Listen is net.Listen.
func (m *memory) Listen(address string) (net.Listener, error) {
	port := portOf(address)
	if port == "0" {
		port = m.newPort()
	}
	if m.listeners[port] != nil {
		return nil, socketError("listen", syscall.EADDRINUSE)
	}
	l := &memoryListener{m, kernel.Self(), port, make(chan *memoryConn, listenBacklog)}
	m.listeners[port] = l
	l.owner.OnExit(func() { _ = l.Close() }) // it may be closed by then
	return l, nil
}

type memoryListener struct {
	memory  *memory
	owner   *kernel.Process
	port    string
	backlog chan *memoryConn
}

func (l *memoryListener) Addr() net.Addr { return addressOf(l.port) }

func (l *memoryListener) Accept() (net.Conn, error) {
	if c, ok := <-l.backlog; ok {
		return c, nil
	}
	return nil, socketError("accept", net.ErrClosed)
}

func (l *memoryListener) Close() error {
	if l.memory.listeners[l.port] != l {
		return socketError("close", net.ErrClosed)
	}
	delete(l.memory.listeners, l.port)
	close(l.backlog)
	for c := range l.backlog {
		c.fail(net.ErrClosed)
	}
	return nil
}
