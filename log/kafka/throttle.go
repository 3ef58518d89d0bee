package kafka

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// At the end of a busy log, a client that fetches again at once gets a record or two each time, a thousand times a second.
// That costs the client and the broker more than the records do. So after a small fetch, the next one waits a moment.
// Kafka's own setting for this, a minimum of bytes, would make a single record wait for the whole of MaxWait.
const (
	// fetchEvery is the least time from one fetch to the next on a connection, if the first brought less than smallFetch bytes.
	fetchEvery = 4 * time.Millisecond
	smallFetch = 64 << 10
)

// throttledConn is a connection that holds fetch requests back. The client has no hook before a request; a pause anywhere else would delay
// records that have arrived already.
type throttledConn struct {
	net.Conn
	fetched time.Time    // when the last fetch was sent
	got     atomic.Int64 // bytes that were read since
}

// dialThrottled opens a throttled connection.
func (c prepared) dialThrottled(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.connections.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &throttledConn{Conn: conn}, nil
}

func (c *throttledConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.got.Add(int64(n))
	return n, err
}

// Write sends one whole request.
func (c *throttledConn) Write(request []byte) (int, error) {
	if isFetch(request) {
		time.Sleep(fetchPause(time.Since(c.fetched), c.got.Swap(0)))
		c.fetched = time.Now()
	}
	return c.Conn.Write(request)
}

// isFetch looks at a request's key, which follows its length.
func isFetch(request []byte) bool {
	return len(request) >= 6 && kmsg.Key(binary.BigEndian.Uint16(request[4:])) == kmsg.Fetch
}

// fetchPause returns how long a fetch waits, given how long ago the last one was sent and how many bytes it brought.
func fetchPause(since time.Duration, got int64) time.Duration {
	if got >= smallFetch {
		return 0
	}
	return max(fetchEvery-since, 0)
}
