package keyspace

import (
	"bytes"
	"slices"
	"sync/atomic"
)

// splits says at which keys a file ends, for the database and for ingestions.
//
// A copy's slots come in the order of time, so its files seldom overlap and need no compaction before the horizon deletes
// them. But a write also holds small values, the applied index and other copies. A file with all of that overlaps every
// other one, and the database would rewrite the slots again and again. So a copy that is written heavily gets files of its
// own. That lasts for a few writes, since the stages of a job take turns, and one file across a copy has all of it rewritten.
type splits struct {
	bounds atomic.Pointer[[][]byte] // sorted

	// Only the writer uses these.
	recent map[Copy]int64 // bytes written; each large write keeps three quarters of what those before it added
	heavy  int64          // the recent bytes from which a copy has files of its own
}

// ownFilesShare bounds the number of small files: a copy below the size of an ingestion needs this share of all recent bytes.
const ownFilesShare = 16

// note looks at the memtables that are about to be written. ingestBytes is the size of an ingestion.
func (s *splits) note(tables []*memtable, ingestBytes int64) {
	sizes, written := map[Copy]int64{}, int64(0)
	for _, t := range tables {
		for c, ct := range t.copies {
			sizes[c] += ct.size()
			written += ct.size()
		}
	}
	least := ingestBytes / 4
	if written < least { // a small write follows large ones into the same flush
		return
	}
	all := written
	for c, size := range s.recent {
		if kept := size * 3 / 4; kept > 0 {
			sizes[c] += kept
			all += kept
		}
	}
	s.recent, s.heavy = sizes, min(max(all/ownFilesShare, least), ingestBytes)

	var bounds [][]byte
	for c := range s.recent {
		if s.ownsFiles(c) {
			prefix := appendCopy(nil, c)
			bounds = append(bounds, prefix, successor(prefix))
		}
	}
	slices.SortFunc(bounds, bytes.Compare)
	s.bounds.Store(&bounds)
}

// ownsFiles reports whether a copy has files of its own. Only the writer may call it.
func (s *splits) ownsFiles(c Copy) bool { return s.recent[c] >= s.heavy }

// fileEnd returns the key before which a file that begins at start must end, or nil.
func (s *splits) fileEnd(start []byte) (end []byte) {
	if bounds := s.bounds.Load(); bounds != nil {
		if i := slices.IndexFunc(*bounds, func(b []byte) bool { return bytes.Compare(b, start) > 0 }); i >= 0 {
			end = (*bounds)[i]
		}
	}
	return end
}
