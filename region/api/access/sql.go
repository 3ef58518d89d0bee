package access

import (
	"context"
	"net"
	"time"

	"github.com/watershed-db/watershed/internal/secure"
)

// sqlHandshakeWithin is long, since JDBC loads its TLS only after it has connected. On a busy machine that takes many seconds.
const sqlHandshakeWithin = time.Minute

// SQL returns the listener of the port for PostgreSQL's clients. Without TLS it returns raw.
func (g *Guard) SQL(raw net.Listener) net.Listener {
	if g.id == nil {
		return raw
	}
	return g.id.Listen(raw, secure.Port{Name: sqlPort, Protocol: "postgresql", Within: sqlHandshakeWithin})
}

// WantsToken reports whether a client of the SQL port must be asked for a token. One in plain text never is.
func (g *Guard) WantsToken(conn net.Conn) bool {
	c, ok := conn.(secure.Conn)
	if !ok {
		return false
	}
	p := c.Peer()
	return !p.Plain && p.Certificate == nil && p.Refused == nil
}

// LogIn admits a client of the SQL port if it may read anything, or returns a status. token may be "". The returned context ends with ctx,
// and when the token expires, is revoked or gets other rights.
func (g *Guard) LogIn(ctx context.Context, conn net.Conn, token string) (context.Context, error) {
	if g.id == nil {
		return ctx, nil
	}
	var authorization []string
	if token != "" {
		authorization = []string{"Bearer " + token}
	}
	known := secure.ConnContext(ctx, conn)
	c, err := g.judge(known, sqlPort, "SQL", Row{Least: secure.Reader, On: Shared}, authorization, nil)
	if err == nil && c.role != "" {
		p, _ := secure.PeerOf(known)
		ctx = g.track(ctx, c, p, authorization)
	}
	return context.WithValue(ctx, callerKey{}, c), err
}
