package keyspace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// erasedFile, in a store's directory, has the time at which the last complete erasure began.
const erasedFile = "ERASED"

// eraseIfDue rewrites every file that may hold what was deleted or replaced, once in Options.EraseAfter. An erasure that is interrupted
// begins again, and passes over what it has done.
func (s *Store) eraseIfDue(ctx context.Context, now time.Time) error {
	if s.opts.EraseAfter <= 0 {
		return nil
	}
	last, err := s.lastErasure()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s.noteErasure(now)
	case err != nil:
		return err
	case !last.After(now) && now.Sub(last) < s.opts.EraseAfter:
		return nil
	}
	if _, err := s.awaitWritten(); err != nil {
		return err
	}
	if err := s.withEngine(func(e *engine) error { return s.erase(ctx, e) }); err != nil {
		return err
	}
	return s.noteErasure(now)
}

// lastErasure returns the zero time for a file that a crash has torn.
func (s *Store) lastErasure() (time.Time, error) {
	f, err := s.opts.FS.Open(s.opts.FS.PathJoin(s.opts.Dir, erasedFile))
	if err != nil {
		return time.Time{}, err
	}
	text, err := io.ReadAll(io.LimitReader(f, maxPointer))
	last, _ := time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	return last, errors.Join(err, f.Close())
}

func (s *Store) noteErasure(began time.Time) error {
	f, err := s.opts.FS.Create(s.opts.FS.PathJoin(s.opts.Dir, erasedFile), fileCategory)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, began.UTC().Format(time.RFC3339))
	return errors.Join(err, f.Sync(), f.Close())
}

// erase goes through the database's keys, one merge at a time.
func (s *Store) erase(ctx context.Context, e *engine) error {
	if err := dbOf(e).Flush(); err != nil {
		return err
	}
	untidy, err := untidyFiles(e)
	for after := []byte(nil); err == nil && !e.dispose.Load(); {
		var m coldMerge
		waited := s.opts.Merges.spend(ctx, func() int64 {
			var levels [][]tableFile
			if levels, _, err = listFiles(e, 0); err != nil {
				return 0
			}
			if m = pickErasure(levels, untidy, after); m.bytes == 0 {
				return 0
			}
			if err = s.opts.Merges.rewrite(m.bytes, func() error { return mergeFiles(ctx, e, m.keyRange) }); err != nil {
				return 0
			}
			return m.bytes
		})
		if after, err = m.last, errors.Join(err, waited); m.bytes == 0 {
			break
		}
	}
	return err
}

// untidyFiles returns the numbers of the files that have deletions, or versions which were kept for a view.
func untidyFiles(e *engine) (map[uint64]bool, error) {
	levels, err := dbOf(e).SSTables(pebble.WithProperties())
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	untidy := map[uint64]bool{}
	for _, level := range levels {
		for _, t := range level {
			if t.Virtual || t.Properties.NumDeletions > 0 || t.Properties.SnapshotPinnedKeys > 0 {
				untidy[uint64(t.FileNum)] = true
			}
		}
	}
	return untidy, nil
}

// pickErasure returns the first files after a key that are untidy or overlap another, or a zero merge. It takes them in the order of their
// ends, so a file that spans many others does not make one merge of them all.
func pickErasure(levels [][]tableFile, untidy map[uint64]bool, after []byte) (m coldMerge) {
	all := slices.Concat(levels...)
	slices.SortFunc(all, func(a, b tableFile) int { return bytes.Compare(a.last, b.last) })
	var size int64
	for _, f := range all {
		if bytes.Compare(f.last, after) <= 0 {
			continue
		}
		due := untidy[f.number] || slices.ContainsFunc(all, func(o tableFile) bool { return o.number != f.number && o.overlaps(f.keyRange) })
		if size >= maxMergeBytes || size > 0 && !due {
			break
		}
		if !due {
			continue
		}
		if size == 0 {
			m.keyRange = f.keyRange
		}
		m.keyRange, size = m.union(f.keyRange), size+f.size
	}
	if size == 0 {
		return m
	}
	if bytes.Compare(m.first, after) < 0 {
		m.first = after
	}
	m.bytes = sizeOf(rewritten(levels, m.keyRange))
	return m
}
