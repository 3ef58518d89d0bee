package upkeep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/shard"
)

// Replica is what Run needs of a shard's replica; *replica.Replica is one.
type Replica interface {
	Config() *shard.Config
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Changed() <-chan struct{}
	Propose(ctx context.Context, c shard.Command) (shard.Result, error)
}

// Options says what Run works on.
type Options struct {
	// Compare tells whether a majority of the replicas holds a chain at an index (default: it does). It also stops a leader
	// that is Wrong.
	Compare func(ctx context.Context, index uint64, chain crdt.Hash) Comparison
	Replica Replica
	Peers   *peer.Shard // of the same shard
	// Registry returns this node's copy of the registry; nil if generations are not dropped here.
	Registry func() *registry.Registry
	// LeaderUptime returns for how long the shard has had leaders without a break. Default: forever.
	LeaderUptime func() time.Duration
	// UnreachableAfter is how long nothing is heard from a region before it counts as unreachable (default 3 s).
	UnreachableAfter time.Duration
	Every            time.Duration    // how often Run looks while the shard changes (default 200 ms)
	CheckEvery       time.Duration    // how far apart replicas are compared (default 10 s)
	Now              func() time.Time // default: time.Now
	Wall             func() time.Time // by which sessions end for good, so it must not be ahead (default: Now)
	Logger           hclog.Logger     // default: none
}

const (
	// proposeWithin bounds one proposal.
	proposeWithin = 5 * time.Second
	// steadyFor is how long a shard must have been led without a break for a new leader to trust the idle flags of its own
	// region's sources: earlier leaders have by then cleared the stale ones.
	steadyFor = 30 * time.Second
	// pinRounds is how many rounds apart the pins are looked at.
	pinRounds = 10
	// warnEvery is how many trims must fail in a row for a warning. One fails with any change of leader.
	warnEvery = 30
)

// Run maintains a shard until ctx ends. Call it while this node leads the shard.
func Run(ctx context.Context, o Options) {
	o.UnreachableAfter = cmp.Or(o.UnreachableAfter, 3*time.Second)
	o.Every = cmp.Or(o.Every, 200*time.Millisecond)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Wall == nil {
		o.Wall = o.Now
	}
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	logger := o.Logger.With("shard", o.Replica.Config().Shard)
	d := &Decider{UnreachableAfter: o.UnreachableAfter, CheckEvery: o.CheckEvery}
	pins, pinned := &pinner{replica: o.Replica}, time.Time{}
	defer clock.Beside(ctx, func(ctx context.Context) { // it may read for long, and the rounds below must not pause
		failures := 0
		t, e, h := &trimmer{replica: o.Replica}, &expirer{replica: o.Replica}, &hider{replica: o.Replica}
		for clock.Sleep(ctx, clock.Next(pinRounds*o.Every)) {
			if changed := o.Replica.Changed(); len(o.Replica.State().Generations()) == 0 && clock.Await(ctx, changed) != nil {
				return
			}
			if err := errors.Join(h.round(ctx), t.round(ctx), e.round(ctx)); err == nil || ctx.Err() != nil {
				failures = 0
			} else if failures++; failures%warnEvery == 0 {
				logger.Warn("expired events or old versions of a table's rows can't be deleted, and take up disk", "error", err)
			}
		}
	})()
	away := o.LeaderUptime != nil && o.LeaderUptime() < steadyFor
	last := time.Now().Round(0) // by the wall clock: the runtime's own one stands still while the machine sleeps
	for r := newRest(o); ctx.Err() == nil; {
		now := time.Now().Round(0)
		away = away || now.Sub(last) > o.UnreachableAfter // the process was paused: nobody heard of this region
		last = now
		err := error(nil)
		if away {
			err = forget(ctx, o)
			away = err != nil
		}
		if err == nil {
			o.Peers.Vouch(now, o.UnreachableAfter)
		}
		rests := r.look(time.Now())
		if err == nil {
			err = runOnce(ctx, o, d, logger)
		}
		if err == nil && !rests && time.Since(pinned) >= pinRounds*o.Every {
			pinned, err = time.Now(), pin(ctx, o, pins)
		}
		if err != nil && ctx.Err() == nil {
			logger.Debug("upkeep failed", "error", err)
		}
		r.pause(ctx, err != nil)
	}
}

// forget clears the idle flags of this region's sources from before it was away, since those sources may have been written
// to. Workers set the flags again where they still hold.
func forget(ctx context.Context, o Options) error {
	for _, c := range clearOwnIdle(o.Replica.State(), o.Replica.Config().Self) {
		within, cancel := context.WithTimeout(ctx, proposeWithin)
		_, err := o.Replica.Propose(within, c) // refused where a source has moved, which took its flag away
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// pin brings the other regions' pins up to date.
func pin(ctx context.Context, o Options, p *pinner) error {
	ctx, cancel := context.WithTimeout(ctx, o.UnreachableAfter/2) // or Run would mistake the wait for a pause
	defer cancel()
	list, err := p.commands(o.Peers.Reports())
	for _, c := range list {
		if _, err := o.Replica.Propose(ctx, c); err != nil {
			return err
		}
	}
	return err
}

// runOnce looks at the shard and proposes what is to be done.
func runOnce(ctx context.Context, o Options, d *Decider, logger hclog.Logger) error {
	s := &Observation{Peers: o.Peers.Reports(), State: o.Replica.State(), Joining: o.Peers.Joining(),
		Actor: o.Peers.Actor(), Begins: o.Peers.MayBegin(o.UnreachableAfter)}
	if o.Registry != nil {
		s.Registry = o.Registry()
	}
	s.Members = s.State.Members(o.Replica.Config())
	var err error
	s.Merge, err = nextMerge(o.Replica)
	if err != nil {
		return err
	}
	s.Floors, err = o.Peers.Floors()
	if err != nil {
		return err
	}
	s.Now, s.Wall = o.Now(), o.Wall()
	for _, c := range d.Decide(s) {
		if check, ok := c.(*shard.Check); ok && o.Compare != nil {
			within, cancel := context.WithTimeout(ctx, o.UnreachableAfter/2) // or Run would mistake the wait for a pause
			v := o.Compare(within, check.Index, check.Chain)
			cancel()
			if v != Right {
				continue // proposed by a leader that is wrong, it would stop those that are right
			}
		}
		within, cancel := context.WithTimeout(ctx, proposeWithin)
		res, err := o.Replica.Propose(within, c)
		cancel()
		if err != nil {
			return err
		}
		if r, ok := c.(*shard.Reach); ok {
			logger.Info("regions that can't be reached", "regions", lists.Strings(r.Unreachable), "left out by", len(r.Excluded))
		}
		if res.Code == shard.Malformed {
			return fmt.Errorf("%T: %s", c, res.Reason)
		}
	}
	return nil
}
