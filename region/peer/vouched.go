package peer

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/shard"
)

// vouched holds the times until which this region's idle flags are valid, in Unix nanoseconds. That clock keeps counting
// while the machine sleeps.
type vouched struct {
	tells atomic.Int64 // peers are told them
	holds atomic.Int64 // time may go on past them
}

// untimelyPause is the pause between checks of whether a command may advance time.
const untimelyPause = 20 * time.Millisecond

// Vouch declares that the idle flags of this region's sources were checked, and stay valid for a while. Peers are told them
// during the first half, which ends before they count this region as unreachable. See Options.Vouched.
func (s *Shard) Vouch(now time.Time, after time.Duration) {
	if !s.tellsIdle(time.Now()) {
		s.summarizer.invalidate() // what it would tell again is from before
	}
	s.vouched.tells.Store(now.Add(after / 2).UnixNano())
	s.vouched.holds.Store(now.Add(after).UnixNano())
}

func (s *Shard) tellsIdle(now time.Time) bool {
	return !s.o.Vouched || now.UnixNano() < s.vouched.tells.Load()
}

// Timely fails if a command would advance time past idle sources of this region while nobody vouches for their flags. The
// region's processes may have been paused, and those sources written to meanwhile.
func (s *Shard) Timely(c shard.Command) error {
	if !s.o.Vouched || time.Now().UnixNano() < s.vouched.holds.Load() {
		return nil
	}
	st := s.o.Replica.State()
	var g *shard.Generation
	switch c := c.(type) {
	case *shard.Advance:
		g = st.Generation(c.Generation)
	case *shard.Idle:
		if c.Idle { // time continues without its source
			g = st.Generation(c.Generation)
		}
	case *shard.Install:
		g = st.Generation(c.Generation)
	}
	if g == nil || !slices.ContainsFunc(g.Idle(), func(at crdt.Source) bool { return at.Region == s.o.Self }) {
		return nil
	}
	return fmt.Errorf("%w: which of this region's sources are idle is to be looked at first", group.ErrUnavailable)
}

// awaitTimely waits until a command may move time on, or ctx ends.
func (s *Shard) awaitTimely(ctx context.Context, c shard.Command) error {
	for s.Timely(c) != nil {
		if !clock.Sleep(ctx, untimelyPause) {
			return ctx.Err()
		}
	}
	return nil
}
