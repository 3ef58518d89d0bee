package owner

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/staging"
)

// stateBytes is the approximate chunk size of a state transfer.
const stateBytes = 1 << 20

// ErrNoState means that the state at the requested entry id is not available: the log has another history, or no longer reaches
// back that far.
var ErrNoState = errors.New("can't send a snapshot of the shard to another region: this region's log was truncated or has diverged, and lacks the requested entry. The other region asks again automatically")

// State hands out the state of the shard's owned tables at an entry id, with the digest of the whole beside each chunk. It reads
// what this node's replica holds.
func (s *Shard) State(ctx context.Context, at election.EntryID, send func(digest ownedtable.Digest, rows []byte) error) error {
	return s.readOwned(func(snap *shard.Snapshot, r *ownedtable.Reader) error {
		if !snap.Ownership().Record.Holds(at) || at.Position < r.Begins() {
			return fmt.Errorf("shard %d, log entry %v: %w", s.id, at, ErrNoState)
		}
		x, err := r.Export(at.Position)
		if err != nil {
			return err
		}
		for ctx.Err() == nil {
			rows, err := x.Next(stateBytes)
			if err != nil || rows == nil {
				return err
			}
			if err := send(x.Digest(), rows); err != nil {
				return err
			}
		}
		return context.Cause(ctx)
	})
}

// held reports whether the state that a message announces is already here, or is not needed. Otherwise it starts fetching
// the state, one at a time, and the message is delivered again afterwards. Senders repeat any other requests that arrive
// meanwhile.
func (l *leading) held(x incoming) (bool, error) {
	at, rec := x.message.EntryID, l.state.Record
	if l.witness() || rec.Holds(at) || at.Position <= rec.Confirmed || x.message.Epoch < rec.Promised {
		return true, nil
	}
	ok, err := l.staged(at)
	if ok || err != nil || !l.fetching.CompareAndSwap(false, true) {
		return ok, err
	}
	l.prover.Go(func() {
		defer l.fetching.Store(false)
		if err := l.fetch(x.from, at); err != nil {
			if l.ctx.Err() == nil {
				l.logger.Warn("the state of the owned tables could not be fetched", "from", x.from, "at", at, "error", err)
			}
			return
		}
		l.logger.Info("the state of the owned tables was taken over", "from", x.from, "at", at)
		l.offer(x)
	})
	return false, nil
}

func (l *leading) staged(at election.EntryID) (ok bool, err error) {
	err = l.readOwned(func(_ *shard.Snapshot, r *ownedtable.Reader) error {
		ok = r.Staged(at)
		return nil
	})
	return ok, err
}

// fetch downloads a state into a second copy.
func (l *leading) fetch(from crdt.RegionID, at election.EntryID) (err error) {
	propose := func(ctx context.Context, c shard.Command) (shard.Result, error) {
		ctx, cancel := context.WithTimeout(ctx, stepWithin)
		defer cancel()
		return l.o.Replica.Submit(ctx, c, shard.Encode(c))(ctx)
	}
	var c *staging.Copy // begun with the first chunk, which brings the digest
	defer func() {
		if err != nil && c != nil && l.ctx.Err() == nil {
			err = errors.Join(err, c.Abandon(l.ctx, &ownedlog.Unstage{Copy: c.Number}))
		}
	}()
	err = l.o.Regions.State(l.ctx, l.id, from, at, func(digest ownedtable.Digest, rows []byte) (err error) {
		if c == nil {
			if c, err = staging.Begin(l.ctx, propose, &ownedlog.Stage{EntryID: at, Digest: digest}); err != nil {
				return err
			}
		}
		return c.Add(l.ctx, &ownedlog.Chunk{Copy: c.Number, Number: c.Chunks, Rows: rows})
	})
	if err != nil {
		return err
	}
	if ok, err := l.staged(at); !ok {
		return errors.Join(fmt.Errorf("corrupt shard state received from region %s: the state does not match its digest (checksum). It is not installed, and the transfer is retried", from), err)
	}
	return nil
}
