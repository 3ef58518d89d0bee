package keyspace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Verify reads every table of the store and checks its blocks against their checksums. pace limits the rate: it is called
// after every read with the number of bytes, and an error from it ends the pass. Damage is reported to Fatal, as always,
// and returned.
func (s *Store) Verify(ctx context.Context, pace func(ctx context.Context, bytes int) error) error {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return err
	}
	e := s.mu.engine.acquire()
	s.mu.Unlock()
	tables, err := liveTables(dbOf(e))
	if err == nil {
		err = VerifyTables(ctx, e.fs, e.dir, tables, pace)
	}
	err = errors.Join(err, e.release())
	if IsDamage(err) {
		s.fail(err)
	}
	return err
}

// TableNames returns the names of the files that hold the store's content now. A checkpoint has them under the same names.
func (s *Store) TableNames() (names []string, err error) {
	err = s.withEngine(func(e *engine) (err error) {
		names, err = liveTables(dbOf(e))
		return err
	})
	return names, err
}

// liveTables returns the names of the tables that belong to a database; others in its directory may be half written.
func liveTables(db *pebble.DB) ([]string, error) {
	levels, err := db.SSTables()
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	var names []string
	for _, level := range levels {
		for _, t := range level {
			names = append(names, fmt.Sprintf("%06d.sst", uint64(t.BackingSSTNum)))
		}
	}
	return names, nil
}

// VerifyTables is Verify for tables of any database, by their names in its directory. Those that are deleted meanwhile are
// skipped. Damage is a *DamageError.
func VerifyTables(ctx context.Context, fsys vfs.FS, dir string, names []string,
	pace func(ctx context.Context, bytes int) error) error {
	for _, name := range names {
		err := verifyTable(ctx, fsys, fsys.PathJoin(dir, name), pace)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// pacedFile throttles reads of a file.
type pacedFile struct {
	vfs.File
	ctx  context.Context
	pace func(ctx context.Context, bytes int) error
	err  error // of pace
}

// ReadAt implements io.ReaderAt.
func (f *pacedFile) ReadAt(p []byte, at int64) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	n, err := f.File.ReadAt(p, at)
	f.err = f.pace(f.ctx, n)
	if f.err != nil {
		return n, f.err
	}
	return n, err
}

func verifyTable(ctx context.Context, fsys vfs.FS, path string, pace func(ctx context.Context, bytes int) error) error {
	file, err := fsys.Open(path)
	if err != nil {
		return err
	}
	paced := &pacedFile{File: file, ctx: ctx, pace: pace}
	readable, err := sstable.NewSimpleReadable(paced)
	if err != nil {
		return errors.Join(fmt.Errorf("verify %s: %w", path, err), file.Close())
	}
	err = checkTable(ctx, readable)
	if err == nil || paced.err != nil || ctx.Err() != nil {
		return errors.Join(paced.err, ctx.Err())
	}
	return &DamageError{File: path, Err: err}
}

// checkTable compares a table's blocks with their checksums, and closes it.
func checkTable(ctx context.Context, memtable objstorage.Readable) error {
	options := &pebble.Options{}
	options.EnsureDefaults()
	read := options.MakeReaderOptions()
	read.Mergers = map[string]*pebble.Merger{mergerName: cellMerger(new(largeSlots))}
	r, err := sstable.NewReader(ctx, memtable, read)
	if err != nil {
		return errors.Join(err, memtable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}
