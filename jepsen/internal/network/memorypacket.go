package network

import (
	"bytes"
	"net"
	"strconv"

	"github.com/watershed-db/watershed/jepsen/internal/kernel"
)

// queuedDatagrams is the size of a socket's receive buffer.
const queuedDatagrams = 256

// memoryPacketConn is a simulated UDP socket, as far as the nodes' probes use one.
type memoryPacketConn struct {
	net.PacketConn // nil: it has no deadlines
	memory         *memory
	host, port     string
	queue          chan []byte
}

// ListenPacket is net.ListenPacket.
func (m *memory) ListenPacket(address string) (net.PacketConn, error) {
	self := kernel.Self()
	c := &memoryPacketConn{memory: m, host: self.Host, port: portOf(address), queue: make(chan []byte, queuedDatagrams)}
	m.datagrams[c.port] = c
	self.OnExit(func() { _ = c.Close() }) // it never fails
	return c, nil
}

func (c *memoryPacketConn) isOpen() bool { return c.memory.datagrams[c.port] == c }

func (c *memoryPacketConn) LocalAddr() net.Addr { return (*net.UDPAddr)(addressOf(c.port)) }

func (c *memoryPacketConn) ReadFrom(b []byte) (int, net.Addr, error) {
	if packet, ok := <-c.queue; ok {
		return copy(b, packet), nil, nil
	}
	return 0, nil, net.ErrClosed
}

func (c *memoryPacketConn) WriteTo(b []byte, to net.Addr) (int, error) {
	_, port := c.memory.route(c.host, strconv.Itoa(to.(*net.UDPAddr).Port))
	if far := c.memory.datagrams[port]; far != nil {
		c.memory.links.send(direction{c.host, far.host}, b, far)
	}
	return len(b), nil
}

// Write takes a datagram that has arrived.
func (c *memoryPacketConn) Write(b []byte) (int, error) {
	if c.isOpen() && len(c.queue) < queuedDatagrams {
		c.queue <- bytes.Clone(b)
	}
	return len(b), nil
}

func (c *memoryPacketConn) Close() error {
	if c.isOpen() {
		delete(c.memory.datagrams, c.port)
		close(c.queue)
	}
	return nil
}
