package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// maxDial bounds how long it may take to connect. A peer is in the same region.
const maxDial = time.Second

// maxInbound bounds the connections of one group that others have dialled: a member has one or two, and those of a process
// that ended may not have been found dead yet.
const maxInbound = 64

var errTooManyInbound = errors.New("too many inbound connections to one Raft group: this one is refused, and the other node retries")

// dialError says that a peer could not be reached, or would not take the connection.
type dialError struct {
	address string
	err     error
}

func (e *dialError) Error() string { return fmt.Sprintf("dial %s: %v", e.address, e.err) }
func (e *dialError) Unwrap() error { return e.err }

// refusal is a listener's answer other than accepted.
type refusal prefaceReply

func (r refusal) Error() string { return "refused: " + prefaceReply(r).String() }

// ErrNotServed says that the shard does not run on the other node, or not yet. Of a node-wide stream it says that the node starts or stops.
var ErrNotServed error = refusal(refusedShard)

// RefusedForGood reports whether another node has refused a connection, and will again.
func RefusedForGood(err error) bool {
	return errors.As(err, new(refusal)) && !errors.Is(err, ErrNotServed) && !misdirected(err)
}

var errAnotherNode error = refusal(refusedAnotherNode)

// misdirected reports whether a connection has reached another node than the wanted one. The next one may not.
func misdirected(err error) bool {
	return errors.Is(err, errAnotherNode) || errors.Is(err, refusal(refusedRegion)) || errors.Is(err, refusal(refusedDeployment))
}

// advertised is an address as the members know it.
type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// stream is one group's share of the listener, and its way to the peers. It is a raft.StreamLayer that knows its
// connections, so that closing it ends them all.
type stream struct {
	listener    *Listener
	shard       uint32
	incoming    chan net.Conn
	snapshots   func(conn net.Conn) // takes connections with files of snapshots; it must not wait
	lost        chan string         // nodes whose connections to here have ended; some may be left out while it is full
	closed      chan struct{}
	ended       atomic.Uint64   // connections that were closed
	incarnation uint64          // differs from that of the group's earlier streams
	trunked     chan raft.RPC   // calls that trunks have brought, and those of this node itself
	log         *store.ShardLog // of its group; nil for the streams of the whole node

	mu struct {
		sync.Mutex
		closed  bool
		conns   map[*streamConn]struct{}
		inbound int // of conns, those that others have dialled
	}
}

var _ raft.StreamLayer = (*stream)(nil)

// newStream returns a stream that is open.
func newStream(l *Listener, shard uint32, snapshots func(conn net.Conn)) (*stream, error) {
	s := newUnopenedStream(l, shard, snapshots)
	return s, s.open()
}

// newUnopenedStream returns a stream that no other node reaches before it is open.
func newUnopenedStream(l *Listener, shard uint32, snapshots func(conn net.Conn)) *stream {
	s := &stream{
		listener: l, shard: shard, snapshots: snapshots,
		incoming: make(chan net.Conn, acceptBacklog), lost: make(chan string, acceptBacklog), closed: make(chan struct{}),
		incarnation: l.incarnations.Add(1), trunked: make(chan raft.RPC, trunkBacklog),
	}
	s.mu.conns = make(map[*streamConn]struct{})
	return s
}

// open lets other nodes reach the group here.
func (s *stream) open() error {
	if err := s.listener.register(s); err != nil {
		return err
	}
	if clock.Closed(s.closed) {
		s.listener.unregister(s)
		return net.ErrClosed
	}
	return nil
}

// streamConn tells its stream when it is closed.
type streamConn struct {
	net.Conn
	stream *stream
	from   string   // the node that dialled, empty for this one
	to     endpoint // whom this node dialled for Raft's messages, else zero
	opened time.Time
}

func (c *streamConn) Close() error {
	c.stream.mu.Lock()
	if _, ok := c.stream.mu.conns[c]; ok && c.from != "" {
		c.stream.mu.inbound--
	}
	delete(c.stream.mu.conns, c)
	c.stream.mu.Unlock()
	c.stream.ended.Add(1)
	if c.from != "" {
		select {
		case c.stream.lost <- c.from:
		default:
		}
	}
	return c.Conn.Close()
}

// track registers conn to be closed with the stream, or closes it if the stream is already closed.
func (s *stream) track(conn net.Conn, from string, to endpoint) (*streamConn, error) {
	c := &streamConn{Conn: conn, stream: s, from: from, to: to, opened: time.Now()}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		conn.Close()
		return nil, net.ErrClosed
	}
	if from != "" && s.mu.inbound >= maxInbound {
		conn.Close()
		return nil, errTooManyInbound
	}
	if from != "" {
		s.mu.inbound++
	}
	s.mu.conns[c] = struct{}{}
	return c, nil
}

// disconnect closes the connections that were dialled to a node before a time. Their users get an error, and dial again.
func (s *stream) disconnect(to endpoint, before time.Time) {
	var old []net.Conn
	s.mu.Lock()
	for c := range s.mu.conns {
		if c.to == to && c.opened.Before(before) {
			old = append(old, c.Conn)
		}
	}
	s.mu.Unlock()
	for _, conn := range old {
		conn.Close()
	}
}

// deliver hands over a connection that a node has dialled: to Accept where it is Raft's. It doesn't wait: a group with a full
// backlog loses it.
func (s *stream) deliver(conn net.Conn, p preface) {
	tracked, err := s.track(conn, p.Node, endpoint{})
	if err != nil {
		return
	}
	if p.Kind == prefaceSnapshot {
		s.snapshots(tracked)
		return
	}
	select {
	case s.incoming <- tracked:
	default:
		tracked.Close()
	}
}

// Accept returns the next connection that named this shard.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.incoming:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns this node's address as its peers dial it.
func (s *stream) Addr() net.Addr { return s.listener.address }

// Close ends the stream and every connection of the group.
func (s *stream) Close() error {
	defer s.listener.unregister(s) // after it counts as closed: it may just be opening
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return nil
	}
	s.mu.closed = true
	close(s.closed)
	for c := range s.mu.conns {
		c.Conn.Close()
	}
	clear(s.mu.conns)
	s.mu.inbound = 0
	return nil
}

// Dial is connect for Raft's library, which passes on what endpoint.key has returned.
func (s *stream) Dial(key raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := s.connect(parseEndpoint(key), timeout)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// connect opens a connection for Raft's messages. Its errors are *dialError.
func (s *stream) connect(to endpoint, timeout time.Duration) (*streamConn, error) {
	conn, err := s.dial(to, min(timeout, maxDial)+s.listener.slack.Get(), prefaceRaft)
	if err != nil {
		return nil, &dialError{address: to.address, err: err}
	}
	return conn, nil
}

// dial connects to the same shard of another node. Each call resolves the address anew.
func (s *stream) dial(to endpoint, timeout time.Duration, kind prefaceKind) (*streamConn, error) {
	p := s.listener.self
	p.Shard, p.Kind, p.Wanted = s.shard, kind, string(to.node)
	conn, err := s.dialWith(p, to, timeout)
	if misdirected(err) {
		s.listener.noteStale(to, err)
	}
	return conn, err
}

func (s *stream) dialWith(p preface, to endpoint, timeout time.Duration) (*streamConn, error) {
	raw, err := net.DialTimeout("tcp", to.address, timeout)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if raw, err = s.listener.identity.Dial(ctx, raw, p.Region); err != nil {
		return nil, err
	}
	if p.Kind == prefaceSnapshot {
		to = endpoint{} // a long copy is left to its own timeouts
	}
	conn, err := s.track(s.listener.framed(raw), "", to)
	if err != nil {
		return nil, err
	}
	if err := s.sendPreface(raw, p, timeout); err != nil { // before the first frame
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (s *stream) sendPreface(conn net.Conn, p preface, timeout time.Duration) error {
	conn.SetDeadline(time.Now().Add(timeout))
	if _, err := conn.Write(p.appendTo(nil)); err != nil {
		return fmt.Errorf("send the Raft connection's handshake: %w", err)
	}
	var answer [1]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return fmt.Errorf("wait for the response to the Raft connection's handshake: %w", err)
	}
	switch v := prefaceReply(answer[0]); v {
	case accepted:
	case refusedVersion:
		if _, err := io.ReadFull(conn, answer[:]); err != nil {
			return refusal(v)
		}
		return fmt.Errorf("%w. The nodes can't connect until you upgrade the one with the lower version: the other node uses Raft transport version %d, and this node uses version %d", refusal(v), answer[0], prefaceVersion)
	case refusedNode:
		s.listener.expelled()
		return refusal(v)
	default:
		return refusal(v)
	}
	conn.SetDeadline(time.Time{})
	return nil
}
