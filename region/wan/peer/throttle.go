package peer

import (
	"net"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/pace"
)

// throttleSlice is how much of a throttle's time one read may use, and how much of it may be saved up.
const throttleSlice = 50 * time.Millisecond

// throttle limits the bytes that some connections read together. TCP then slows their senders down. It is safe for concurrent use.
type throttle struct {
	mu     sync.Mutex
	rate   int64 // bytes a second; 0 for no limit
	bucket pace.Bucket
}

func (t *throttle) set(rate int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rate = rate
}

// allow returns how much of a buffer one read may fill.
func (t *throttle) allow(n int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate == 0 {
		return n
	}
	return min(n, 1+int(float64(t.rate)*throttleSlice.Seconds()))
}

// pay returns how long to pause after a read of n bytes.
func (t *throttle) pay(now time.Time, n int) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate == 0 {
		return 0
	}
	return t.bucket.Pay(now, time.Duration(n)*time.Second/time.Duration(t.rate), throttleSlice)
}

// bulkConn is a connection for bulk data. Any byte on it is a sign of life, since it carries no heartbeats.
type bulkConn struct {
	net.Conn
	link *link
}

func (c bulkConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:c.link.throttle.allow(len(b))])
	if n > 0 {
		c.link.markHeard()
		time.Sleep(c.link.throttle.pay(time.Now(), n))
	}
	return n, err
}
