package keyspace

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
)

// formatVersion is the version of everything that this package stores. A store of a newer one is refused.
const formatVersion = 1

// pebbleFormat is the database's own format version. Raise it only deliberately: older binaries can't read a newer one.
const pebbleFormat = pebble.FormatValueSeparation

// A seek reads one block of each file, so blocks are small. But writing one wakes another goroutine. So ingested files have larger ones,
// unless seeks are likely to miss the cache in them. So do indexes, which then seldom need a second level.
const blockBytes, largeBlockBytes, indexBlockBytes = 4 << 10, 16 << 10, 16 << 10

// smallCacheBytes is the size below which a cache is expected to miss the files of level 0.
const smallCacheBytes = compactSublevels * baseFileBytes

// A compaction of level 0 begins when compactSublevels of its files overlap, or when it has compactFiles. It rewrites what they overlap in
// the level below, so twice as many files halve that work. A seek pays for it: it looks into each file.
const compactSublevels, compactFiles = 12, 64

// baseFileBytes is the size of the files that such a compaction writes. The database lets it take neighbours along, up to 25 times that size.
// So it also takes the files of ascending keys, which seldom overlap, from as many writes as compactSublevels.
const baseFileBytes = 8 << 20

// baseLevelBytes returns the size up to which one level lies below level 0. A further level rewrites everything once more, which pays only
// if the state is a few times what a compaction takes from level 0. The least size is the database's default.
func baseLevelBytes(tableBytes int64) int64 { return max(64<<20, 2*compactSublevels*tableBytes) }

// manifestBytes is the size at which the database replaces the log of its files' changes with a list of the files. Each checkpoint copies
// that log and each start reads it, and by default it grows to 128 MiB.
const manifestBytes = 64 << 10

// ErrFormat marks a store written by a newer version of Watershed than this one.
var ErrFormat = errors.New("the state store was written in a newer format")

var (
	keyFormat  = []byte{rowSystem, 'f'} // formatVersion (4)
	keyApplied = []byte{rowSystem, 'i'} // applied index (8) | chain (16)
)

// engine is one open database. It closes when its last holder releases it.
type engine struct {
	fs          vfs.FS
	dir         string
	db          database
	splits      splits
	unflushed   unflushed
	horizons    horizons
	seeks       seekSampler
	waste       waste // only the merger uses it
	smallCache  bool
	large       *largeSlots
	ingestBytes int64
	fileOptions any           // the sstable.WriterOptions of files that are ingested
	compacted   chan struct{} // is woken at the end of each compaction
	seen        atomic.Uint64 // the highest sequence number at the merger's last pass
	refs        atomic.Int64
	dispose     atomic.Bool // remove the directory when it is closed
}

// engineOptions says how to open a database.
type engineOptions struct {
	fs             vfs.FS
	cache          *Cache
	pebbleMemtable uint64
	ingestBytes    int64
	largeBytes     int
	logger         hclog.Logger
	fatal          func(error)
	filed          chan struct{} // is woken when a flush or an ingestion has added files; may be nil
	sought         chan struct{} // see seekSampler.enough
	create         bool
	readOnly       bool
}

// openEngine opens the database in dir, held once, and checks that it is of a format this package reads.
func openEngine(dir string, o engineOptions) (*engine, error) {
	large := &largeSlots{bytes: cmp.Or(o.largeBytes, defaultLargeBytes)}
	opts := &pebble.Options{
		FS:                        bufferedFS{o.fs},
		Cache:                     blocksOf(o.cache),
		DisableWAL:                true,
		Merger:                    cellMerger(large),
		MemTableSize:              o.pebbleMemtable,
		FormatMajorVersion:        pebbleFormat,
		MaxManifestFileSize:       manifestBytes,
		L0CompactionThreshold:     2 * compactSublevels, // the database halves it
		L0CompactionFileThreshold: compactFiles,
		L0StopWritesThreshold:     maxSublevels,
		LBaseMaxBytes:             baseLevelBytes(int64(o.pebbleMemtable)),
		Logger:                    pebbleLogger{o.logger, o.fatal},
		ReadOnly:                  o.readOnly,
		ErrorIfExists:             o.create,
		ErrorIfNotExists:          !o.create,
	}
	opts.Levels[0].BlockSize = blockBytes // the other levels inherit both
	opts.Levels[0].IndexBlockSize = indexBlockBytes
	opts.TargetFileSizes[1] = baseFileBytes
	// Most fresh files expire or are compacted soon, so only what a compaction writes is compressed.
	compression := pebble.UniformDBCompressionSettings(sstable.SnappyCompression)
	compression.Levels[0] = sstable.NoCompression
	opts.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return compression })
	// The default scheduler checks ten times a second whether more compactions are allowed. Here that never changes, and
	// with a store for every shard it would keep waking an idle node.
	opts.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	// Without a log of the database's own, ingested files must not wait in memory behind a batch that is not flushed.
	opts.Experimental.DisableIngestAsFlushable = func() bool { return true }
	e := &engine{fs: o.fs, dir: dir, large: large, ingestBytes: o.ingestBytes, seeks: seekSampler{enough: o.sought}, compacted: make(chan struct{}, 1)}
	e.smallCache = opts.Cache == nil || opts.Cache.MaxSize() < smallCacheBytes
	opts.EventListener = listenerOf(e, o)
	opts.Experimental.SpanPolicyFunc = func(start []byte) (pebble.SpanPolicy, []byte, error) {
		return pebble.SpanPolicy{}, e.splits.fileEnd(start), nil
	}
	db, err := pebble.Open(dir, opts)
	if err != nil {
		return nil, fmt.Errorf("open database %s: %w", dir, err)
	}
	opts.EnsureDefaults()
	e.db = db
	e.fileOptions = opts.MakeWriterOptions(0, db.TableFormat())
	e.refs.Store(1)
	if o.create {
		err = db.Set(keyFormat, binary.BigEndian.AppendUint32(nil, formatVersion), pebble.NoSync)
		if err == nil {
			err = db.Flush()
		}
	} else {
		err = checkFormat(db)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open database %s: %w", dir, err), e.release())
	}
	return e, nil
}

// listenerOf returns what an engine does at the events of its database.
func listenerOf(e *engine, o engineOptions) *pebble.EventListener {
	return &pebble.EventListener{
		// A database that can't write stops its process: an fsync that failed is never retried, and another replica leads.
		BackgroundError: func(err error) { o.fatal(databaseError{err}) },
		DiskSlow: func(i pebble.DiskSlowInfo) {
			o.logger.Warn("disk is slow", "operation", i.OpType.String(), "path", i.Path, "for", i.Duration)
		},
		DataCorruption: func(i pebble.DataCorruptionInfo) { o.fatal(&DamageError{File: i.Path, Err: databaseError{i.Details}}) },
		FlushEnd: func(pebble.FlushInfo) {
			e.unflushed.reset()
			clock.Wake(o.filed)
		},
		TableIngested: func(pebble.TableIngestInfo) { clock.Wake(o.filed) },
		CompactionEnd: func(pebble.CompactionInfo) { clock.Wake(e.compacted) },
	}
}

func checkFormat(db *pebble.DB) error {
	b, err := getCopy(db, keyFormat)
	switch {
	case err != nil:
		return err
	case len(b) != 4:
		return fmt.Errorf("%w: the state store's format version is missing or malformed; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt)
	}
	if v := binary.BigEndian.Uint32(b); v > formatVersion {
		return fmt.Errorf("%w: version %d, and this build reads up to %d; upgrade watershed", ErrFormat, v, formatVersion)
	}
	return nil
}

// getCopy returns a copy of a key's value, nil if there is none.
func getCopy(r snapshot, key []byte) ([]byte, error) {
	b, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read a key of %d bytes: %w", len(key), err)
	}
	b = append([]byte{}, b...)
	return b, closer.Close()
}

// position is how far a store or a part of it has applied the replicated log.
type position struct {
	index uint64
	chain crdt.Hash
}

// readPosition returns the position of a database: zero if it never applied anything.
func readPosition(r snapshot) (p position, err error) {
	b, err := getCopy(r, keyApplied)
	if err != nil || b == nil {
		return p, err
	}
	if len(b) != 8+len(p.chain) {
		return p, fmt.Errorf("%w: the record of the applied Raft index has an invalid length of %d bytes; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt, len(b))
	}
	return position{binary.BigEndian.Uint64(b), crdt.Hash(b[8:])}, nil
}

// acquire keeps the database open until release. The caller must ensure that it is already held.
func (e *engine) acquire() *engine {
	e.refs.Add(1)
	return e
}

// release drops one reference to the database. The last one closes it and returns any error.
func (e *engine) release() error {
	if e.refs.Add(-1) > 0 {
		return nil
	}
	err := e.db.Close()
	if err == nil && e.dispose.Load() {
		err = e.fs.RemoveAll(e.dir)
	}
	if err != nil {
		return fmt.Errorf("close database %s: %w", e.dir, err)
	}
	return nil
}

// write commits frozen memtables, oldest first, in one batch or ingestion with their last one's position.
func (e *engine) write(tables []*memtable) error {
	e.splits.note(tables, e.ingestBytes)
	e.horizons.note(tables)
	// Each view freezes a memtable. If these were written apart, a busy slot would get an operand from each, for every read to merge.
	t, err := mergeMemtables(tables, false)
	if err != nil {
		return fmt.Errorf("merge tables: %w", err)
	}
	if e.ingests(t) {
		return e.ingest(t)
	}
	b := dbOf(e).NewBatchWithSize(int(min(1<<10+t.bytes, 1<<26)))
	if err := errors.Join(appendDeletions(b, t), appendSlots(e, b, t), appendMeta(b, t.meta), b.Set(keyApplied, t.position(), nil)); err != nil {
		return errors.Join(fmt.Errorf("build the state store's write batch up to Raft index %d: %w", t.last, err), b.Close())
	}
	e.unflushed.add(tables, t.meta)
	if err := b.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("commit the state store's write batch up to Raft index %d: %w", t.last, err)
	}
	return b.Close() // the next batch reuses its memory
}

// copyEnd returns the least key above those of a copy's slots up to a time.
func copyEnd(c Copy, time int64) []byte {
	prefix := appendCopy(nil, c)
	if time == crdt.MaxTime {
		return successor(prefix)
	}
	return appendTime(prefix, time+1)
}

func appendDeletions(b *pebble.Batch, t *memtable) error {
	for g := range t.dropped {
		from := appendGeneration(nil, g)
		if err := b.DeleteRange(from, successor(from), nil); err != nil {
			return err
		}
	}
	for c, ct := range t.copies {
		if !ct.isCut {
			continue
		}
		if err := b.DeleteRange(appendCopy(nil, c), copyEnd(c, ct.cut), nil); err != nil {
			return err
		}
	}
	return nil
}

// appendSlots appends what a frozen memtable added, in key order, which is fastest for the database.
func appendSlots(e *engine, b *pebble.Batch, t *memtable) error {
	for c, ct := range t.copies {
		for _, time := range slices.Sorted(maps.Keys(ct.times)) {
			if err := e.writeTime(ct.times[time], appendTime(appendCopy(nil, c), time), ct.inParts, batchWriter{b}); err != nil {
				return err
			}
		}
	}
	return nil
}

// slotWriter is a batch or a file of the database.
type slotWriter interface {
	Merge(key, value []byte) error
	Set(key, value []byte) error
	Delete(key []byte) error
}

type batchWriter struct{ batch *pebble.Batch }

func (w batchWriter) Merge(key, value []byte) error { return w.batch.Merge(key, value, nil) }
func (w batchWriter) Set(key, value []byte) error   { return w.batch.Set(key, value, nil) }
func (w batchWriter) Delete(key []byte) error       { return w.batch.Delete(key, nil) }

// writeTime hands each slot to w, and then the parts of the large ones, if they may have any. prefix is the key up to the tail.
func (e *engine) writeTime(tt *timeTable, prefix []byte, inParts bool, w slotWriter) error {
	key, value, parts := prefix, []byte(nil), []partRow(nil)
	err := eachSum(tt.all(), func(tail []byte, o operand) (err error) {
		key = append(key[:len(prefix)], tail...)
		if inParts && e.large.wantsParts(key, o.cell) {
			if parts, err = o.takeParts(parts, prefix, tail); err != nil {
				return err
			}
		}
		value = append(o.appendHead(value[:0]), o.cell...)
		switch {
		case !o.replaces:
			err = w.Merge(key, value)
		case o.deletes():
			err = w.Delete(key)
		default:
			err = w.Set(key, value)
		}
		return err
	})
	if err != nil {
		return err
	}
	return writeParts(parts, w)
}

func appendMeta(b *pebble.Batch, m *metaTable) error {
	for i := range m.cuts {
		if err := b.DeleteRange(m.cuts[i].from, m.cuts[i].to, nil); err != nil {
			return err
		}
	}
	return m.write(batchWriter{b})
}

// write hands each small value of a frozen memtable to w, in order.
func (m *metaTable) write(w slotWriter) error {
	return m.each(func(key, value []byte, deleted bool) error {
		if deleted {
			return w.Delete(key)
		}
		return w.Set(key, value)
	})
}
