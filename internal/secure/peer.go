package secure

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// Peer is who is at the other end of a connection. It is the AuthInfo of gRPC connections.
type Peer struct {
	Name        Name              // zero without a certificate
	URI         string            // as it stands in the certificate
	Plain       bool              // nothing is encrypted
	Remote      string            // IP:PORT, of a proxy perhaps
	Certificate *x509.Certificate // checked; nil if none was shown
	Refused     error             // why the certificate that was presented is refused

	used *atomic.Bool // of a plain connection
}

// FirstUse is true once for each plain connection.
func (p Peer) FirstUse() bool { return p.used != nil && !p.used.Swap(true) }

var _ credentials.AuthInfo = Peer{}

// AuthType names the kind of connection.
func (p Peer) AuthType() string {
	if p.Plain {
		return "plain"
	}
	return "tls"
}

// GetCommonAuthInfo tells gRPC whether tokens may travel over the connection.
func (p Peer) GetCommonAuthInfo() credentials.CommonAuthInfo {
	if p.Plain {
		return credentials.CommonAuthInfo{SecurityLevel: credentials.NoSecurity}
	}
	return credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}
}

type peerKey struct{}

// PeerOf returns the caller of ctx. It returns false if the connection did not come through a listener of this package.
func PeerOf(ctx context.Context) (Peer, bool) {
	if p, ok := ctx.Value(peerKey{}).(Peer); ok {
		return p, true
	}
	if p, ok := peer.FromContext(ctx); ok {
		who, ok := p.AuthInfo.(Peer)
		return who, ok
	}
	return Peer{}, false
}

// ConnContext is the ConnContext of an http.Server: it makes PeerOf work in the server's handlers.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	if c, ok := conn.(Conn); ok {
		return context.WithValue(ctx, peerKey{}, c.Peer())
	}
	return ctx
}

// Conn is a connection whose other end is known.
type Conn interface {
	net.Conn
	Peer() Peer
}

// ServerCredentials returns the credentials of a gRPC server that serves connections of this package's listeners. They rely
// on the listener's handshake, and reject any other connection.
func ServerCredentials() credentials.TransportCredentials { return made{} }

type made struct{}

func (made) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, ok := conn.(Conn)
	if !ok {
		return nil, nil, errors.New("internal error: the connection was not accepted by a listener that identifies its peer")
	}
	return conn, c.Peer(), nil
}

func (made) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("internal error: server TLS credentials were used for a client handshake")
}

func (made) Info() credentials.ProtocolInfo { return credentials.ProtocolInfo{SecurityProtocol: "tls"} }

func (m made) Clone() credentials.TransportCredentials { return m }

func (made) OverrideServerName(string) error { return nil }
