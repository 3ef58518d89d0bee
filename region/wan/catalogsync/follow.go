package catalogsync

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cataloglog"
)

const (
	// lookEvery is the least time between two looks at the log, which writes to tables may change all the time.
	lookEvery = 10 * time.Millisecond
	// The pause before entries are offered again begins at offerSoon, and grows to offerSeldom.
	offerSoon, offerSeldom = 100 * time.Millisecond, 2 * time.Second
	// warnAfter is for how long the catalog may be unable to follow the log before that is logged.
	warnAfter = 10 * time.Second
)

// seen is what the last look has depended on.
type seen struct {
	revision uint64
	position uint64
}

func seenIn(st *shard.State) seen {
	return seen{st.Ownership().Revision, st.Catalog().Position()}
}

// Run follows the owned log until ctx ends. It is a task of shard 0's leader, in a region with data.
func (r *Syncer) Run(ctx context.Context) {
	var (
		last    seen
		failing time.Time // since when, or since it was last logged
	)
	for ctx.Err() == nil {
		changed, now := r.o.Replica.Reconfigured(), seenIn(r.o.Replica.State())
		if now == last {
			_ = clock.Await(ctx, changed) // the loop ends with the context
			continue
		}
		err := r.follow(ctx)
		if err == nil {
			last, failing = now, time.Time{}
			clock.Sleep(ctx, lookEvery)
			continue
		}
		if failing.IsZero() {
			failing = time.Now()
		} else if time.Since(failing) >= warnAfter {
			failing = time.Now()
			r.o.Logger.Warn("changes of the catalog do not reach this region; retrying", "error", err)
		}
		clock.Sleep(ctx, offerSoon)
	}
}

// follow merges what is safe in the log.
func (r *Syncer) follow(ctx context.Context) error {
	if err := r.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.turn.Release(1)
	_, err := r.catchUp(ctx, r.o.Log.Standing().Safe)
	return err
}

// catchUp merges the entries that the log has up to a position. pending says that it holds further ones.
func (r *Syncer) catchUp(ctx context.Context, safe election.Position) (pending bool, _ error) {
	entries, next, pending, err := r.read(safe)
	if err == nil {
		err = r.merge(ctx, entries)
	}
	if err != nil {
		return false, err
	}
	r.cursor, r.hasRead = next, true
	for _, e := range entries {
		r.logged[e.ID()] = true
	}
	if r.lacksAny() {
		r.incomplete.Send()
	}
	return pending, nil
}

// read returns the entries between the cursor and a position. It begins anew if the log was cut or replaced.
func (r *Syncer) read(safe election.Position) (entries []catalog.Entry, next cataloglog.Cursor, pending bool, err error) {
	snap, err := r.o.Replica.Snapshot()
	if err != nil {
		return nil, next, false, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	log, err := snap.Owned()
	if err != nil {
		return nil, next, false, err
	}
	held, err := log.At(log.Held())
	if err != nil {
		return nil, next, false, err
	}
	rows, err := log.At(safe)
	if err != nil {
		return nil, next, false, err
	}
	valid, err := r.cursor.Valid(held)
	if err != nil {
		return nil, next, false, err
	}
	if !valid {
		r.cursor, r.logged = cataloglog.Cursor{}, map[crdt.GenerationID]bool{}
	}
	entries, next, err = r.cursor.Read(rows)
	if err != nil {
		return nil, next, false, err
	}
	end, err := next.AtEnd(held)
	return entries, next, !end, err
}

// merge adds those entries to this region's catalog that it lacks.
func (r *Syncer) merge(ctx context.Context, entries []catalog.Entry) error {
	before := r.o.Replica.State().Catalog()
	lacking := lists.Filter(entries, func(e catalog.Entry) bool { return before.PositionOf(e.ID()) == 0 })
	for _, change := range catalog.Merges(lacking) {
		result, err := r.o.Replica.Propose(ctx, &change)
		if err != nil {
			return err
		}
		if !result.Code.Accepted() {
			return fmt.Errorf("internal error: shard 0 has not merged a change of the catalog: %v: %s", result.Code, result.Reason)
		}
	}
	for _, c := range r.o.Replica.State().Catalog().OpenConflicts() {
		if _, known := before.Conflict(c.ID); !known {
			r.o.Logger.Warn("two versions conflict, after `owner force` or a start from old disks. One is set aside with its state: "+
				"see `watershed conflicts list`", "of", c.Subject)
		}
	}
	return nil
}

// unlogged returns those entries that the log lacks, as far as it was read.
func (r *Syncer) unlogged(entries []catalog.Entry) []catalog.Entry {
	return lists.Filter(entries, func(e catalog.Entry) bool { return !r.logged[e.ID()] })
}
