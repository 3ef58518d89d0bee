package owner

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/cataloglog"
)

const (
	// sweepEvery is how often an owner looks for rows and sessions that are over.
	sweepEvery = time.Second
	// warnAheadEvery is how often an owner warns of a wall clock that is far ahead.
	warnAheadEvery = time.Minute
	// maxTables bounds how many tables each sweep checks for having been dropped.
	maxTables = 1 << 12
	// endOfTime is when every row with a time to live and every session is over, in Unix milliseconds.
	endOfTime = 1 << 62
)

// sweeps removes what is over in the shard's owned tables, while this leadership lasts and the region owns the shard: rows
// that have expired, sessions that have ended, rows of tables that were dropped.
func (l *leading) sweeps() {
	for l.awaitSweep() {
		for more := true; more && l.ctx.Err() == nil; {
			var err error
			if more, err = l.sweep(); err != nil && l.ctx.Err() == nil {
				l.logger.Debug("owned tables can't be swept", "error", err)
			}
		}
	}
}

// awaitSweep waits until the next sweep is due, and returns false when the leadership has ended. While there is nothing to sweep, that
// is after the next entry of the log.
func (l *leading) awaitSweep() bool {
	if l.shown.Load().Phase() != election.Owning || l.emptyAt == l.o.Replica.State().Ownership().Revision+1 {
		select {
		case <-l.logged:
		case <-clock.At(warnAheadEvery):
		case <-l.ctx.Done():
		}
	}
	return clock.Sleep(l.ctx, clock.Next(sweepEvery))
}

// sweep removes as much as one entry may, and says whether there was more.
func (l *leading) sweep() (more bool, err error) {
	if l.shown.Load().Phase() != election.Owning {
		return false, nil
	}
	_, ahead := l.o.Wall.NowAndSkew()
	if ahead > 0 && l.aheadAt.Add(warnAheadEvery).Before(time.Now()) {
		l.aheadAt = time.Now()
		l.logger.Warn("this node's wall clock is far ahead of those of all other regions: owned tables don't follow it", "by", ahead+maxApart)
	}
	if l.emptyAt == l.o.Replica.State().Ownership().Revision+1 {
		return false, nil
	}
	op, more, err := l.expired(l.o.Wall.Settled())
	if err != nil || len(op.Expired)+len(op.Sessions)+len(op.Dropped) == 0 {
		return false, err
	}
	ctx, cancel := context.WithTimeout(l.ctx, stepWithin)
	defer cancel()
	_, err = l.Write(ctx, op.Append(nil), false)
	return more && err == nil, err
}

// expired returns the rows and sessions that should be removed.
func (l *leading) expired(now time.Time) (op ownedtable.Op, more bool, err error) {
	snap, err := l.o.Replica.Snapshot()
	if err != nil {
		return op, false, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	r, err := snap.Owned()
	if err != nil {
		return op, false, err
	}
	if op, more, err = r.Sweep(now.UnixMilli(), now.Add(-l.o.SessionLife).UnixMilli()); err != nil || more {
		return op, more, err
	}
	tables, err := r.Tables(maxTables)
	if err != nil {
		return op, false, err
	}
	tables = slices.DeleteFunc(tables, func(id ownedtable.TableID) bool { return id == cataloglog.Table }) // it is never swept
	if len(tables) == 0 {
		all, _, err := r.Sweep(endOfTime, endOfTime)
		if err == nil && len(all.Expired)+len(all.Sessions) == 0 {
			l.emptyAt = snap.Ownership().Revision + 1
		}
		return op, false, err
	}
	for _, id := range tables {
		if !snap.Told().Dropped(table.ID(id)) {
			continue
		}
		op.Dropped, err = r.TableRows(id)
		if err != nil || len(op.Dropped) > 0 {
			return op, true, err
		}
	}
	return op, false, nil
}
