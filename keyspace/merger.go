package keyspace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The merger makes a pass over the files every passEvery. What the pass before has seen is cold. A store with manyFiles more than its
// bytes need also gets one whenever it has gained passFiles.
const (
	passEvery = 5 * time.Minute
	manyFiles = 40
	passFiles = 8
)

// bridgeFile is named as the files that the database removes when it opens, and apart from those of an ingestion.
const bridgeFile = "temporary.999999999.dbtmp"

// mergeColdFiles is the merger: the goroutine that merges and compresses cold files.
func (s *Store) mergeColdFiles(ctx context.Context) {
	timer := time.NewTimer(passEvery)
	defer timer.Stop()
	for fewest := s.spareFiles(); ; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-s.filed:
			files := s.spareFiles()
			if fewest = min(fewest, files); files < max(fewest+passFiles, manyFiles) {
				continue
			}
		}
		fewest = s.spareFiles()
		if err := s.mergePass(ctx); err != nil && ctx.Err() == nil {
			s.opts.Logger.Warn("cold files can't be merged yet", "error", err)
		}
		timer.Reset(passEvery)
	}
}

// spareFiles returns how many more files the database has than if all were merged.
func (s *Store) spareFiles() int64 {
	m, _ := s.Metrics() // a store that has failed has said so
	return m.Files - int64(m.DiskBytes/fileWorth)
}

// withEngine calls do with the store's database, which stays open meanwhile.
func (s *Store) withEngine(do func(*engine) error) error {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return err
	}
	e := s.mu.engine.acquire()
	s.mu.Unlock()
	return errors.Join(do(e), e.release())
}

// mergePass makes the merges that are due, in the order of their keys. From then on, what was written before it began is cold.
func (s *Store) mergePass(ctx context.Context) error {
	var (
		due    bool
		cold   uint64
		passed *engine
	)
	err := s.withEngine(func(e *engine) error {
		passed, cold = e, e.seen.Load()
		levels, newest, err := listFiles(e, cold)
		e.seen.Store(newest)
		_, due = pickColdMerge(levels, nil)
		return err
	})
	for after := []byte(nil); due && err == nil; {
		var made coldMerge
		waited := s.opts.Merges.spend(ctx, func() int64 {
			err = s.withEngine(func(e *engine) (err error) {
				if e == passed { // else a restore has replaced the files
					made, err = s.mergeNext(ctx, e, cold, after)
				}
				return err
			})
			return made.bytes
		})
		after, due, err = made.last, made.bytes > 0, errors.Join(err, waited)
	}
	return err
}

// mergeNext makes the first merge after a key, and returns it, or a zero one if there is none.
func (s *Store) mergeNext(ctx context.Context, e *engine, cold uint64, after []byte) (coldMerge, error) {
	levels, _, err := listFiles(e, cold)
	m, found := pickColdMerge(levels, after)
	if err != nil || !found {
		return coldMerge{}, err
	}
	budget := s.opts.Merges
	// The old files go only after the new ones are whole, and a compaction that runs out of space is fatal.
	if spare := budget.spare(); m.bytes > spare {
		budget.postponed.Add(1)
		return coldMerge{}, fmt.Errorf("compaction of the state store is postponed: it needs up to %d bytes of disk, and only %d are available; free some disk space", m.bytes, max(spare, 0))
	}
	if err := mergeFiles(ctx, e, m.keyRange); err != nil {
		return coldMerge{}, err
	}
	budget.merges.Add(1)
	budget.bytes.Add(uint64(m.bytes))
	return m, nil
}

// listFiles returns the database's files by level, and their highest sequence number. Files with none above cold are cold.
func listFiles(e *engine, cold uint64) (levels [][]tableFile, newest uint64, err error) {
	tables, err := dbOf(e).SSTables()
	if err != nil {
		return nil, 0, fmt.Errorf("list tables: %w", err)
	}
	levels = make([][]tableFile, len(tables))
	for i, level := range tables {
		for _, t := range level {
			newest = max(newest, uint64(t.LargestSeqNum))
			levels[i] = append(levels[i], tableFile{
				keyRange:     keyRange{t.Smallest.UserKey, t.Largest.UserKey},
				size:         int64(t.Size),
				content:      int64(t.TableStats.RawKeySize + t.TableStats.RawValueSize),
				uncompressed: t.TableStats.CompressionType == sstable.NoCompression,
				cold:         uint64(t.LargestSeqNum) <= cold,
			})
		}
	}
	return levels, newest, nil
}

// mergeFiles has the database rewrite the files of some keys. It compacts files of the lowest level only together with one above them, so
// it gets a bridge: a file that deletes the range keys there. A store has no range keys, so that changes nothing, and the compaction drops it.
func mergeFiles(ctx context.Context, e *engine, keys keyRange) error {
	end := append(slices.Clip(keys.last), 0)
	path := e.fs.PathJoin(e.dir, bridgeFile)
	file, err := e.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("begin a merge: %w", err)
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(file), fileOptionsOf(e))
	err = errors.Join(w.RangeKeyDelete(keys.first, end), w.Close())
	if err == nil {
		err = dbOf(e).Ingest(ctx, []string{path})
	}
	if err != nil {
		return fmt.Errorf("begin a merge: %w", errors.Join(err, e.fs.Remove(path)))
	}
	return dbOf(e).Compact(ctx, keys.first, end, false)
}
