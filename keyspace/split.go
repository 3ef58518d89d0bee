package keyspace

import (
	"bytes"
	"slices"
	"sync/atomic"
)

// splits tells the database at which keys to end a file.
//
// A copy's slots come in the order of time, so its files seldom overlap and need no compaction before the horizon deletes
// them. But each flush also holds small values, the applied index and other copies. A file with all of that overlaps every
// other one, and the database would rewrite the slots again and again. So a copy that is written heavily gets files of its
// own.
type splits struct {
	bounds atomic.Pointer[[][]byte] // sorted
}

// A copy gets files of its own if it has at least 1/ownFilesShare of the bytes in a write, and at least ownFilesBytes.
const ownFilesShare, ownFilesBytes = 8, 256 << 10

// note looks at the memtables that are about to be written.
func (s *splits) note(tables []*memtable) {
	sizes, all := map[Copy]int64{}, int64(0)
	for _, t := range tables {
		for c, ct := range t.copies {
			sizes[c] += ct.size()
			all += ct.size()
		}
	}
	var bounds [][]byte
	for c, size := range sizes {
		if size >= max(all/ownFilesShare, ownFilesBytes) {
			prefix := appendCopy(nil, c)
			bounds = append(bounds, prefix, successor(prefix))
		}
	}
	if bounds != nil { // a small write follows large ones into the same flush
		slices.SortFunc(bounds, bytes.Compare)
		s.bounds.Store(&bounds)
	}
}

// fileEnd returns the key before which a file that begins at start must end, or nil.
func (s *splits) fileEnd(start []byte) (end []byte) {
	if bounds := s.bounds.Load(); bounds != nil {
		if i := slices.IndexFunc(*bounds, func(b []byte) bool { return bytes.Compare(b, start) > 0 }); i >= 0 {
			end = (*bounds)[i]
		}
	}
	return end
}
