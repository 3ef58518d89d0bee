package peer

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/raft/group"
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

// withdrawWithin bounds the proposal that withdraws idle flags.
const withdrawWithin = time.Second

// LeastSilence is the shortest silence of a region from which anything follows: three heartbeats.
const LeastSilence = timing.MinSilence

// Current reports whether the region's idle flags can be relied on. Once it is silent, it may take records that nobody hears of.
func (c Contact) Current(now time.Time) bool { return c.Connected && now.Sub(c.Heard) < LeastSilence }

// Vouch declares that the idle flags of this region's sources were checked, and stay valid for a while. Peers are told them
// during the first half, which ends before they count this region as unreachable. See Options.Vouched.
func (s *Shard) Vouch(now time.Time, after time.Duration) {
	if !s.tellsIdle(time.Now()) {
		s.summarizer.invalidate() // what it would tell again is from before
	}
	s.vouch(now, after)
}

// KeepVouching is Vouch for a caller that has checked nothing and must not wait. It returns false, and does nothing, once peers are no
// longer told the flags.
func (s *Shard) KeepVouching(now time.Time, after time.Duration) bool {
	if now.UnixNano() >= s.vouched.tells.Load() {
		return false
	}
	s.vouch(now, after)
	return true
}

func (s *Shard) vouch(now time.Time, after time.Duration) {
	s.vouched.tells.Store(now.Add(after / 2).UnixNano())
	s.vouched.holds.Store(now.Add(after).UnixNano())
}

func (s *Shard) tellsIdle(now time.Time) bool {
	return !s.o.Vouched || now.UnixNano() < s.vouched.tells.Load()
}

// Timely keeps a command from advancing time past idle flags that may be stale. It first withdraws those of other regions that have
// fallen silent. It fails while nobody vouches for this region's own flags: its processes may have been paused, and those sources
// written to meanwhile.
func (s *Shard) Timely(c shard.Command) error {
	if !s.o.Vouched {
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
	if g == nil {
		return nil
	}
	if err := s.withdrawIdleFlags(g); err != nil {
		return fmt.Errorf("%w: clear the idle status of an unresponsive region's partitions: %w", group.ErrUnavailable, err)
	}
	own := func(at crdt.Source) bool { return at.Region == s.o.Self }
	if time.Now().UnixNano() < s.vouched.holds.Load() || !slices.ContainsFunc(g.Idle(), own) {
		return nil
	}
	return fmt.Errorf("%w: this region is still checking whether its source partitions that are marked idle have received new records; this is temporary", group.ErrUnavailable)
}

// withdrawIdleFlags removes a generation's idle flags for the regions that are silent. Waiting for region/wan/upkeep to do so would let
// the command that is under way complete a window without them.
func (s *Shard) withdrawIdleFlags(g *shard.Generation) error {
	for _, c := range s.Contacts() {
		if c.Current(time.Now()) {
			continue
		}
		if awake := g.ClearIdle(c.Region); awake != nil {
			ctx, cancel := context.WithTimeout(context.Background(), withdrawWithin)
			_, err := s.o.Replica.Propose(ctx, awake)
			cancel()
			if err != nil {
				return err
			}
		}
	}
	return nil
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
