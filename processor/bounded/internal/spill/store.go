// Package spill keeps slots in order, in memory up to a bound, and beyond it in temporary files. It is a merge sort that adds up the
// cells of equal slots.
package spill

import (
	"context"
	"errors"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// Limits bounds a Store, in bytes. With the zero value all stays in memory.
type Limits struct {
	Folder *Folder
	// Held is the size at which the slots in memory go to a file. While no file can be written, they stay until they reach MaxHeld.
	Held, MaxHeld int
	// Cell bounds the sum of a slot's cells, which is always in memory as a whole. Beyond it, the Store fails with a CellError.
	Cell int
}

// fanIn is how many files of one level are merged into one of the next.
const fanIn = 32

// slotBytes is what a slot takes in memory besides its key and cell.
const slotBytes = int(unsafe.Sizeof(crdt.Delta{}))

// Store takes slots, and then gives them back in order, each once. It is useless after an error, and not safe for concurrent use.
type Store struct {
	limits Limits
	runs   []run   // each at most half as long as the one before
	files  []*file // by falling level
	loose  run     // what Put has got, in no order
	block  []byte  // has the last keys and cells of those
	retry  int     // the size of the runs at which a write that failed is tried again
}

// run is slots in memory.
type run struct {
	slots []crdt.Delta
	bytes int
}

func runOf(slots []crdt.Delta) run {
	r := run{slots, len(slots) * slotBytes}
	for i := range slots {
		r.bytes += len(slots[i].Slot.Key) + len(slots[i].Cell)
	}
	return r
}

// New returns an empty store.
func New(limits Limits) *Store { return &Store{limits: limits} }

// Add takes slots that are in order. It keeps them, and nobody may change them.
func (s *Store) Add(ctx context.Context, slots []crdt.Delta) error {
	if len(slots) == 0 {
		return nil
	}
	s.runs = append(s.runs, runOf(slots))
	held := 0
	for _, r := range s.runs {
		held += r.bytes
	}
	if s.limits.Folder != nil && held >= max(s.limits.Held, s.retry) {
		err := s.mergeInto(ctx, 0, len(s.files))
		if err == nil {
			s.retry = 0
			return s.mergeFiles(ctx)
		}
		if held >= s.limits.MaxHeld || !errors.Is(err, ErrDisk) {
			return err
		}
		s.retry = min(2*held, s.limits.MaxHeld)
	}
	for n := len(s.runs); n > 1 && len(s.runs[n-2].slots) < 2*len(s.runs[n-1].slots); n-- {
		if err := s.mergeLast(); err != nil {
			return err
		}
	}
	return nil
}

// Put takes a copy of a slot, in any order. No slot may be put twice.
func (s *Store) Put(ctx context.Context, slot crdt.Slot, cell []byte) error {
	size := len(slot.Key) + len(cell)
	if cap(s.block)-len(s.block) < size {
		s.block = make([]byte, 0, max(blockBytes, size))
	}
	start := len(s.block)
	s.block = append(append(s.block, slot.Key...), cell...)
	slot.Key = s.block[start : start+len(slot.Key)]
	s.loose.slots = append(s.loose.slots, crdt.Delta{Slot: slot, Cell: s.block[start+len(slot.Key):]})
	s.loose.bytes += slotBytes + size
	if s.limits.Folder == nil || s.loose.bytes < s.limits.Held {
		return nil
	}
	return s.sortLoose(ctx)
}

func (s *Store) sortLoose(ctx context.Context) error {
	slots := s.loose.slots
	s.loose = run{}
	slices.SortFunc(slots, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
	return s.Add(ctx, slots)
}

// mergeLast makes one run of the last two.
func (s *Store) mergeLast() error {
	n := len(s.runs)
	slots, err := mergeRuns(s.runs[n-2].slots, s.runs[n-1].slots, s.limits.Cell)
	s.runs = slices.Replace(s.runs, n-2, n, runOf(slots))
	return err
}

// mergeFiles merges files, so that their number grows only with the logarithm of the slots.
func (s *Store) mergeFiles(ctx context.Context) error {
	for n := len(s.files); n >= fanIn && s.files[n-fanIn].level == s.files[n-1].level; n = len(s.files) {
		if err := s.mergeInto(ctx, s.files[n-1].level+1, n-fanIn); err != nil {
			return err
		}
	}
	return nil
}

// mergeInto replaces all runs, and the files from number first on, with a new file of that level. If it fails, they stay.
func (s *Store) mergeInto(ctx context.Context, level, first int) error {
	created, err := s.limits.Folder.create()
	if err != nil {
		return err
	}
	f := &file{File: created, level: level}
	if err := f.write(ctx, s.walk(first)); err != nil {
		s.limits.Folder.drop(created)
		return err
	}
	s.drop(first)
	s.files = append(s.files, f)
	return nil
}

// walk returns the slots of all runs, and of the files from number first on.
func (s *Store) walk(first int) *merged {
	var streams []rows.Stream
	for _, r := range s.runs {
		streams = append(streams, rows.NewSorted(r.slots))
	}
	for _, f := range s.files[first:] {
		streams = append(streams, f.cursor())
	}
	return merge(streams, s.limits.Cell)
}

// drop forgets all runs, and the files from number first on.
func (s *Store) drop(first int) {
	for _, f := range s.files[first:] {
		s.limits.Folder.drop(f.File)
	}
	s.runs, s.files = nil, slices.Delete(s.files, first, len(s.files))
}

// Walk returns all slots. It may be called again, but nothing may be added during a walk.
func (s *Store) Walk(ctx context.Context) rows.Stream {
	if err := s.sortLoose(ctx); err != nil {
		return &merged{err: err}
	}
	return s.walk(0)
}

// Cursors merges all slots into one run or file, and returns what opens cursors on that. Nothing may be added afterwards.
func (s *Store) Cursors(ctx context.Context) (rows.Store, error) {
	err := s.sortLoose(ctx)
	for err == nil && len(s.files) == 0 && len(s.runs) > 1 {
		err = s.mergeLast()
	}
	if err == nil && len(s.files)+len(s.runs) > 1 {
		err = s.mergeInto(ctx, 0, 0)
	}
	return func() ([]rows.Cursor, error) {
		switch {
		case len(s.files) > 0:
			return []rows.Cursor{s.files[0].cursor()}, nil
		case len(s.runs) > 0:
			return []rows.Cursor{rows.NewSorted(s.runs[0].slots)}, nil
		}
		return []rows.Cursor{rows.NewSorted(nil)}, nil
	}, err
}

// Close forgets all slots.
func (s *Store) Close() {
	s.drop(0)
	s.loose, s.block = run{}, nil
}
