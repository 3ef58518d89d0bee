// Package pace limits rates. It has the token bucket for all of them, and keeps reads within a Share of a node's cores.
//
// Go's scheduler has no priorities, so Raft and ingestion wait behind every goroutine that can run. A reader therefore
// works for a short slice, pays for it, and sleeps until the share has earned that time. It holds nothing while it works,
// so a reader that blocks on its client or on a lock delays nobody.
package pace

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// slice is how long a reader works before it pays. A read of one key ends sooner, and so never sleeps.
	slice = 500 * time.Microsecond
	// mostOwed bounds one payment. A longer slice has mostly waited, for the disk or for a core.
	mostOwed = 50 * time.Millisecond
	// credit is the unused time that a share keeps. It makes up for sleeps that end late.
	credit = 2 * time.Millisecond
)

// Share is the time that all readers of a node may work. Readers continue in the order in which they paid.
// It is safe for concurrent use.
type Share struct {
	cores  float64
	waited atomic.Int64
	bucket Bucket
}

// NewShare returns a share of that many cores, which may be a fraction.
func NewShare(cores float64) *Share { return &Share{cores: cores} }

// Waited returns how long readers were told to sleep, in all.
func (s *Share) Waited() time.Duration { return time.Duration(s.waited.Load()) }

// Spend pays for work, and sleeps until the share has earned it, or ctx ends.
func (s *Share) Spend(ctx context.Context, work time.Duration) error {
	if wait := s.bucket.Pay(time.Now(), time.Duration(float64(work)/s.cores), credit); wait > 0 {
		s.waited.Add(int64(wait))
		clock.Sleep(ctx, wait)
	}
	return ctx.Err()
}

type shareKey struct{}

// With returns a context whose meters pay to s.
func With(ctx context.Context, s *Share) context.Context {
	return context.WithValue(ctx, shareKey{}, s)
}

// Meter measures the work of one goroutine. Time counts from Start to Stop.
type Meter struct {
	// Weight multiplies the measured time, for work that causes more work elsewhere.
	Weight int

	ctx   context.Context
	share *Share    // nil if the context has none: then the meter only notices the context's end
	since time.Time // zero while stopped
	owed  time.Duration
}

// NewMeter returns a stopped meter for the share of ctx.
func NewMeter(ctx context.Context) *Meter {
	share, _ := ctx.Value(shareKey{}).(*Share)
	return &Meter{Weight: 1, ctx: ctx, share: share}
}

// Start begins to count, unless the meter counts already.
func (m *Meter) Start() {
	if m.share != nil && m.since.IsZero() {
		m.since = time.Now()
	}
}

// Stop ends counting. It is called before the goroutine waits for anything else.
func (m *Meter) Stop() {
	if !m.since.IsZero() {
		m.owed += min(time.Since(m.since), mostOwed)
		m.since = time.Time{}
	}
}

// Check sleeps if a slice is used up, and fails once the context has ended. The meter counts afterwards.
func (m *Meter) Check() error {
	m.Stop()
	defer m.Start()
	if m.owed < slice {
		return m.ctx.Err()
	}
	owed := m.owed
	m.owed = 0
	return m.share.Spend(m.ctx, owed*time.Duration(m.Weight))
}
