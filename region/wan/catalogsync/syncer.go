// Package catalogsync keeps a region's catalog and the owned log of shard 0 equal. In the owner it decides catalog commands, and writes
// their entries to the log. In every region it merges what the log has confirmed, and offers the owner what the log lacks.
package catalogsync

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cataloglog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// Replica is this node's replica of shard 0; *replica.Replica is one.
type Replica interface {
	Config() *shard.Config
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Reconfigured() <-chan struct{}
	Linearizable(context.Context) error
	Propose(context.Context, shard.Command) (shard.Result, error)
}

// Log is the owned log of shard 0; *owner.Shard is it.
type Log interface {
	Standing() owner.Standing
	WriteCatalog(ctx context.Context, entry []byte) ([]byte, error)
}

// Options says what a Syncer works on.
type Options struct {
	Replica Replica
	Log     Log
	// Submit sends a command to the Syncer of the region that owns shard 0, which may be this one.
	Submit func(context.Context, shard.Command) (shard.Result, error)
	Logger hclog.Logger
}

// Syncer works while its node leads shard 0. It is safe for concurrent use.
type Syncer struct {
	o Options

	turn       *semaphore.Weighted // guards the fields below, and is held from a decision until its entries are merged
	cursor     cataloglog.Cursor
	logged     map[crdt.GenerationID]bool // the entries before the cursor, all of which the catalog has
	hasRead    bool                       // the log was read at all
	incomplete clock.Signal               // when it is found to lack entries
}

// New returns a Syncer. Run drives it.
func New(o Options) *Syncer {
	return &Syncer{o: o, turn: semaphore.NewWeighted(1), logged: map[crdt.GenerationID]bool{}}
}

var (
	errNoQuorum = fmt.Errorf("%w: the region that owns the catalog does not reach a majority of the regions, so it takes no changes. "+
		"Try again when they are connected, or in a region that has taken over. If the others are lost, run `watershed owner force`", group.ErrUnavailable)
	errPending = fmt.Errorf("%w: a change of the catalog waits for other regions to confirm it, and takes effect if they do. "+
		"Check the connections between the regions, and try again", group.ErrIndefinite)
	errBusy = fmt.Errorf("%w: an earlier change of the catalog waits for other regions to confirm it. "+
		"Check the connections between the regions, and try again", group.ErrUnavailable)
	errOvertaken = fmt.Errorf("%w: another node has changed the catalog meanwhile; try again", group.ErrUnavailable)
)

var elsewhere = shard.Result{Code: shard.Elsewhere, Reason: "another region owns the registry"}

// Enter decides a catalog.Command, or takes a *catalog.Offer. It returns when no election can lose the entries, and this region's
// catalog has them. After group.ErrIndefinite they may or may not take effect.
func (r *Syncer) Enter(ctx context.Context, c shard.Command) (shard.Result, error) {
	if err := r.turn.Acquire(ctx, 1); err != nil {
		return shard.Result{}, fmt.Errorf("%w: an earlier change of the catalog is still being written: %w", group.ErrUnavailable, err)
	}
	defer r.turn.Release(1)
	if err := r.o.Replica.Linearizable(ctx); err != nil {
		return shard.Result{}, err
	}
	result, err := r.enter(ctx, c)
	if errors.As(err, new(*owner.NotOwnerError)) {
		return elsewhere, nil
	}
	return result, err
}

func (r *Syncer) enter(ctx context.Context, c shard.Command) (shard.Result, error) {
	standing := r.o.Log.Standing()
	pending, err := r.catchUp(ctx, standing.Safe)
	switch {
	case err != nil:
		return shard.Result{}, err
	case pending && catalog.OnlyAsks(c):
		return shard.Result{}, errBusy
	case pending: // also in a deposed owner, where this may be the second try of that very change
		return shard.Result{}, errPending
	case !r.o.Replica.State().Owns():
		return elsewhere, nil
	case standing.Bypasses:
		return r.decide(ctx, c, standing, r.merge)
	case !standing.Writes:
		return shard.Result{}, errNoQuorum
	}
	// No entry may enter the log before one that it rests on.
	if r.lacksAny() {
		if err := r.write(ctx, r.o.Replica.State().Catalog().All()); err != nil {
			return shard.Result{}, err
		}
	}
	return r.decide(ctx, c, standing, r.write)
}

// decide makes a command's entries, and has keep store them. The result of an Offer names the catalog's last entry.
func (r *Syncer) decide(ctx context.Context, sent shard.Command, standing owner.Standing,
	keep func(context.Context, []catalog.Entry) error,
) (shard.Result, error) {
	if offer, ok := sent.(*catalog.Offer); ok {
		err := keep(ctx, offer.Entries)
		return shard.Result{Code: shard.Applied, Generation: r.o.Replica.State().Catalog().LastID()}, err
	}
	c := sent.(catalog.Command)
	c.Raise(uint64(standing.Epoch))
	writer := catalog.Writer{Nonce: rand.Uint32()}
	entries, about, err := writer.Decide(c, r.o.Replica.State().Catalog(), r.o.Replica.Config().Deployment())
	if same, ok := errors.AsType[catalog.NoChange](err); ok {
		return shard.Result{Code: shard.Duplicate, Reason: same.Reason, Generation: about}, nil
	}
	if err != nil {
		return shard.Result{Code: shard.Refused, Reason: err.Error(), Generation: about}, nil
	}
	return shard.Result{Code: shard.Applied, Generation: about}, keep(ctx, entries)
}

// write appends those entries to the owned log that it lacks, and merges them.
func (r *Syncer) write(ctx context.Context, entries []catalog.Entry) error {
	for _, change := range catalog.Merges(r.unlogged(entries)) {
		var result ownedtable.Result
		for _, step := range r.cursor.Write(change) {
			raw, err := r.o.Log.WriteCatalog(ctx, step.Append(nil))
			if errors.Is(err, group.ErrIndefinite) {
				return errPending
			}
			if err == nil {
				result, err = ownedtable.DecodeResult(raw)
			}
			if err != nil {
				return err
			}
			if result.Code != ownedtable.Applied {
				return errOvertaken
			}
		}
		if _, err := r.catchUp(ctx, result.At.Position); err != nil {
			return fmt.Errorf("%w: %w", group.ErrIndefinite, err)
		}
	}
	return nil
}
