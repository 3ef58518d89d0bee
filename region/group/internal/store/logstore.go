package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/group/internal/codec"
)

// LogStore holds the Raft logs of all groups of a node in one Pebble with a synced WAL. Groups that write at the same time share an
// fsync. Its methods may be called concurrently, but the writes of one shard by one goroutine at a time.
type LogStore struct {
	db       io.Closer // see dbOf
	dir      string
	memory   int // see OpenLogStore
	splits   *logSplits
	watchdog *Watchdog
	syncs    prometheus.Histogram
	rounds   rounds

	mu struct {
		sync.Mutex
		shards map[uint32]*ShardLog
	}
}

// dbOf returns a store's database. No field or method names a type of Pebble: every importer would then compile Pebble's
// generic code again.
func dbOf(s *LogStore) *pebble.DB { return s.db.(*pebble.DB) }

// OpenLogStore opens or creates the log store in dir. A nil fs is the disk. memory is the size of its cache, and of each of its
// tables in memory (default 16 MiB).
func OpenLogStore(dir string, fs vfs.FS, memory int64, logger hclog.Logger, dog *Watchdog) (*LogStore, error) {
	memory = cmp.Or(memory, 16<<20)
	opts := &pebble.Options{
		FS:                          fs,
		FormatMajorVersion:          pebbleFormat,
		Logger:                      pebbleLogger{logger: logger, watchdog: dog},
		MemTableSize:                uint64(memory), // what followers read is mostly still in here; the WAL keeps six of them
		MemTableStopWritesThreshold: 4,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       64,
		BytesPerSync:                1 << 20,
	}
	// Entries are cut off soon, and their size is bounded as it is: compressing them costs more than it saves.
	opts.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	// A compaction that drops a log's start also takes in its neighbours, if they are less than 25 files of this size. At Pebble's
	// own size those would be all the entries that the shard keeps.
	opts.TargetFileSizes[0] = memory / 8
	opts.TargetFileSizes[1] = memory / 8
	cache := pebble.NewCache(memory)
	defer cache.Unref()
	opts.Cache = cache
	// The default scheduler checks ten times a second whether more compactions are allowed, which never changes here.
	opts.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	splits := new(logSplits)
	opts.Experimental.SpanPolicyFunc = func(start []byte) (pebble.SpanPolicy, []byte, error) {
		return pebble.SpanPolicy{}, splits.fileEnd(start), nil
	}
	opts.EventListener = logEvents(logger, dog)
	there, err := pebble.Peek(dir, cmp.Or[vfs.FS](fs, vfs.Default))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("open log store: %w", err)
	}
	db, err := pebble.Open(dir, opts)
	if pebble.IsCorruptionError(err) {
		return nil, fmt.Errorf("open log store: %w: %s: %w", ErrLogDamaged, dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("open log store: %w", err)
	}
	if err := checkLogStore(db); err != nil {
		return nil, errors.Join(fmt.Errorf("open log store: %w", err), db.Close())
	}
	if there == nil || there.FormatMajorVersion < pebble.FormatWALSyncChunks {
		// A new database begins with a WAL of the oldest format, in which everything after a damaged record is treated as a
		// torn end and dropped. From the next one on the records say how far the file was synced, and damage is an error.
		if err := db.Flush(); err != nil {
			return nil, errors.Join(fmt.Errorf("open log store: %w", err), db.Close())
		}
	}
	s := &LogStore{db: db, dir: dir, memory: int(memory), splits: splits, watchdog: dog, syncs: prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "watershed_raft_sync_seconds", Help: "Time until what was written to Raft's log was on disk.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
	})}
	s.mu.shards = make(map[uint32]*ShardLog)
	return s, nil
}

// logEvents passes the database's failures, stalls and progress to the watchdog and the log.
func logEvents(logger hclog.Logger, dog *Watchdog) *pebble.EventListener {
	var writesWait atomic.Bool // for a flush or a compaction
	return &pebble.EventListener{
		// A failed flush or compaction is not repeated: the next one could count pages as written that are lost.
		BackgroundError: func(err error) { dog.fail(fmt.Errorf("log store background work: %w", err)) },
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			dog.fail(fmt.Errorf("%w: %s: %w", ErrLogDamaged, info.Path, info.Details))
		},
		DiskSlow: func(info pebble.DiskSlowInfo) {
			logger.Warn("disk is slow", "operation", info.OpType.String(), "path", info.Path, "duration", info.Duration)
		},
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) {
			writesWait.Store(true)
			logger.Warn("log store stalls writes", "reason", info.Reason)
		},
		WriteStallEnd: func() { writesWait.Store(false) },
		TableCreated: func(pebble.TableCreateInfo) {
			if writesWait.Load() {
				dog.progressed()
			}
		},
	}
}

// Syncs returns how long writes took until they were on disk.
func (s *LogStore) Syncs() prometheus.Collector { return s.syncs }

// Close closes the store. No group may use it any more.
func (s *LogStore) Close() error {
	if err := s.watchdog.err(); err != nil {
		return nil // a write may still hang in there; the process is on its way out
	}
	// What is in tables has checksums; at the end of a WAL damage and a torn write look alike.
	if err := errors.Join(dbOf(s).Flush(), dbOf(s).Close()); err != nil {
		return fmt.Errorf("close log store: %w", err)
	}
	return nil
}

// Shard returns the log of one shard, the same value for every call.
func (s *LogStore) Shard(shard uint32) (*ShardLog, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l, ok := s.mu.shards[shard]; ok {
		return l, nil
	}
	l := &ShardLog{store: s, shard: shard}
	if err := s.watchdog.read("open log", l.load); err != nil {
		return nil, fmt.Errorf("open log of shard %d: %w", shard, err)
	}
	s.mu.shards[shard] = l
	s.splits.shards.Add(1)
	return l, nil
}

// FirstIndex returns the first index that the shard's log holds, 0 when it is empty.
func (s *LogStore) FirstIndex(shard uint32) (uint64, error) {
	l, err := s.Shard(shard)
	if err != nil {
		return 0, err
	}
	return l.FirstIndex()
}

// Read returns the command at index of the shard's log. It is not ok if the log does not reach that index, or if the entry is one of
// Raft's own. The caller makes sure that the entry is committed.
func (s *LogStore) Read(shard uint32, index uint64) (command []byte, ok bool, err error) {
	l, err := s.Shard(shard)
	if err != nil {
		return nil, false, err
	}
	var entry raft.Log
	switch err := l.GetLog(index, &entry); {
	case errors.Is(err, raft.ErrLogNotFound):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	return entry.Data, entry.Type == raft.LogCommand, nil
}

// ShardLog is the log of one shard. It is a raft.LogStore without gaps.
type ShardLog struct {
	store *LogStore
	shard uint32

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
		if err := codec.DecodeEntry(iter.Value(), &entry); err != nil {
			return err
		}
		l.mu.lastTerm = entry.Term
	}
	return iter.Error()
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
	l.mu.RLock()
	within := index >= l.mu.first && index <= l.mu.last && l.mu.last != 0
	recent := within && l.mu.tail.get(index, entry)
	l.mu.RUnlock()
	if !within {
		return raft.ErrLogNotFound
	}
	if recent {
		return nil
	}
	err := l.store.watchdog.read("read log entry", func() error { return l.read(index, entry) })
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return fmt.Errorf("read log entry %d of shard %d: %w", index, l.shard, err)
	}
	return err
}

func (l *ShardLog) read(index uint64, entry *raft.Log) error {
	var key [logKeySize]byte
	value, closer, err := dbOf(l.store).Get(appendLogKey(key[:0], l.shard, index))
	if errors.Is(err, pebble.ErrNotFound) {
		return raft.ErrLogNotFound // not wrapped: Raft compares it
	}
	if err != nil {
		return err
	}
	defer closer.Close()
	if err := codec.DecodeEntry(bytes.Clone(value), entry); err != nil {
		return err
	}
	entry.Index = index
	return nil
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
		return fmt.Errorf("store log entry %d of shard %d: the last one is %d", entries[0].Index, l.shard, last)
	}
	size := 0
	for i, entry := range entries {
		if entry.Index != entries[0].Index+uint64(i) {
			return fmt.Errorf("store log entries of shard %d: %d follows %d", l.shard, entry.Index, entries[i-1].Index)
		}
		size += logKeySize + codec.EntrySize(entry) + 16
	}
	if err := l.write(entries, size); err != nil {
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

// write makes entries of about size bytes durable.
func (l *ShardLog) write(entries []*raft.Log, size int) error {
	if size <= maxRoundWrite {
		return l.writeInRound(entries)
	}
	l.burst.Swap(nil).Arrive(nil)
	// Pebble replaces a buffer that is smaller than the next power of two, and by itself reuses none above 1 MiB.
	batch := dbOf(l.store).NewBatchWithSize(1<<bits.Len(uint(size+batchHead)), pebble.WithMaxRetainedSizeBytes(l.store.memory/2))
	if err := appendEntries(batch, l.shard, entries); err != nil {
		return l.store.watchdog.fail(err)
	}
	return commit(l.store, "store log entries", batch)
}

func appendEntries(batch *pebble.Batch, shard uint32, entries []*raft.Log) error {
	for _, entry := range entries {
		op := batch.SetDeferred(logKeySize, codec.EntrySize(entry))
		appendLogKey(op.Key[:0], shard, entry.Index)
		codec.PutEntry(op.Value, entry)
		if err := op.Finish(); err != nil {
			return fmt.Errorf("store log entries: %w", err)
		}
	}
	return nil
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
		return fmt.Errorf("delete log entries %d to %d of shard %d: would leave a gap in %d to %d", low, high, l.shard, first, last)
	}
	// The bounds move before the entries go, so that no reader mistakes a deleted entry for a hole; a write that fails ends
	// the process.
	l.mu.Lock()
	l.mu.tail = tailCache{}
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
		return l.store.watchdog.fail(fmt.Errorf("delete log entries: %w", err))
	}
	return commit(l.store, "delete log entries", batch)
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
