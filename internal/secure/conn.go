package secure

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
)

// handshakeWithin bounds a handshake.
const handshakeWithin = 5 * time.Second

// admission is the protocol (ALPN) of connections that an Identity dials. After the handshake each end sends its answer to
// the other's certificate: a two-byte big-endian length, and a string that is empty for yes. Then the port's own protocol
// begins. TLS itself would say only "bad certificate", and the operator would not know why.
const admission = "watershed/1"

// maxAnswer bounds the text of an answer.
const maxAnswer = 1024

// baseConfig returns what all TLS connections have in common. No session is resumed, so each handshake shows a certificate again.
func baseConfig(protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true, NextProtos: protocols}
}

// conn is a connection whose other end is known.
type conn struct {
	net.Conn          // TLS, or plain text
	raw      net.Conn // what lies beneath
	id       *Identity
	peer     Peer

	mu      sync.Mutex
	release func() // of a bound; may be nil

	// Set if the other end presented a certificate.
	chain        []*x509.Certificate
	use          x509.ExtKeyUsage
	began, valid time.Time
	keys         *keys // by which it was judged last
	looked       atomic.Bool
}

func (c *conn) Peer() Peer { return c.peer }

// Close closes the socket without TLS's close notification, which may wait for seconds. All protocols above know where
// their messages end.
func (c *conn) Close() error {
	c.id.forget(c)
	c.releaseWith(nil)
	return c.raw.Close()
}

// releaseWith releases the connection's place under a connection limit, if it holds one, and records how to release the
// next.
func (c *conn) releaseWith(release func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.release != nil {
		c.release()
	}
	c.release = release
}

// Refusal says that the other end is reachable, and that one end does not accept the other.
type Refusal struct{ error }

// Unwrap returns the reason.
func (r Refusal) Unwrap() error { return r.error }

// exchange sends this end's answer and reads the other's. It returns a Refusal unless both are yes.
func (c *conn) exchange(own error) error {
	var text string
	if own != nil {
		text = own.Error()
		text = text[:min(len(text), maxAnswer)]
	}
	_, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...))
	var other string
	if err == nil { // even after a refusal: closing with unread bytes resets the connection, and the answer may get lost
		other, err = readAnswer(c)
	}
	switch {
	case own != nil:
		return Refusal{own}
	case err != nil:
		return fmt.Errorf("confirm the TLS connection with the peer after the handshake: %w", err)
	case other != "":
		return Refusal{errors.New("the peer rejected this connection: " + other)}
	}
	return nil
}

// readAnswer reads an answer, and sanitises its text for logging.
func readAnswer(r io.Reader) (string, error) {
	var size [2]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return "", err
	}
	n := binary.BigEndian.Uint16(size[:])
	if n > maxAnswer {
		return "", fmt.Errorf("the peer's reply after the TLS handshake has %d bytes, and the limit is %d; check that the address is that of a Watershed node", n, maxAnswer)
	}
	text := make([]byte, n)
	if _, err := io.ReadFull(r, text); err != nil {
		return "", err
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, string(text)), nil
}

// peeked is a connection whose first byte was read already.
type peeked struct {
	net.Conn
	first []byte
}

func (p *peeked) Read(b []byte) (int, error) {
	if len(p.first) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.first)
	p.first = p.first[n:]
	return n, nil
}
