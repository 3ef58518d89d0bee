package autoflip

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/region/base/overload"
)

// Options says what a Shard works on.
type Options struct {
	// Regions describes the other members.
	Regions func() []Region
	Flip    func(ctx context.Context, to crdt.RegionID, cause Cause) error
	Slack   *overload.Slack // nil for none
	Logger  hclog.Logger
}

// Shard applies the policy to one shard. It is safe for concurrent use.
type Shard struct {
	o Options

	flipping sync.Mutex
	warned   clock.LogLimiter

	mu      sync.Mutex
	history history
}

// New returns a Shard without a history.
func New(o Options) *Shard { return &Shard{o: o} }

// Owned notes that the region owns the shard. The first call with an epoch starts the hold-down.
func (s *Shard) Owned(epoch uint64) {
	s.update(func(h history) history { return h.owning(time.Now(), epoch) })
}

// Report hands the shard over if the policy says so, and returns the error of that flip, which it has logged. A detector repeats its
// report for as long as the fault lasts.
func (s *Shard) Report(ctx context.Context, f Fault) error {
	if f.mayBeOverload(time.Now(), s.o.Slack.Get()) || !s.flipping.TryLock() {
		return nil
	}
	defer s.flipping.Unlock()
	regions := s.o.Regions()
	s.mu.Lock()
	to, moves := s.history.decide(time.Now(), f, regions)
	s.mu.Unlock()
	if !moves {
		return nil
	}
	err := s.o.Flip(ctx, to, f.Cause)
	s.update(func(h history) history { return h.flipped(time.Now(), f, err == nil) })

	why := "this node can't write to a sink"
	if f.Cause.OfRegion() {
		why = "this region's log does not answer or its disks are full"
	}
	switch {
	case err == nil:
		s.o.Logger.Warn("the shard was handed over, since "+why, "to", to, "reason", phrases.ForLog(s.o.Logger, f.Detail))
	case ctx.Err() == nil && s.warned.Due(""):
		s.o.Logger.Warn(why+", and the shard can't be handed over", "to", to, "reason", phrases.ForLog(s.o.Logger, f.Detail), "error", err)
	}
	return err
}

func (s *Shard) update(next func(history) history) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history = next(s.history)
}
