package secure

import (
	"cmp"
	"container/list"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// maxHandshakes bounds the connections of a port whose other end is not known yet. One more closes the oldest, so silent
	// connections keep nobody out.
	maxHandshakes = 1024
	// acceptPause is the pause after Accept has failed, for example for lack of file descriptors.
	acceptPause = 50 * time.Millisecond
	// tlsHandshake is the first byte of TLS. Neither HTTP nor Raft's first frame begins with it.
	tlsHandshake = 0x16
)

// Port says what a Listener does with connections.
type Port struct {
	Name     string // for logs and metrics
	Protocol string // what clients ask for (ALPN): h2, http/1.1 or postgresql; "" for a port of nodes
	// Within bounds a handshake; 0 means 5 s.
	Within time.Duration
	// Admit, if set, returns why a connection is closed. Without it every connection reaches the server, which must check
	// the Peer, since it may be Plain or Refused.
	Admit func(Peer) error
	// Bound, if set, reserves a place for a connection, or reports that there is none. release may be nil.
	Bound func(Peer) (release func(), ok bool)
	// Apart, if set, chooses the connections that go to Listener.Apart.
	Apart func(Peer) bool
}

// Listener accepts TLS and plain text on one port. It performs the handshakes, and every connection that it returns is a
// Conn.
type Listener struct {
	queue
	apart   queue
	raw     net.Listener
	id      *Identity
	port    Port
	closed  chan struct{}
	close   func() error
	running sync.WaitGroup

	mu      sync.Mutex
	pending list.List // of net.Conn, the oldest first
}

// queue hands connections to one server.
type queue struct {
	of    *Listener
	conns chan net.Conn
}

// Accept returns the next connection.
func (q queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.of.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the address of the port.
func (q queue) Addr() net.Addr { return q.of.raw.Addr() }

// Close closes the port and waits for its handshakes. It may be called twice.
func (q queue) Close() error { return q.of.close() }

// Listen starts accepting connections from raw, and takes ownership of it.
func (id *Identity) Listen(raw net.Listener, port Port) *Listener {
	l := &Listener{raw: raw, id: id, port: port, closed: make(chan struct{})}
	l.queue, l.apart = queue{l, make(chan net.Conn)}, queue{l, make(chan net.Conn)}
	l.close = sync.OnceValue(func() error {
		close(l.closed)
		err := raw.Close()
		l.running.Wait()
		return err
	})
	l.running.Go(l.run)
	return l
}

// Apart returns the listener of the connections that Port.Apart chooses. Closing it closes the whole port.
func (l *Listener) Apart() net.Listener { return l.apart }

func (l *Listener) run() {
	defer l.evict(0)
	for {
		raw, err := l.raw.Accept()
		if err != nil {
			if !clock.SleepUnless(l.closed, acceptPause) {
				return
			}
			if l.id.refusals.Due("accept") {
				l.id.o.Logger.Warn("accepting a connection failed", "port", l.port.Name, "error", err)
			}
			continue
		}
		l.evict(maxHandshakes - 1)
		l.mu.Lock()
		place := l.pending.PushBack(raw)
		l.mu.Unlock()
		l.running.Go(func() { l.greet(raw, place) })
	}
}

// evict closes the oldest connections that are in their handshakes, until keep are left.
func (l *Listener) evict(keep int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.pending.Len() > keep {
		l.pending.Remove(l.pending.Front()).(net.Conn).Close()
	}
}

// greet finds out who has dialled, and hands the connection to its server.
func (l *Listener) greet(raw net.Conn, place *list.Element) {
	c := &conn{raw: raw, id: l.id, peer: Peer{Remote: raw.RemoteAddr().String()}}
	raw.SetDeadline(time.Now().Add(cmp.Or(l.port.Within, handshakeWithin)))
	err := l.handshake(c)
	raw.SetDeadline(time.Time{})
	l.mu.Lock()
	l.pending.Remove(place)
	l.mu.Unlock()
	if err != nil || c.peer.Refused != nil {
		l.refuse(c, err)
	}
	if err != nil || !l.hand(c) {
		c.Close()
	}
}

func (l *Listener) hand(c *conn) bool {
	if l.port.Bound != nil {
		release, ok := l.port.Bound(c.peer)
		if !ok {
			return false
		}
		c.releaseWith(release)
	}
	to := l.conns
	if l.port.Apart != nil && l.port.Apart(c.peer) {
		to = l.apart.conns
	}
	late := time.NewTimer(handshakeWithin) // the server may not have begun yet
	defer late.Stop()
	select {
	case to <- c:
		return true
	case <-late.C:
	case <-l.closed:
	}
	return false
}

// errSilent is the error of a connection that sent nothing, like those of load balancers and port scanners.
var errSilent = errors.New("the client connected but sent no data, as load balancer health checks and port scanners do; no action is needed")

func (l *Listener) handshake(c *conn) error {
	first := make([]byte, 1)
	if _, err := io.ReadFull(c.raw, first); err != nil {
		return errSilent
	}
	c.Conn = &peeked{c.raw, first}
	if first[0] != tlsHandshake {
		c.peer.Plain, c.peer.used = true, new(atomic.Bool)
		return l.admit(c.peer)
	}
	k := l.id.keys.Get()
	config := baseConfig(admission)
	if l.port.Protocol != "" {
		config.NextProtos = append(config.NextProtos, l.port.Protocol)
	}
	// TLS proves that the other end has the key of the certificate that it presents. know checks the certificate.
	config.Certificates, config.ClientAuth = []tls.Certificate{*k.own}, tls.RequestClientCert
	secured := tls.Server(c.Conn, config)
	if err := secured.Handshake(); err != nil {
		return err
	}
	c.Conn = secured
	state := secured.ConnectionState()
	l.id.know(c, k, state.PeerCertificates, x509.ExtKeyUsageClientAuth)
	if state.NegotiatedProtocol != admission {
		return l.admit(c.peer)
	}
	if c.peer.Refused != nil {
		return c.exchange(c.peer.Refused)
	}
	return c.exchange(l.admit(c.peer))
}

func (l *Listener) admit(p Peer) error {
	if l.port.Admit == nil {
		return nil
	}
	return l.port.Admit(p)
}

// refuse counts and logs a connection that is refused or has failed.
func (l *Listener) refuse(c *conn, err error) {
	err = cmp.Or(err, c.peer.Refused)
	var failed *net.OpError
	if errors.As(err, &failed) && failed.Op == "remote error" {
		err = errors.New("the peer rejected this server's certificate or TLS settings: " + failed.Err.Error())
	} else if failed != nil || errors.Is(err, errSilent) || errors.Is(err, io.EOF) { // it went away, which is not a refusal
		return
	}
	if l.id.o.Refused != nil {
		l.id.o.Refused(l.port.Name)
	}
	if l.id.refusals.Due(l.port.Name + err.Error()) {
		l.id.o.Logger.Warn("a connection was refused", "port", l.port.Name, "from", c.peer.Remote, "reason", err)
	}
}
