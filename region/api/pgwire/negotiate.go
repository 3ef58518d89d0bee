package pgwire

import (
	"bytes"
	"io"
	"net"
)

// The first eight bytes of a client that asks for TLS, and of one that asks for GSSAPI: a length and a code.
const (
	sslRequest = "\x00\x00\x00\x08\x04\xd2\x16\x2f"
	gssRequest = "\x00\x00\x00\x08\x04\xd2\x16\x30"
)

// Negotiating returns a listener whose connections answer a client's requests for encryption when they are first read. What is left
// begins with TLS or with a startup message, so TLS can be laid over it as on any other port.
func Negotiating(l net.Listener, takesTLS bool) net.Listener { return negotiator{l, takesTLS} }

type negotiator struct {
	net.Listener
	takesTLS bool
}

func (l negotiator) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &negotiated{Conn: c, takesTLS: l.takesTLS}, nil
}

type negotiated struct {
	net.Conn
	takesTLS bool
	rest     io.Reader // nil until the requests are answered
}

func (c *negotiated) Read(b []byte) (int, error) {
	for c.rest == nil {
		if err := c.answer(); err != nil {
			return 0, err
		}
	}
	return c.rest.Read(b)
}

// answer reads eight bytes, and answers them if they are a request. It reads no more, so no plain text can pass for part of a TLS session.
func (c *negotiated) answer() (err error) {
	first := make([]byte, len(sslRequest))
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return err
	}
	switch request := string(first); {
	case request == sslRequest && c.takesTLS:
		_, err = c.Write([]byte{'S'})
	case request == sslRequest || request == gssRequest:
		_, err = c.Write([]byte{'N'})
	default:
		c.rest = io.MultiReader(bytes.NewReader(first), c.Conn)
	}
	return err
}
