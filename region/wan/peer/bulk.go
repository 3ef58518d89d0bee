package peer

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// fallbackFor is how long the live connection stands in for the bulk one, before that is tried again.
const fallbackFor = 30 * time.Second

// fallback decides when bulk calls use the live connection. A proxy or a firewall at its limit keeps that one, and refuses another.
// It is safe for concurrent use.
type fallback struct {
	mu           sync.Mutex
	refusedSince time.Time // zero unless the last call was refused
	until        time.Time
}

// note takes the outcome of a call over the bulk connection, and reports whether the fallback begins.
func (f *fallback) note(now time.Time, refused bool, grace time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !refused:
		f.refusedSince = time.Time{}
	case f.refusedSince.IsZero():
		f.refusedSince = now
	case now.Sub(f.refusedSince) >= grace && !now.Before(f.until):
		f.until = now.Add(fallbackFor)
		return true
	}
	return false
}

func (f *fallback) active(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now.Before(f.until)
}

// overBulk runs a call to the peer's leader over the bulk connection. A load balancer may have given that to another node.
func (s *session) overBulk(ctx context.Context, call func(context.Context, *link) error) error {
	ctx = WithForwarding(ctx, s.replica.Config().Shard)
	if s.fallback.active(time.Now()) {
		return call(ctx, s.conn)
	}
	links := s.shard.o.Links
	conn, err := links.bulk(s.conn)
	if err != nil {
		return err
	}
	err = call(ctx, conn)
	if ctx.Err() != nil {
		return err
	}
	if status.Code(err) == codes.Canceled { // by its watchdog
		links.drop(conn, s.timing.Silence)
	}
	now := time.Now()
	refused := err != nil && conn.received.Load() == 0 && s.isCurrent(now)
	if s.fallback.note(now, refused, s.grace()) {
		s.logger.Warn("can't open a second connection to the other region, so the backlog shares the first one and ignores peers.bulk_rate; "+
			"check the connection limits of proxies and firewalls", "address", s.conn.target.Address, "error", err)
	}
	return err
}
