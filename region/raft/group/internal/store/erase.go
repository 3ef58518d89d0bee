package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// reusedWALs is more than the number of WAL files that the database takes turns with.
const reusedWALs = 8

// erasure is what a LogStore needs to remove every trace of the entries that it has dropped.
type erasure struct {
	last   atomic.Int64 // when it last looked, in nanoseconds since 1970; 0 before that
	done   atomic.Bool  // no entry was dropped since the last one
	active atomic.Bool
}

// walFS lets the database reuse its WAL files, except during an erasure. A reused file keeps its old content beyond what is written again.
type walFS struct {
	vfs.FS
	erasure *erasure
}

// ReuseForWrite implements vfs.FS.
func (f walFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if !f.erasure.active.Load() {
		return f.FS.ReuseForWrite(old, name, category)
	}
	if err := f.Remove(old); err != nil {
		return nil, err
	}
	return f.Create(name, category)
}

// EraseEvery removes dropped entries from the database's tables and WAL files, if it has not done so for an interval. The database
// itself does that only as it is written to.
func (s *LogStore) EraseEvery(ctx context.Context, now time.Time, interval time.Duration) (err error) {
	e := s.erasure
	last := e.last.Load()
	if now.Sub(time.Unix(0, last)).Abs() < interval || !e.last.CompareAndSwap(last, now.UnixNano()) || last == 0 || e.done.Swap(true) {
		return nil
	}
	e.active.Store(true)
	defer e.active.Store(false)
	for i := 0; i < reusedWALs && err == nil; i++ {
		err = dbOf(s).Flush()
	}
	for _, l := range s.logs() {
		err = errors.Join(err, l.compactDropped(ctx))
	}
	if err != nil {
		e.done.Store(false)
		return fmt.Errorf("erase dropped Raft log entries: %w", err)
	}
	return nil
}

// Shrink frees the space of the dropped entries, if they take as much as a table in memory.
func (l *ShardLog) Shrink(ctx context.Context) error {
	first, _ := l.FirstIndex()
	size, err := l.tableBytesBefore(first)
	if err != nil || size < int64(l.store.memory) {
		return err
	}
	return l.compactDropped(ctx)
}

func (l *ShardLog) compactDropped(ctx context.Context) error {
	first, _ := l.FirstIndex()
	if first == 0 {
		return dbOf(l.store).Compact(ctx, appendShardKey(nil, l.shard), upperBound(l.shard, 1<<64-1), false)
	}
	return dbOf(l.store).Compact(ctx, appendShardKey(nil, l.shard), appendLogKey(nil, l.shard, first), false)
}

func (l *ShardLog) tableBytesBefore(index uint64) (int64, error) {
	size, err := dbOf(l.store).EstimateDiskUsage(appendShardKey(nil, l.shard), appendLogKey(nil, l.shard, index))
	return int64(size), err
}

// BytesBefore estimates what dropping the entries before an index would free.
func (l *ShardLog) BytesBefore(index uint64) (int64, error) {
	first, _ := l.FirstIndex()
	if index <= first {
		return 0, nil
	}
	size, err := dbOf(l.store).EstimateDiskUsage(appendLogKey(nil, l.shard, first), appendLogKey(nil, l.shard, index))
	if err != nil {
		return 0, err
	}
	for _, x := range l.segments.all() {
		if x.last >= index {
			break
		}
		switch info, err := l.store.fs.Stat(l.segments.path(x.name)); {
		case err == nil:
			size += uint64(info.Size())
		case !errors.Is(err, fs.ErrNotExist): // else it was dropped meanwhile
			return 0, err
		}
	}
	return int64(size), nil
}
