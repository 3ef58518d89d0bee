package store

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
)

// ShardLog is the log of one shard. It is a raft.LogStore without gaps.
type ShardLog struct {
	store *LogStore
	shard uint32

	segments segments

	burst   atomic.Pointer[clock.Burst] // that its next write is expected in
	inRound atomic.Bool
	onRound atomic.Pointer[func(*clock.Burst)] // see AfterRounds

	mu struct {
		sync.RWMutex
		first, last uint64 // bounds of what is stored, both 0 when nothing is
		lastTerm    uint64 // of the entry at last, 0 if unknown
		tail        tailCache
	}
}

var (
	_ raft.LogStore          = (*ShardLog)(nil)
	_ raft.MonotonicLogStore = (*ShardLog)(nil)
)

func (l *ShardLog) load() error {
	iter, err := dbOf(l.store).NewIter(&pebble.IterOptions{
		LowerBound: appendShardKey(nil, l.shard),
		UpperBound: upperBound(l.shard, math.MaxUint64),
	})
	if err != nil {
		return err
	}
	defer iter.Close()
	if iter.First() {
		l.mu.first, err = logIndexOf(iter.Key())
		if err != nil {
			return err
		}
	}
	if iter.Last() {
		l.mu.last, err = logIndexOf(iter.Key())
		if err != nil {
			return err
		}
		var entry raft.Log
		if _, err := decodeRecord(iter.Value(), &entry); err != nil {
			return err
		}
		l.mu.lastTerm = entry.Term
	}
	if err := iter.Error(); err != nil {
		return err
	}
	return l.segments.load(l.mu.first, l.mu.last)
}

// IsMonotonic is true: entries follow one another without a gap.
func (l *ShardLog) IsMonotonic() bool { return true }

// FirstIndex returns the first index stored, 0 when there is none.
func (l *ShardLog) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.first, nil
}

// LastIndex returns the last index stored, 0 when there is none.
func (l *ShardLog) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.last, nil
}

// LastTerm returns the term of the last entry stored, 0 where that is not known: there is none, or a conflicting tail was
// just dropped.
func (l *ShardLog) LastTerm() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.lastTerm
}

// GetLog fills entry with what is stored at index, or returns raft.ErrLogNotFound. Its data must not be changed.
func (l *ShardLog) GetLog(index uint64, entry *raft.Log) error {
	_, err := l.get(index, entry, true)
	return err
}

// GetHead is GetLog, but reads no segment. It returns the size of the data that it has therefore left out.
func (l *ShardLog) GetHead(index uint64, entry *raft.Log) (unread int, err error) {
	return l.get(index, entry, false)
}

func (l *ShardLog) get(index uint64, entry *raft.Log, whole bool) (unread int, err error) {
	l.mu.RLock()
	within := index >= l.mu.first && index <= l.mu.last && l.mu.last != 0
	recent := within && l.mu.tail.get(index, entry)
	l.mu.RUnlock()
	if !within {
		return 0, raft.ErrLogNotFound
	}
	if recent {
		return 0, nil
	}
	return l.getStored(index, entry, whole)
}

// getStored is get without the entries in memory. Damage ends the process.
func (l *ShardLog) getStored(index uint64, entry *raft.Log, whole bool) (unread int, err error) {
	var at place
	err = l.store.watchdog.read("read log entry", func() (err error) {
		l.segments.reading.RLock()
		defer l.segments.reading.RUnlock()
		if at, err = l.readRecord(index, entry); err == nil && whole && at != (place{}) {
			entry.Data, err = l.segments.read(at)
		}
		return err
	})
	switch {
	case errors.Is(err, ErrLogDamaged):
		return 0, l.store.watchdog.fail(err)
	case errors.Is(err, raft.ErrLogNotFound):
		return 0, err
	case err != nil:
		return 0, fmt.Errorf("read Raft log entry %d of shard %d: %w", index, l.shard, err)
	}
	return max(int(at.size)-len(entry.Data), 0), nil
}

func (l *ShardLog) readRecord(index uint64, entry *raft.Log) (place, error) {
	var key [logKeySize]byte
	value, closer, err := dbOf(l.store).Get(appendLogKey(key[:0], l.shard, index))
	if errors.Is(err, pebble.ErrNotFound) {
		return place{}, raft.ErrLogNotFound // not wrapped: Raft compares it
	}
	if err != nil {
		return place{}, err
	}
	defer closer.Close()
	entry.Index = index
	return decodeRecord(bytes.Clone(value), entry)
}

// StoreLog stores one entry durably.
func (l *ShardLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries that follow the last one stored. They are durable when it returns nil; when it doesn't, the
// process is about to end (see watchdog).
func (l *ShardLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	l.mu.RLock()
	last := l.mu.last
	l.mu.RUnlock()
	if last != 0 && entries[0].Index != last+1 {
		return fmt.Errorf("internal error: Raft log entry %d of shard %d does not directly follow the last stored entry, %d", entries[0].Index, l.shard, last)
	}
	for i, entry := range entries {
		if entry.Index != entries[0].Index+uint64(i) {
			return fmt.Errorf("internal error: Raft log entries of shard %d are not consecutive: %d follows %d", l.shard, entry.Index, entries[i-1].Index)
		}
	}
	if err := l.write(entries); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.first == 0 {
		l.mu.first = entries[0].Index
	}
	l.mu.last, l.mu.lastTerm = entries[len(entries)-1].Index, entries[len(entries)-1].Term
	l.mu.tail.add(entries, l.store.tailLimit())
	return nil
}

// batchHead is more than what a batch takes beside its entries.
const batchHead = 64

// write makes entries durable.
func (l *ShardLog) write(entries []*raft.Log) error {
	records := recordsOf(entries)
	if wantsSegment(records) {
		l.burst.Swap(nil).Arrive(nil)
		if err := l.writeSegment(records); err != nil {
			return err
		}
	}
	size := batchBytes(records)
	if size <= maxRoundWrite {
		return l.writeInRound(records)
	}
	l.burst.Swap(nil).Arrive(nil)
	// Pebble replaces a buffer that is smaller than the next power of two, and by itself reuses none above 1 MiB.
	batch := dbOf(l.store).NewBatchWithSize(1<<bits.Len(uint(size+batchHead)), pebble.WithMaxRetainedSizeBytes(l.store.memory/2))
	if err := appendRecords(batch, l.shard, records); err != nil {
		return l.store.watchdog.fail(err)
	}
	return commit(l.store, "store log entries", batch)
}

// wantsSegment reports whether records have enough data for a segment to be worth its fsync.
func wantsSegment(records []record) bool {
	size := 0
	for _, r := range records {
		if fitsSegment(r.entry) {
			size += len(r.entry.Data)
		}
	}
	return size > maxRoundWrite
}

func (l *ShardLog) writeSegment(records []record) error {
	defer prometheus.NewTimer(l.store.syncs).ObserveDuration()
	defer l.store.watchdog.progressed() // the writes of other shards queue at the same disk
	return l.store.watchdog.do("store log entries", func() error { return l.segments.write(records) })
}

// DeleteRange drops the entries from low to high, both included: from the log's start (compaction), to its end (a
// follower's conflicting tail), or all. A range in the middle would leave a gap and is refused.
func (l *ShardLog) DeleteRange(low, high uint64) error {
	l.mu.RLock()
	first, last := l.mu.first, l.mu.last
	l.mu.RUnlock()
	if last == 0 || high < first || low > last || low > high {
		return nil
	}
	if low > first && high < last {
		return fmt.Errorf("internal error: deleting Raft log entries %d to %d of shard %d would leave a gap in the log, which has entries %d to %d", low, high, l.shard, first, last)
	}
	// The bounds move before the entries go, so that no reader mistakes a deleted entry for a hole; a write that fails ends
	// the process.
	l.mu.Lock()
	if high >= last {
		l.mu.tail = tailCache{}
	}
	switch {
	case low <= first && high >= last:
		l.mu.first, l.mu.last, l.mu.lastTerm = 0, 0, 0
	case low <= first:
		l.mu.first = high + 1
	default:
		l.mu.last, l.mu.lastTerm = low-1, 0 // the leader's entries follow at once
	}
	l.mu.Unlock()
	batch := dbOf(l.store).NewBatch()
	if err := batch.DeleteRange(appendLogKey(nil, l.shard, low), upperBound(l.shard, high), nil); err != nil {
		return l.store.watchdog.fail(fmt.Errorf("delete Raft log entries: %w", err))
	}
	if err := commit(l.store, "delete log entries", batch); err != nil {
		return err
	}
	l.store.erasure.done.Store(false)
	return l.store.watchdog.do("delete log segments", func() error { return l.segments.drop(low, high) })
}

func commit(s *LogStore, what string, batch *pebble.Batch) error {
	return s.watchdog.do(what, func() error {
		durably := pebble.Sync
		began := time.Now()
		if err := batch.Commit(durably); err != nil {
			return err
		}
		s.syncs.Observe(time.Since(began).Seconds())
		return batch.Close()
	})
}
