package router

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/watershed-db/watershed/internal/timing"
)

const (
	// MaxRoundTrip is how long a node of another region has for each of the first two steps of a connection: to accept it, and to send its
	// first bytes. So an attempt that gets no response is repeated after that long, while one that makes progress has ConnectWithin.
	MaxRoundTrip = timing.RoundTrip
	// ConnectWithin bounds a whole attempt to connect to another region. That takes two round trips, and three with TLS.
	ConnectWithin = 4 * MaxRoundTrip
)

// DialRegion returns a client of a node in another region. For opened and measured see BetweenRegions.
func DialRegion(target Target, options []grpc.DialOption, logger hclog.Logger, opened func(net.Conn) net.Conn, measured func(time.Duration)) (*grpc.ClientConn, error) {
	v := newVerifier(target, true, logger)
	wrap := v.opened
	if opened != nil {
		wrap = func(conn net.Conn) net.Conn { return v.opened(opened(conn)) }
	}
	return v.open(slices.Concat(options, BetweenRegions(wrap, measured)))
}

// BetweenRegions returns the options of a connection to another region. They must come last, also after those of TLS. opened is called with each new TCP
// connection, and may wrap it. measured is called with its round trip. Both may be nil.
func BetweenRegions(opened func(net.Conn) net.Conn, measured func(roundTrip time.Duration)) []grpc.DialOption {
	return []grpc.DialOption{
		// The pauses stay short, so that the end of a partition is noticed soon. The worst case is a proxy that accepts an attempt and stays
		// silent: the next one begins after MaxRoundTrip and a pause, which is about 1.9 s.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 300 * time.Millisecond},
			MinConnectTimeout: ConnectWithin,
		}),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, MaxRoundTrip)
			defer cancel()
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err == nil {
				conn, err = awaitFirstBytes(conn, measured)
			}
			if err == nil && opened != nil {
				conn = opened(conn)
			}
			return conn, err
		}),
	}
}

// newConn is a connection that fails unless its first bytes arrive within MaxRoundTrip. That it was accepted says little: a proxy does
// that during a partition, and so does the kernel of a frozen node.
type newConn struct {
	net.Conn
	began    time.Time
	answered bool // only Read uses it
	measured func(time.Duration)
}

// awaitFirstBytes returns a newConn. If it fails it closes conn.
func awaitFirstBytes(conn net.Conn, measured func(time.Duration)) (net.Conn, error) {
	c := &newConn{Conn: conn, began: time.Now(), measured: measured}
	if err := conn.SetReadDeadline(c.began.Add(MaxRoundTrip)); err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

func (c *newConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	switch {
	case c.answered:
		return n, err
	case err != nil:
		return n, fmt.Errorf("the connection was accepted, but the node has not responded: %w", err)
	}
	c.answered = true
	if c.measured != nil {
		c.measured(time.Since(c.began))
	}
	return n, c.SetReadDeadline(time.Time{})
}
