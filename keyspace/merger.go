package keyspace

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The merger makes a pass over the files every passEvery. What the pass before has seen is cold. A store with manyFiles more than its
// bytes need also gets one whenever it has gained passFiles. In a backlog, those passes merge only to keep it below backlogFiles.
const (
	passEvery    = 5 * time.Minute
	manyFiles    = 40
	passFiles    = 8
	backlogFiles = 72
)

// bridgeFile is named as the files that the database removes when it opens, and apart from those of an ingestion.
const bridgeFile = "temporary.999999999.dbtmp"

// runMerger is the merger: the goroutine that merges and compresses cold files, those that make seeks slow, and those with deleted data.
func (s *Store) runMerger(ctx context.Context) {
	every := passEvery
	if s.opts.EraseAfter > 0 {
		every = min(every, s.opts.EraseAfter/8)
	}
	timer := time.NewTimer(every)
	defer timer.Stop()
	defer s.lost.Stop()
	for fewest := s.spareFiles(); ; {
		waits := s.waitsForBacklog
		select {
		case <-ctx.Done():
			return
		case <-s.sought:
			if err := s.mergeSought(ctx); err != nil && ctx.Err() == nil {
				s.opts.Logger.Warn("overlapping files can't be merged yet", "error", err)
			}
			continue
		case <-s.lost.C:
			if err := s.compactLosses(ctx); err != nil && ctx.Err() == nil {
				s.opts.Logger.Warn("the disk space of deleted state can't be freed yet", "error", err)
			}
			continue
		case <-timer.C:
			waits = never
		case <-s.filed:
			files := s.spareFiles()
			if fewest = min(fewest, files); files < max(fewest+passFiles, manyFiles) {
				continue
			}
		}
		fewest = s.spareFiles()
		if err := s.mergePass(ctx, waits); err != nil && ctx.Err() == nil {
			s.opts.Logger.Warn("cold files can't be merged yet", "error", err)
		}
		if err := s.eraseIfDue(ctx, time.Now()); err != nil && ctx.Err() == nil {
			s.opts.Logger.Warn("deleted state can't be erased from the disk yet", "error", err)
		}
		timer.Reset(every)
	}
}

// waitsForBacklog reports whether cold files should stay as they are for now.
func (s *Store) waitsForBacklog() bool {
	return s.opts.Merges.inBacklog(time.Now()) && s.spareFiles() < backlogFiles
}

func never() bool { return false }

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

// mergePass makes the merges that are due, in the order of their keys, until waits says to stop. From then on, what was written before it began is cold.
func (s *Store) mergePass(ctx context.Context, waits func() bool) error {
	var (
		due    bool
		cold   uint64
		soon   expiring
		passed *engine
	)
	err := s.withEngine(func(e *engine) error {
		passed, cold, soon = e, e.seen.Load(), e.horizons.forecast()
		levels, newest, err := listFiles(e, cold)
		e.seen.Store(newest)
		soon.spare(levels)
		_, due = pickColdMerge(levels, nil)
		return err
	})
	for after := []byte(nil); due && err == nil && !waits(); {
		var made coldMerge
		waited := s.opts.Merges.spend(ctx, func() int64 {
			err = s.withEngine(func(e *engine) (err error) {
				if e == passed { // else a restore has replaced the files
					made, err = s.mergeNext(ctx, e, cold, soon, after)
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
func (s *Store) mergeNext(ctx context.Context, e *engine, cold uint64, soon expiring, after []byte) (coldMerge, error) {
	levels, _, err := listFiles(e, cold)
	soon.spare(levels)
	m, found := pickColdMerge(levels, after)
	if err != nil || !found {
		return coldMerge{}, err
	}
	if err := s.opts.Merges.rewrite(m.bytes, func() error { return mergeFiles(ctx, e, m.keyRange) }); err != nil {
		return coldMerge{}, err
	}
	return m, nil
}

// mergeSought merges overlapping files that seeks have paid for, if there are any.
func (s *Store) mergeSought(ctx context.Context) (err error) {
	waited := s.opts.Merges.spend(ctx, func() (bytes int64) {
		err = s.withEngine(func(e *engine) (err error) {
			bytes, err = s.mergeWorst(ctx, e)
			return err
		})
		return bytes
	})
	return errors.Join(err, waited)
}

// mergeWorst is mergeSought in the store's turn. It returns the size of the files that it has rewritten.
func (s *Store) mergeWorst(ctx context.Context, e *engine) (int64, error) {
	levels, _, err := listFiles(e, 0)
	if err != nil {
		return 0, err
	}
	var key []byte
	e.waste, key = e.waste.charged(levels, e.seeks.take())
	if key == nil {
		return 0, nil
	}
	budget, price := s.opts.Merges, int64(seekPrice)
	if budget.inBacklog(time.Now()) {
		price = backlogSeekPrice
	}
	files := e.waste.paidFor(levels, key, price)
	if files == nil {
		return 0, nil
	}
	for _, f := range files { // so a merge that fails is not tried again at once
		delete(e.waste, f.number)
	}
	size := sizeOf(files)
	if err := budget.rewrite(size, func() error { return dbOf(e).Compact(ctx, key, keyRange{key, key}.end(), false) }); err != nil {
		return 0, err
	}
	return size, nil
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
				number:       uint64(t.FileNum),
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
	end := keys.end()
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
