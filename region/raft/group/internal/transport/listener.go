package transport

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/overload"
)

const (
	// prefaceTimeout is how long a new connection has for its first frame, and a dialled one for the answer.
	prefaceTimeout = 5 * time.Second
	// maxPrefaces is how many new connections may be without their first frame at a time; more wait to be accepted.
	maxPrefaces = 128
	// acceptBacklog is how many connections a group may leave unaccepted; more are closed.
	acceptBacklog = 16
)

// Listener is the one listener of a node. Connections name their shard in the first frame and are handed to its stream.
type Listener struct {
	net          net.Listener
	address      advertised
	self         preface          // what this node says of itself; its shard is not used
	identity     *secure.Identity // for dialling; nil for plain text
	slack        *overload.Slack
	logger       hclog.Logger
	addresses    *AddressBook
	refused      [lastReply + 1]atomic.Uint64
	damaged      atomic.Uint64 // frames that arrived with wrong checksums
	incarnations atomic.Uint64 // streams that were made
	slots        chan struct{} // bounds the connections without a first frame
	repeats      clock.LogLimiter
	expelled     func() // called when another node says that this one was removed
	closed       chan struct{}
	done         sync.WaitGroup

	mu struct {
		sync.Mutex
		streams map[uint32]*stream
		pending map[net.Conn]struct{} // without a first frame
		closed  bool
	}
}

// ListenerConfig says who a node is, to the nodes that dial it and to those that it dials.
type ListenerConfig struct {
	Deployment, Region, Node string           // at most MaxName bytes each
	Address                  string           // as other nodes dial this one
	Addresses                *AddressBook     // where the others are, and which ones to refuse
	Identity                 *secure.Identity // for dialling; nil for plain text
	Expelled                 func()           // if set, called once when another node says that this one was removed
	Slack                    *overload.Slack  // if set, lengthens the waits for a handshake and for a trunk that seems to hang
	Logger                   hclog.Logger
}

// NewListener begins to accept connections from l, which it owns from now on.
func NewListener(l net.Listener, cfg ListenerConfig) *Listener {
	m := &Listener{
		net: l, address: advertised(cfg.Address), self: preface{Deployment: cfg.Deployment, Region: cfg.Region, Node: cfg.Node},
		identity: cfg.Identity, addresses: cfg.Addresses, expelled: func() {}, logger: cfg.Logger, slack: cfg.Slack,
		slots: make(chan struct{}, maxPrefaces), closed: make(chan struct{}),
	}
	if cfg.Expelled != nil {
		m.expelled = sync.OnceFunc(cfg.Expelled)
	}
	m.mu.streams = make(map[uint32]*stream)
	m.mu.pending = make(map[net.Conn]struct{})
	m.done.Go(m.run)
	return m
}

// Addr returns the address that it listens on.
func (m *Listener) Addr() net.Addr { return m.net.Addr() }

// Refusals returns how many connections were refused so far, by reason.
func (m *Listener) Refusals() map[string]uint64 {
	counts := make(map[string]uint64)
	for v := refusedVersion; v <= lastReply; v++ {
		counts[v.String()] = m.refused[v].Load()
	}
	return counts
}

// DamagedFrames returns how many frames came in with wrong checksums.
func (m *Listener) DamagedFrames() uint64 { return m.damaged.Load() }

// Close stops the listener and waits for its goroutines. Streams are closed by their owners.
func (m *Listener) Close() error {
	m.mu.Lock()
	if m.mu.closed {
		m.mu.Unlock()
		return nil
	}
	m.mu.closed = true
	close(m.closed)
	for conn := range m.mu.pending {
		conn.Close()
	}
	m.mu.Unlock()
	err := m.net.Close()
	m.done.Wait()
	return err
}

func (m *Listener) run() {
	for {
		select {
		case m.slots <- struct{}{}:
		case <-m.closed:
			return
		}
		conn, err := m.net.Accept()
		if err != nil {
			<-m.slots
			if !clock.SleepUnless(m.closed, 50*time.Millisecond) { // out of descriptors, say
				return
			}
			if m.repeats.Due("accept") {
				m.logger.Warn("accepting a connection failed", "error", err)
			}
			continue
		}
		m.done.Go(func() {
			defer func() { <-m.slots }()
			m.handshake(conn)
		})
	}
}

// handshake reads the first frame, answers it, and hands the connection to its group.
func (m *Listener) handshake(conn net.Conn) {
	if !m.setPending(conn, true) {
		conn.Close()
		return
	}
	defer m.setPending(conn, false)
	conn.SetDeadline(time.Now().Add(prefaceTimeout))
	p, err := readPreface(conn)
	v, s := m.check(conn, p, err)
	if v != accepted {
		m.refuse(conn, p, v, err)
	}
	answer := []byte{byte(v)}
	if v == refusedVersion {
		answer = append(answer, prefaceVersion)
	}
	if _, err := conn.Write(answer); err != nil || v != accepted {
		conn.Close()
		return
	}
	conn.SetDeadline(time.Time{})
	s.deliver(m.framed(conn), p)
}

// framed wraps all further traffic on a connection in frames.
func (m *Listener) framed(conn net.Conn) net.Conn {
	return newFramed(conn, &m.damaged, func() {
		if m.repeats.Due("frame") {
			m.logger.Error("a damaged frame came in: its connection is closed", "from", conn.RemoteAddr().String())
		}
	})
}

func (m *Listener) check(conn net.Conn, p preface, err error) (prefaceReply, *stream) {
	switch {
	case errors.Is(err, errPrefaceVersion):
		return refusedVersion, nil
	case err != nil:
		return refusedFrame, nil
	case p.Deployment != m.self.Deployment:
		return refusedDeployment, nil
	case p.Region != m.self.Region:
		return refusedRegion, nil
	case p.Wanted != m.self.Node:
		return refusedAnotherNode, nil
	case !certifies(conn, p.Node):
		return refusedCertificate, nil
	case m.addresses.isRemoved(p.Node):
		return refusedNode, nil
	}
	if s := m.streamOf(p.Shard); s != nil {
		return accepted, s
	}
	return refusedShard, nil
}

// streamOf returns the open stream of a shard, or nil.
func (m *Listener) streamOf(shard uint32) *stream {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.streams[shard]
}

// certifies is false if a connection has the certificate of another node.
func certifies(conn net.Conn, node string) bool {
	c, secured := conn.(secure.Conn)
	if !secured {
		return true
	}
	name := c.Peer().Name.Name
	return name == "" || name == node
}

func (m *Listener) refuse(conn net.Conn, p preface, v prefaceReply, err error) {
	m.refused[v].Add(1)
	if v == refusedShard { // normal while a node starts or stops
		return
	}
	if m.repeats.Due(v.String()) {
		reason := v.String()
		if v == refusedVersion {
			reason = err.Error()
		}
		m.logger.Warn("refused a connection", "reason", reason, "from", conn.RemoteAddr().String(),
			"deployment", p.Deployment, "region", p.Region, "node", p.Node, "wants", p.Wanted)
	}
}

// noteStale logs that a node's address has led somewhere else.
func (m *Listener) noteStale(to endpoint, reason error) {
	if m.repeats.Due("stale " + string(to.node)) {
		m.logger.Warn("a node is not at its Raft address. That is normal while DNS is stale after a restart; if it lasts, check the address",
			"node", to.node, "address", to.address, "reason", reason)
	}
}

func (m *Listener) setPending(conn net.Conn, pending bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !pending {
		delete(m.mu.pending, conn)
		return true
	}
	if m.mu.closed {
		return false
	}
	m.mu.pending[conn] = struct{}{}
	return true
}

func (m *Listener) register(s *stream) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.closed {
		return net.ErrClosed
	}
	if m.mu.streams[s.shard] != nil {
		return fmt.Errorf("internal error: shard %d is already registered with the Raft listener", s.shard)
	}
	m.mu.streams[s.shard] = s
	return nil
}

func (m *Listener) unregister(s *stream) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.streams[s.shard] == s {
		delete(m.mu.streams, s.shard)
	}
}

// HangUp ends the connections that removed nodes have dialled.
func (m *Listener) HangUp(removed []string) {
	m.mu.Lock()
	streams := slices.Collect(maps.Values(m.mu.streams))
	m.mu.Unlock()
	for _, s := range streams {
		s.mu.Lock()
		for c := range s.mu.conns {
			if slices.Contains(removed, c.from) {
				c.Conn.Close()
			}
		}
		s.mu.Unlock()
	}
}

// Connections counts those that others have dialled, and returns how many there may be.
func (m *Listener) Connections() (n, most int64) {
	m.mu.Lock()
	streams := slices.Collect(maps.Values(m.mu.streams))
	n, most = int64(len(m.mu.pending)), maxPrefaces+maxInbound*int64(len(streams))
	m.mu.Unlock()
	for _, s := range streams {
		s.mu.Lock()
		n += int64(s.mu.inbound)
		s.mu.Unlock()
	}
	return n, most
}

// disconnect closes the connections of all groups to a node; see stream.disconnect.
func (m *Listener) disconnect(to endpoint) {
	now := time.Now()
	m.mu.Lock()
	streams := slices.Collect(maps.Values(m.mu.streams))
	m.mu.Unlock()
	for _, s := range streams {
		s.disconnect(to, now)
	}
}
