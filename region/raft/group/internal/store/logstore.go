package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// LogStore holds the Raft logs of all groups of a node in one Pebble with a synced WAL. Groups that write at the same time share an
// fsync. Its methods may be called concurrently, but the writes of one shard by one goroutine at a time.
type LogStore struct {
	db       io.Closer // see dbOf
	fs       vfs.FS
	dir      string
	memory   int // see OpenLogStore
	splits   *logSplits
	erasure  *erasure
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
	files := cmp.Or[vfs.FS](fs, vfs.Default)
	opts := &pebble.Options{
		FS:                          fs,
		FormatMajorVersion:          pebbleFormat,
		Logger:                      pebbleLogger{logger: logger, watchdog: dog},
		MemTableSize:                uint64(memory), // what followers read is mostly still in here; the WAL keeps six of them
		MemTableStopWritesThreshold: 4,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       64,
		BytesPerSync:                1 << 20,
		MaxManifestFileSize:         1 << 20, // a start reads all of it, and by default it grows to 128 MiB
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
	if fs == nil {
		opts.WithFSDefaults()
	}
	erasing := new(erasure)
	opts.FS = walFS{opts.FS, erasing}
	there, err := pebble.Peek(dir, files)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("open the Raft log store: %w", err)
	}
	db, err := pebble.Open(dir, opts)
	if pebble.IsCorruptionError(err) {
		return nil, fmt.Errorf("open the Raft log store: %w: %s: %w", ErrLogDamaged, dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("open the Raft log store: %w", err)
	}
	if err := checkLogStore(db); err != nil {
		return nil, errors.Join(fmt.Errorf("open the Raft log store: %w", err), db.Close())
	}
	if there == nil || there.FormatMajorVersion < pebble.FormatWALSyncChunks {
		// A new database begins with a WAL of the oldest format, in which everything after a damaged record is treated as a
		// torn end and dropped. From the next one on the records say how far the file was synced, and damage is an error.
		if err := db.Flush(); err != nil {
			return nil, errors.Join(fmt.Errorf("open the Raft log store: %w", err), db.Close())
		}
	}
	s := &LogStore{db: db, fs: files, dir: dir, memory: int(memory), splits: splits, erasure: erasing, watchdog: dog, syncs: prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "watershed_raft_sync_seconds", Help: "Time until what was written to Raft's log was on disk.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
	})}
	s.mu.shards = make(map[uint32]*ShardLog)
	return s, nil
}

// ReadLogStore opens the log store in dir for reading. Release closes it.
func ReadLogStore(dir string, fs vfs.FS, dog *Watchdog) (*LogStore, error) {
	logger := hclog.NewNullLogger()
	db, err := pebble.Open(dir, &pebble.Options{FS: fs, ReadOnly: true, Logger: pebbleLogger{logger: logger, watchdog: dog}, EventListener: logEvents(logger, dog)})
	if pebble.IsCorruptionError(err) {
		err = fmt.Errorf("%w: %s: %w", ErrLogDamaged, dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("read the Raft log store: %w", err)
	}
	if err := checkLogStore(db); err != nil && !errors.Is(err, pebble.ErrReadOnly) {
		return nil, errors.Join(fmt.Errorf("read the Raft log store: %w", err), db.Close())
	}
	s := &LogStore{db: db, fs: fs, dir: dir, splits: new(logSplits), watchdog: dog}
	s.mu.shards = make(map[uint32]*ShardLog)
	return s, nil
}

// logEvents passes the database's failures, stalls and progress to the watchdog and the log.
func logEvents(logger hclog.Logger, dog *Watchdog) *pebble.EventListener {
	var writesWait atomic.Bool // for a flush or a compaction
	return &pebble.EventListener{
		// A failed flush or compaction is not repeated: the next one could count pages as written that are lost.
		BackgroundError: func(err error) {
			dog.fail(fmt.Errorf("background flush or compaction of the Raft log store failed: %w", err))
		},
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
	if err := dbOf(s).Flush(); err != nil {
		return errors.Join(fmt.Errorf("close the Raft log store: %w", err), s.Release())
	}
	return s.Release()
}

// Release is Close without the flush, so it writes nothing. On a full disk the database panics in a flush.
func (s *LogStore) Release() error {
	if err := s.watchdog.err(); err != nil {
		return nil
	}
	err := dbOf(s).Close()
	for _, l := range s.logs() {
		err = errors.Join(err, l.segments.close())
	}
	if err != nil {
		return fmt.Errorf("close the Raft log store: %w", err)
	}
	return nil
}

// logs returns those that have been opened.
func (s *LogStore) logs() []*ShardLog {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.mu.shards))
}

// Shard returns the log of one shard, the same value for every call.
func (s *LogStore) Shard(shard uint32) (*ShardLog, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l, ok := s.mu.shards[shard]; ok {
		return l, nil
	}
	l := &ShardLog{store: s, shard: shard, segments: segments{fs: s.fs, dir: s.dir, shard: shard}}
	if err := s.watchdog.read("open log", l.load); err != nil {
		return nil, fmt.Errorf("open the Raft log of shard %d: %w", shard, err)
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
