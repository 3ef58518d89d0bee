// Package folding runs the folds of jobs, as tasks of a shard's leader in the region that owns the shard. One task folds
// step by step and writes the output to the owned log. One task for each outlet sends the confirmed rows.
package folding

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/base/supervisor"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

// Replica is what folding needs of a shard's replica.
type Replica interface {
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Reconfigured() <-chan struct{}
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
	Replica       Replica
	Functions     fold.Caller
	CrashIsolator fold.CrashIsolator
	Sinks         emit.Opener // completes the specs with Deployment and Tag
	// DeadLetters takes what a fold without side_outputs.invalid refuses. It may be nil.
	DeadLetters emit.DeadLetters
	// Told returns the points that other regions have reported for a generation.
	Told func(id crdt.GenerationID) map[crdt.RegionID]crdt.Frontier
	// Gone reports whether the catalog has ended a generation of a job.
	Gone func(id crdt.GenerationID, job string) bool
	// Tell is called with the reason why a generation's fold or its rows wait, or "" if they don't.
	Tell func(id crdt.GenerationID, why string)
	// Warn is called with each warning about a generation's fold, and with "" when this node stops folding it.
	Warn func(id crdt.GenerationID, what string)
	// Memory is charged for the events of a step and the rows of a transaction. It may be nil.
	Memory  budget.Memory
	Metrics *Metrics
	Meter   *meter.Meter // nil: no time is measured
	Logger  hclog.Logger
}

const (
	// checkEvery bounds how often the shard's state is checked for jobs and owners.
	checkEvery = 50 * time.Millisecond
	// sweepEvery is how often at most the owner looks for the tables of folds whose jobs are gone, among at most maxTables.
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
	runners *supervisor.Supervisor[crdt.GenerationID, *runner]
	maxRows int // bytes that a batch of keys may give

	// The constants, but in tests.
	commitBytes, orderedBytes uint64
	handoverWithin            time.Duration
}

// New returns the folding of a shard.
func New(c Config) *Folding {
	c.Logger = c.Logger.Named("fold").With("shard", c.Replica.Config().Shard)
	f := &Folding{c: c, maxRows: maxWaiting, commitBytes: commitBytes, orderedBytes: orderedBytes, handoverWithin: handoverWithin}
	f.runners = supervisor.New(supervisor.Config[crdt.GenerationID, *runner]{
		Changed: c.Replica.Reconfigured, Rest: checkEvery, Wanted: f.wanted, Start: f.supervised, Outdated: (*runner).outdated,
		Quiesce: func(ctx context.Context, r *runner, _ func()) error { return r.finish(ctx) },
	})
	return f
}

// Run folds while this node leads the shard: until ctx ends. It may be called again when it has returned.
func (f *Folding) Run(ctx context.Context, owner Owner) {
	f.owner = owner
	var sweeping sync.WaitGroup
	defer sweeping.Wait()
	sweeping.Go(func() { f.sweeps(ctx) })
	f.runners.Run(ctx)
}

// wanted lists the generations that are folds.
func (f *Folding) wanted() (list []crdt.GenerationID) {
	for _, g := range f.c.Replica.State().Generations() {
		if g.Plan.Needs().Owner {
			list = append(list, g.ID)
		}
	}
	return list
}

// supervised starts a fold's runner for the supervisor.
func (f *Folding) supervised(ctx context.Context, id crdt.GenerationID) (*runner, func()) {
	st := f.c.Replica.State()
	g := st.Generation(id)
	if g == nil {
		return nil, nil
	}
	r := f.start(ctx, g, ownEpoch(st))
	return r, func() {
		<-ctx.Done()
		r.stop()
	}
}

// outdated reports whether the epoch or the job's file has changed since the runner began.
func (r *runner) outdated() bool {
	st := r.c.Replica.State()
	g := st.Generation(r.id)
	return g == nil || g.Plan != r.job || ownEpoch(st) != r.epoch
}

// ownEpoch returns the epoch by which the region owns the shard, or 0.
func ownEpoch(st *shard.State) election.Epoch {
	if !st.Owns() {
		return 0
	}
	return st.Epoch()
}

// Hold stops folding and sending until release is called; the region calls it before it hands the shard over. When it returns nil, the
// owned log says which rows the sinks have, so the next owner sends none of them again. Call release after an error too.
func (f *Folding) Hold(ctx context.Context) (release func(), err error) { return f.runners.Hold(ctx) }

// withSnapshot calls do with a snapshot of the shard.
func (f *Folding) withSnapshot(do func(*shard.Snapshot) error) (err error) {
	snap, err := f.c.Replica.Snapshot()
	if err != nil {
		return fmt.Errorf("take a snapshot of the shard: %w", err)
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	return do(snap)
}

// errStale says that an entry was made from a stale state: an earlier entry, whose outcome nobody saw, was applied in
// between.
var errStale = errors.New("the stateful UDF's results were computed from state that has changed since; they are discarded and computed again")

// write appends an entry and returns its position.
func (f *Folding) write(ctx context.Context, op *ownedtable.Op, quorum bool) (election.EntryID, error) {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	b, err := f.owner.Write(ctx, op.Append(nil), quorum)
	if err != nil {
		return election.EntryID{}, fmt.Errorf("append to the shard's cross-region log: %w", err)
	}
	res, err := ownedtable.DecodeResult(b)
	switch {
	case err != nil:
	case res.Code == ownedtable.CompareFailed:
		err = errStale
	case res.Code != ownedtable.Applied:
		err = fmt.Errorf("the stateful UDF's results were not committed, and the attempt is retried: the cross-region replication log rejected the write with the code %v", res.Code)
	}
	return res.At, err
}

// sweeps removes what is left of the folds of deleted jobs, while the region owns the shard. If nothing is left, only a change of the
// shard's generations, its owned log or its owner can leave something.
func (f *Folding) sweeps(ctx context.Context) {
	for ctx.Err() == nil {
		changed := f.c.Replica.Reconfigured()
		if f.c.Replica.State().Ownership().Record.Unwritten() {
			_ = clock.Await(ctx, changed) // the loop ends with the context
			continue
		}
		if !clock.Sleep(ctx, clock.Next(sweepEvery)) {
			return
		}
		if changed = f.c.Replica.Reconfigured(); f.sweepAll(ctx) {
			_ = clock.Await(ctx, changed) // the loop ends with the context
		}
	}
}

// sweepAll removes all that it can, and reports whether this region has nothing left to remove.
func (f *Folding) sweepAll(ctx context.Context) (clean bool) {
	for f.c.Replica.State().Owns() {
		more, left, err := f.sweep(ctx)
		if err != nil && ctx.Err() == nil {
			f.c.Logger.Debug("the fold of a deleted job can't be removed", "error", err)
		}
		if !more {
			return !left && err == nil
		}
	}
	return true
}

// sweep removes as much as one entry may, and reports whether there was anything. left says that it has found the table of a generation
// that the shard doesn't have, even if the catalog has yet to end that generation.
func (f *Folding) sweep(ctx context.Context) (more, left bool, err error) {
	var op *ownedtable.Op
	err = f.withSnapshot(func(snap *shard.Snapshot) error {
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
			left = true
			var v *foldlog.View
			if v, err = foldlog.At(r, r.Held(), id); err == nil && f.c.Gone(id, v.Job) {
				op, err = v.Remove()
			}
		}
		return err
	})
	if err != nil || op == nil {
		return false, left, err
	}
	_, err = f.write(ctx, op, true)
	return err == nil, left, err
}
