package objects

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/pace"
)

// throttle spreads bytes over time. A body waits before it is sent, so a body is a burst.
type throttle struct {
	rate   int64 // bytes a second; 0 for no bound
	bucket pace.Bucket
}

// wait returns when n bytes may be sent, or when ctx ends.
func (t *throttle) wait(ctx context.Context, n int) error {
	if t.rate > 0 {
		clock.Sleep(ctx, t.reserve(time.Now(), n))
	}
	return ctx.Err()
}

// reserve books n bytes and returns how long they have to wait from now on.
func (t *throttle) reserve(now time.Time, n int) time.Duration {
	return t.bucket.Reserve(now, time.Duration(float64(n)/float64(t.rate)*float64(time.Second)), 0)
}
