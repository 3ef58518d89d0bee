package store

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

const (
	// segmentName has the shard, and the index of the first entry that was written to the file.
	segmentName = "%d-%d.segment"
	// segmentBytes is the size at which a segment is full.
	segmentBytes = 8 << 20
	// segmentSpan is the most time between the entries of a segment, since the last one keeps all on the disk.
	segmentSpan = time.Hour
	// minSegmentData is the least data that an entry has in a segment. Less is not worth a read of its own.
	minSegmentData = 4 << 10
)

// segments are the files with the data of one shard's large entries. The database alone says what the log holds: data is durable
// before a record points to it, and is removed after that record is durably gone.
type segments struct {
	fs    vfs.FS
	dir   string
	shard uint32

	// reading is shared from the read of a record to the read of its data, so a missing file is damage.
	reading sync.RWMutex

	mu struct {
		sync.Mutex
		list  []segment // in the order of their entries
		file  vfs.File  // of the last one, while it is appended to
		size  uint64    // of that file
		began time.Time // when it was created
	}
}

// segment is one file. No entry outside first to last needs it.
type segment struct{ name, first, last uint64 }

func (s *segments) path(name uint64) string {
	return s.fs.PathJoin(s.dir, fmt.Sprintf(segmentName, s.shard, name))
}

// load finds the segments of a log with these bounds, and removes those that a crash has left behind.
func (s *segments) load(first, last uint64) error {
	files, err := s.fs.List(s.dir)
	if err != nil {
		return err
	}
	var list []segment
	for _, file := range files {
		var shard uint32
		var name uint64
		if _, err := fmt.Sscanf(file, segmentName, &shard, &name); err == nil && file == fmt.Sprintf(segmentName, s.shard, name) {
			list = append(list, segment{name: name, first: name, last: math.MaxUint64})
		}
	}
	slices.SortFunc(list, func(a, b segment) int { return cmp.Compare(a.name, b.name) })
	for i := 1; i < len(list); i++ {
		list[i-1].last = list[i].first - 1
	}
	s.mu.list = list
	return errors.Join(s.drop(0, max(first, 1)-1), s.drop(last+1, math.MaxUint64))
}

// write makes the data of large entries durable, and notes its places in their records. At least one must be large.
func (s *segments) write(records []record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.mu.began) >= segmentSpan {
		if err := s.closeLocked(); err != nil {
			return err
		}
	}
	var pieces [][]byte
	var size uint64 // of the pieces
	for i := range records {
		entry := records[i].entry
		if !fitsSegment(entry) {
			continue
		}
		if s.mu.file == nil {
			if err := s.createLocked(entry.Index); err != nil {
				return err
			}
		}
		open := &s.mu.list[len(s.mu.list)-1]
		open.last = entry.Index
		records[i].place = place{
			segment: open.name, offset: s.mu.size + size, size: uint32(len(entry.Data)), sum: crc32.Checksum(entry.Data, codec.Castagnoli),
		}
		pieces = append(pieces, entry.Data)
		size += uint64(len(entry.Data))
	}
	end, err := writePages(s.mu.file, s.mu.size, pieces)
	if err != nil {
		return err
	}
	s.mu.size = end
	if err := s.mu.file.SyncData(); err != nil {
		return err
	}
	evict(s.mu.file.Fd())
	if s.mu.size >= segmentBytes {
		return s.closeLocked()
	}
	return nil
}

func fitsSegment(entry *raft.Log) bool { return len(entry.Data) >= minSegmentData }

// createLocked begins a segment. Syncing the folder also makes earlier removals durable, which load relies on.
func (s *segments) createLocked(index uint64) error {
	file, err := s.fs.Create(s.path(index), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	bypassCache(file.Fd())
	s.mu.file = file
	s.mu.size, s.mu.began = 0, time.Now()
	s.mu.list = append(s.mu.list, segment{name: index, first: index, last: index})
	return SyncDir(s.fs, s.dir)
}

func (s *segments) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closeLocked()
}

func (s *segments) closeLocked() error {
	file := s.mu.file
	if file == nil {
		return nil
	}
	s.mu.file = nil
	return file.Close()
}

// drop removes the files that only the entries from low to high have needed. These were at the log's start or at its end.
func (s *segments) drop(low, high uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	within := func(index uint64) bool { return low <= index && index <= high }
	if s.mu.file != nil && within(s.mu.list[len(s.mu.list)-1].last) {
		if err := s.closeLocked(); err != nil {
			return err
		}
	}
	s.reading.Lock()
	defer s.reading.Unlock()
	var kept []segment
	for _, x := range s.mu.list {
		switch {
		case within(x.first) && within(x.last):
			if err := s.fs.Remove(s.path(x.name)); err != nil {
				return err
			}
			continue
		case within(x.first):
			x.first = high + 1
		case within(x.last):
			x.last = low - 1
		}
		kept = append(kept, x)
	}
	s.mu.list = kept
	return nil
}

// all returns the present segments.
func (s *segments) all() []segment {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.mu.list)
}

// read returns the data at a place. It fails with ErrLogDamaged if that is not what was written.
func (s *segments) read(p place) ([]byte, error) {
	path := s.path(p.segment)
	file, err := s.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s is missing", ErrLogDamaged, path)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if size := uint64(info.Size()); p.offset > size || uint64(p.size) > size-p.offset {
		return nil, fmt.Errorf("%w: segment %s is truncated: it has %d bytes, but an entry needs %d at offset %d", ErrLogDamaged, path, size, p.size, p.offset)
	}
	data := make([]byte, p.size)
	if _, err := file.ReadAt(data, int64(p.offset)); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if crc32.Checksum(data, codec.Castagnoli) != p.sum {
		return nil, fmt.Errorf("%w: %s: %d bytes at offset %d do not match their checksum", ErrLogDamaged, path, p.size, p.offset)
	}
	return data, nil
}
