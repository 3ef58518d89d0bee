package repair

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt/wire"
)

// blockBytes is about how much of a Spool is written or read at once.
const blockBytes = 32 << 10

// Spool is a list of entries that is written once, and then read in order. Beyond one block it lies in a file without a name, so
// a node that is killed leaves nothing behind. It must be closed.
type Spool struct {
	Dir string // for the file; "" for the system's

	file   *os.File
	size   int64
	blocks []block // in the file, since the last Cut
	tail   []byte  // the entries after them
}

type block struct {
	at   int64
	size int
	sum  uint64
}

// Add appends an entry.
func (s *Spool) Add(e *Entry) error {
	s.tail = binary.AppendVarint(e.Append(s.tail), e.Timestamp)
	s.tail = binary.AppendUvarint(s.tail, e.Intact)
	if len(s.tail) < blockBytes {
		return nil
	}
	if err := s.flush(); err != nil {
		return fmt.Errorf("write the temporary file of a sink repair: %w", err)
	}
	return nil
}

func (s *Spool) flush() (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp(s.Dir, "repair-*.tmp")
		if err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	if _, err := s.file.WriteAt(s.tail, s.size); err != nil {
		return err
	}
	s.blocks = append(s.blocks, block{s.size, len(s.tail), xxh3.Hash(s.tail)})
	s.size += int64(len(s.tail))
	s.tail = s.tail[:0]
	return nil
}

// Cut returns the entries that were added since the last Cut.
func (s *Spool) Cut() *Run {
	r := &Run{file: s.file, blocks: s.blocks}
	s.blocks = nil
	if len(s.tail) > 0 { // an empty one would keep a block's memory alive
		r.tail, s.tail = s.tail, nil
	}
	return r
}

// Close frees the file.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // nobody reads it again
	}
}

// Run reads a part of a Spool, until that is closed.
type Run struct {
	file   *os.File
	blocks []block
	tail   []byte
	reader wire.Reader
}

// More reports whether entries are left.
func (r *Run) More() bool { return len(r.reader.B) > 0 || len(r.blocks) > 0 || len(r.tail) > 0 }

// Next returns the next entry, which the caller may keep. There must be one.
func (r *Run) Next() (Entry, error) {
	if len(r.reader.B) == 0 {
		b, err := r.load()
		if err != nil {
			return Entry{}, fmt.Errorf("read the temporary file of a sink repair: %w", err)
		}
		r.reader = wire.Reader{B: b, Base: ErrEncoding}
	}
	e := readEntry(&r.reader)
	e.Timestamp = r.reader.Varint()
	e.Intact = r.reader.Uvarint()
	return e, r.reader.Err
}

func (r *Run) load() ([]byte, error) {
	if len(r.blocks) == 0 {
		b := r.tail
		r.tail = nil
		return b, nil
	}
	next := r.blocks[0]
	b := make([]byte, next.size)
	if _, err := r.file.ReadAt(b, next.at); err != nil {
		return nil, err
	}
	if xxh3.Hash(b) != next.sum {
		return nil, errors.New("can't compare a sink's rows with the job's results: checksum mismatch in a temporary file. The comparison is retried; check the node's disk")
	}
	r.blocks = r.blocks[1:]
	return b, nil
}
