package upkeep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// Replica is what Run needs of a shard's replica; *replica.Replica is one.
type Replica interface {
	Config() *shard.Config
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Changed() <-chan struct{}
	Busy() bool
	Propose(ctx context.Context, c shard.Command) (shard.Result, error)
}

// Options says what Run works on.
type Options struct {
	// Compare tells whether a majority of the replicas holds a chain at an index (default: it does). It also stops a leader
	// that is Wrong. Only one that is Right proposes the check.
	Compare func(ctx context.Context, index uint64, chain crdt.Hash) Comparison
	// Alone reports whether the shard has no other replica to compare with (default: it has one).
	Alone   func() bool
	Replica Replica
	Peers   *peer.Shard   // of the same shard
	Poller  *clock.Poller // shared by the node's shards (default: one for this shard)
	// Catalog returns this node's copy of the catalog; nil if generations are not dropped here.
	Catalog func() *catalog.Catalog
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
	// forgetAtOnce bounds the jobs whose idle flags are being cleared.
	forgetAtOnce = 64
	// pinRounds is how many rounds apart the pins are looked at.
	pinRounds = 10
	// warnEvery is how many trims must fail in a row for a warning. One fails with any change of leader.
	warnEvery = 30
)

func (o Options) withDefaults() Options {
	o.UnreachableAfter = cmp.Or(o.UnreachableAfter, timing.Unreachable)
	o.Every = cmp.Or(o.Every, 200*time.Millisecond)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Wall == nil {
		o.Wall = o.Now
	}
	if o.Alone == nil {
		o.Alone = func() bool { return false }
	}
	if o.Catalog == nil {
		o.Catalog = func() *catalog.Catalog { return nil }
	}
	o.Poller = cmp.Or(o.Poller, new(clock.Poller))
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	return o
}

// Run maintains a shard until ctx ends. Call it while this node leads the shard.
func Run(ctx context.Context, o Options) {
	o = o.withDefaults()
	logger := o.Logger.With("shard", o.Replica.Config().Shard)
	defer clock.Beside(ctx, func(ctx context.Context) { clean(ctx, o, logger) })() // it may read for long, and the rounds must not pause
	d := &Decider{UnreachableAfter: o.UnreachableAfter, CheckEvery: o.CheckEvery}
	pins, pinned, pinsStale := &pinner{replica: o.Replica}, time.Time{}, false
	r := &rest{o: o, vouched: time.Now().Round(0), away: o.LeaderUptime != nil && o.LeaderUptime() < steadyFor}
	for ; ctx.Err() == nil; r.pause(ctx, d.Due()) {
		err := r.vouch(ctx)
		pinsStale = r.look() || pinsStale
		if err == nil {
			err = runOnce(ctx, o, d, r.vouch, logger)
		}
		if err == nil && pinsStale && d.reached(o.Now(), pinned.Add(pinRounds*o.Every)) {
			pinned, err = o.Now(), pin(ctx, o, pins)
			pinsStale = err != nil
		}
		if err != nil && ctx.Err() == nil {
			logger.Debug("upkeep failed", "error", err)
			d.dueAt(o.Now())
		}
	}
}

// clean deletes expired events and obsolete versions until ctx ends. After two rounds on the same state, since the hider compares two, and
// with nothing left to read, it waits for a change.
func clean(ctx context.Context, o Options, logger hclog.Logger) {
	t, e, h := &trimmer{replica: o.Replica}, &expirer{replica: o.Replica}, &hider{replica: o.Replica}
	var last <-chan struct{}
	for failures := 0; clock.Sleep(ctx, clock.Next(pinRounds*o.Every)); {
		changed, steps := o.Replica.Changed(), t.steps+e.steps
		err := errors.Join(h.round(ctx), t.round(ctx), e.round(ctx))
		if err == nil || ctx.Err() != nil {
			failures = 0
		} else if failures++; failures%warnEvery == 0 {
			logger.Warn("expired events or old versions of a table's rows can't be deleted, and take up disk", "error", err)
		}
		if done := changed == last && steps == t.steps+e.steps; err == nil && done || len(o.Replica.State().Generations()) == 0 {
			_ = clock.Await(ctx, changed) // the loop ends with the context
		}
		last = changed
	}
}

// vouch declares this region's idle flags valid. If the region was away, it clears them first.
func (r *rest) vouch(ctx context.Context) error {
	now := time.Now().Round(0)
	r.away = r.away || now.Sub(r.vouched) > r.o.UnreachableAfter // the process was paused: nobody heard of this region
	r.vouched = now
	if r.away {
		if err := forget(ctx, r.o); err != nil {
			return err
		}
		r.away = false
		// Without flags nothing can be stale, however long that took.
		if now = time.Now().Round(0); len(clearOwnIdle(r.o.Replica.State(), r.o.Replica.Config().Self)) == 0 {
			r.vouched = now
		}
	}
	r.o.Peers.Vouch(r.vouched, r.o.UnreachableAfter)
	return nil
}

// forget clears the idle flags of this region's sources from before it was away, since those sources may have been written
// to. Workers set the flags again where they still hold. One job after the other could take so long that it looks like another pause.
func forget(ctx context.Context, o Options) error {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	var proposals errgroup.Group
	proposals.SetLimit(forgetAtOnce)
	for _, c := range clearOwnIdle(o.Replica.State(), o.Replica.Config().Self) {
		proposals.Go(func() error {
			_, err := o.Replica.Propose(ctx, c) // refused where a source has moved, which took its flag away
			return err
		})
	}
	return proposals.Wait()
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

// runOnce looks at the shard and proposes what is to be done. It vouches after each proposal: with many jobs and a slow log a round takes
// long, and peers get no summaries while nobody vouches.
func runOnce(ctx context.Context, o Options, d *Decider, vouch func(context.Context) error, logger hclog.Logger) error {
	s := &Observation{Peers: o.Peers.Reports(), State: o.Replica.State(), Joining: o.Peers.Joining(),
		Actor: o.Peers.Actor(), Begins: o.Peers.MayBegin(o.UnreachableAfter), Catalog: o.Catalog(), Alone: o.Alone()}
	s.Self = o.Replica.Config().Self
	s.Members = s.State.Members(o.Replica.Config())
	var err error
	s.Merge, err = nextMerge(o.Replica)
	if err != nil {
		return err
	}
	floors, current, err := o.Peers.Floors()
	if err != nil {
		return err
	}
	s.Floors, s.FloorsStale = floors, !current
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
		d.dueAt(s.Now) // also if it was refused before it reached the shard
		if r, ok := c.(*shard.Reach); ok {
			logger.Info("regions that can't be reached", "regions", lists.Strings(r.Unreachable))
		}
		if res.Code == shard.Malformed {
			return fmt.Errorf("%T: %s", c, res.Reason)
		}
		if err := vouch(ctx); err != nil {
			return err
		}
	}
	return nil
}
