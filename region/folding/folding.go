// Package folding runs the folds of jobs, as tasks of a shard's leader in the region that owns the shard. One task folds
// step by step and writes the output to the owned log. One task for each outlet sends the confirmed rows.
package folding

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/region/internal/state/foldlog"
	"github.com/watershed-db/watershed/region/shard"
)

// Replica is what folding needs of a shard's replica.
type Replica interface {
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Changed() <-chan struct{}
	Config() *shard.Config
	// Linearizable returns nil if this node leads the shard, and State reflects all that was acknowledged before the call.
	Linearizable(ctx context.Context) error
}

// Owner is the owned log of the shard; *owner.Shard is one.
type Owner interface {
	// Confirmed returns the position up to which no later owner can truncate the log. It fails unless the region owns the
	// shard and has a lease.
	Confirmed() (election.Position, error)
	// Write appends an entry and returns its ownedtable.Result; with quorum, when it is confirmed.
	Write(ctx context.Context, entry []byte, quorum bool) ([]byte, error)
	// Raise gives the region an epoch for the shard above one that a sink holds: one of its own, or any if no other region remains.
	Raise(ctx context.Context, above election.Epoch) error
}

// Config describes a Folding.
type Config struct {
	Replica   Replica
	Functions fold.Functions
	Court     fold.Court
	Sinks     emit.Opener // completes the specs with Deployment and Tag
	// Told returns the points that other regions have reported for a generation.
	Told func(id crdt.GenerationID) map[crdt.RegionID]crdt.Frontier
	// Gone reports whether the registry has ended a generation of a job.
	Gone func(id crdt.GenerationID, job string) bool
	// Tell is called with the reason why a generation's fold or its rows wait, or "" if they don't.
	Tell func(id crdt.GenerationID, why string)
	// Warn is called with each warning about a generation's fold, and with "" when this node stops folding it.
	Warn    func(id crdt.GenerationID, what string)
	Metrics *Metrics
	Logger  hclog.Logger
}

const (
	// checkEvery bounds how often the shard's state is checked for jobs and owners.
	checkEvery = 50 * time.Millisecond
	// sweepEvery is how often the owner looks for the tables of folds whose jobs are gone, among at most maxTables.
	sweepEvery = 10 * time.Second
	maxTables  = 1 << 13
	// writeWithin bounds the wait for an entry, so that whoever waits can say why.
	writeWithin = 10 * time.Second
	// Pauses between retries.
	firstPause = 50 * time.Millisecond
	maxPause   = 5 * time.Second
)

// Folding folds for one shard.
type Folding struct {
	c       Config
	owner   Owner
	running atomic.Bool
	pauses  chan *pauseRequest
	runners sync.Map // by generation, for Due
	maxRows int      // bytes that a batch of keys may give

	// The constants, but in tests.
	commitBytes, orderedBytes uint64
	handoverWithin            time.Duration
}

// New returns the folding of a shard.
func New(c Config) *Folding {
	c.Logger = c.Logger.Named("fold").With("shard", c.Replica.Config().Shard)
	return &Folding{c: c, pauses: make(chan *pauseRequest), maxRows: maxWaiting, commitBytes: commitBytes, orderedBytes: orderedBytes,
		handoverWithin: handoverWithin}
}

// Run folds while this node leads the shard: until ctx ends. It may be called again when it has returned.
func (f *Folding) Run(ctx context.Context, owner Owner) {
	f.owner = owner
	f.running.Store(true)
	defer f.running.Store(false)
	var sweeping sync.WaitGroup
	defer sweeping.Wait()
	sweeping.Go(func() { f.sweeps(ctx) })
	running := make(map[crdt.GenerationID]*runner)
	defer func() {
		for _, r := range running {
			r.stop()
		}
	}()
	for ctx.Err() == nil {
		changed := f.c.Replica.Changed()
		f.follow(ctx, running)
		if h := f.await(ctx, changed); h != nil {
			f.follow(ctx, running)
			h.serve(ctx, running)
		}
	}
}

// await waits for a hold, or until a little after a change.
func (f *Folding) await(ctx context.Context, changed <-chan struct{}) *pauseRequest {
	var rested <-chan time.Time
	for {
		select {
		case h := <-f.pauses:
			return h
		case <-changed:
			changed, rested = nil, time.After(checkEvery)
		case <-rested:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// follow keeps one runner for each fold. A new epoch or job file gets a new one.
func (f *Folding) follow(ctx context.Context, running map[crdt.GenerationID]*runner) {
	st := f.c.Replica.State()
	epoch := st.Epoch()
	if !st.Owns() {
		epoch = 0
	}
	for id, r := range running {
		if g := st.Generation(id); g == nil || g.Job != r.job || epoch != r.epoch {
			r.stop()
			delete(running, id)
		}
	}
	for _, g := range st.Generations() {
		if g.Job.Needs().Owner && running[g.ID] == nil {
			running[g.ID] = f.start(ctx, g, epoch)
		}
	}
}

// pauseRequest is a demand that nothing more is folded or sent under the current epoch.
type pauseRequest struct {
	ctx      context.Context
	stopped  chan error    // buffered: the answer
	released chan struct{} // closed when folding may continue
}

// Hold stops folding and sending until release is called; the region calls it before it hands the shard over. When it returns nil, the
// owned log says which rows the sinks have, so the next owner sends none of them again. Call release after an error too.
func (f *Folding) Hold(ctx context.Context) (release func(), err error) {
	if !f.running.Load() {
		return func() {}, nil
	}
	h := &pauseRequest{ctx: ctx, stopped: make(chan error, 1), released: make(chan struct{})}
	release = sync.OnceFunc(func() { close(h.released) })
	select {
	case f.pauses <- h:
		return release, <-h.stopped
	case <-ctx.Done():
		return release, fmt.Errorf("stop folding: %w", ctx.Err())
	}
}

// serve carries out a hold until it is released.
func (h *pauseRequest) serve(ctx context.Context, running map[crdt.GenerationID]*runner) {
	h.stopped <- errors.Join(lists.Concurrently(slices.Collect(maps.Values(running)), func(r *runner) error { return r.finish(h.ctx) })...)
	for id, r := range running {
		r.stop()
		delete(running, id)
	}
	clock.Await(ctx, h.released)
}

// withSnapshot calls do with a snapshot of the shard.
func (f *Folding) withSnapshot(do func(*shard.Snapshot) error) (err error) {
	snap, err := f.c.Replica.Snapshot()
	if err != nil {
		return fmt.Errorf("read the shard: %w", err)
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	return do(snap)
}

// errStale says that an entry was made from a stale state: an earlier entry, whose outcome nobody saw, was applied in
// between.
var errStale = errors.New("the owned log has changed meanwhile")

// write appends an entry and returns its position.
func (f *Folding) write(ctx context.Context, op *ownedtable.Op, quorum bool) (election.EntryID, error) {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	b, err := f.owner.Write(ctx, op.Append(nil), quorum)
	if err != nil {
		return election.EntryID{}, fmt.Errorf("write to the owned log: %w", err)
	}
	res, err := ownedtable.DecodeResult(b)
	switch {
	case err != nil:
	case res.Code == ownedtable.CompareFailed:
		err = errStale
	case res.Code != ownedtable.Applied:
		err = fmt.Errorf("the owned log rejected an entry: %v", res.Code)
	}
	return res.At, err
}

// sweeps removes what is left of the folds of deleted jobs, while the region owns the shard.
func (f *Folding) sweeps(ctx context.Context) {
	for clock.Sleep(ctx, clock.Next(sweepEvery)) {
		for more := true; more && f.c.Replica.State().Owns(); {
			var err error
			if more, err = f.sweep(ctx); err != nil && ctx.Err() == nil {
				f.c.Logger.Debug("the fold of a deleted job can't be removed", "error", err)
			}
		}
	}
}

// sweep removes as much as one entry may, and reports whether there was anything.
func (f *Folding) sweep(ctx context.Context) (bool, error) {
	var op *ownedtable.Op
	err := f.withSnapshot(func(snap *shard.Snapshot) error {
		r, err := snap.Owned()
		if err != nil {
			return err
		}
		tables, err := r.Tables(maxTables)
		for i := 0; i < len(tables) && op == nil && err == nil; i++ {
			id, ok := foldlog.GenerationOf(tables[i])
			if !ok || snap.Generation(id) != nil {
				continue
			}
			var v *foldlog.View
			if v, err = foldlog.At(r, r.Held(), id); err == nil && f.c.Gone(id, v.Job) {
				op, err = v.Remove()
			}
		}
		return err
	})
	if err != nil || op == nil {
		return false, err
	}
	_, err = f.write(ctx, op, true)
	return err == nil, err
}
