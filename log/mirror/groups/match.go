package groups

import (
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/log"
)

// rowHeader identifies a flat row, in all its versions and in every region.
const rowHeader = "row"

// entry is what matching keeps of a record. A hash is 0 if the record lacks that part.
type entry struct {
	offset int64
	row    uint64 // of the header `row`
	// Only upserts have these. The key is compared too, since a changed job may name its rows differently.
	key, version uint64
}

func entryOf(r *log.Record, upsert bool) entry {
	e := entry{offset: r.Offset}
	for _, h := range r.Headers {
		if h.Key == rowHeader {
			e.row = xxh3.Hash(h.Value)
		}
	}
	if upsert {
		e.key = ^xxh3.Hash(r.Key)
		e.version = 31*e.row + xxh3.Hash(r.Value)
	}
	return e
}

// window holds a stretch of each partition of a topic.
type window struct {
	entries [][]entry        // by partition
	end     offsets          // up to which the topic was read
	counts  map[uint64]int32 // of the entries' hashes
	size    int
}

// start returns the offset of each partition's first record, which lies after any transaction markers.
func (w *window) start() offsets {
	out := w.end.atLeast(nil)
	for p, list := range w.entries {
		if len(list) > 0 {
			out[p] = list[0].offset
		}
	}
	return out
}

// trim drops what lies below some offsets.
func (w *window) trim(to offsets) {
	for p, at := range to {
		if p == len(w.end) {
			w.entries, w.end = append(w.entries, nil), append(w.end, 0)
		}
		for len(w.entries[p]) > 0 && w.entries[p][0].offset < at {
			w.pop(p)
		}
		w.end[p] = max(w.end[p], at)
	}
}

func (w *window) push(p int, e entry) {
	if w.counts == nil {
		w.counts = map[uint64]int32{}
	}
	w.entries[p] = append(w.entries[p], e)
	w.count(e, 1)
}

func (w *window) pop(p int) {
	w.count(w.entries[p][0], -1)
	w.entries[p] = w.entries[p][1:]
	if w.size == 0 { // maps never shrink
		w.counts = nil
		clear(w.entries)
	}
}

func (w *window) count(e entry, n int32) {
	w.size += int(n)
	for _, hash := range [...]uint64{e.row, e.key, e.version} {
		if hash == 0 {
			continue
		}
		w.counts[hash] += n
		if w.counts[hash] == 0 {
			delete(w.counts, hash)
		}
	}
}

// matcher translates a position that lies before a checkpoint. Of the local rows below that checkpoint, the group has seen all but
// those that it has yet to read in the origin. It is pure.
type matcher struct {
	unread window // of the origin's topic, from the group's position
	local  window // from the translated position
}

func (m *matcher) size() int { return m.unread.size + m.local.size }

// skip moves the translated position over the records that the group does not need, if the origin has been read up to a checkpoint.
func (m *matcher) skip(c checkpoint) {
	if !m.unread.end.reaches(c.Origin) {
		return
	}
	for p := range m.local.entries {
		for m.stopsBefore(c, p) && !m.needs(m.local.entries[p][0]) {
			m.local.pop(p)
		}
	}
}

// stopsBefore reports whether the translated position in a partition is at a record below a checkpoint.
func (m *matcher) stopsBefore(c checkpoint, p int) bool {
	return len(m.local.entries[p]) > 0 && m.local.entries[p][0].offset < c.Local.at(p)
}

// needs reports whether the group must still get a local record.
func (m *matcher) needs(e entry) bool {
	unread, local := m.unread.counts, m.local.counts
	switch {
	case e.row == 0: // nothing identifies it
		return true
	case unread[e.row] == 0 && unread[e.key] == 0:
		return false
	case local[e.key] <= 1: // an append, or its key's last version
		return true
	}
	// A later version follows, so skipping this one is safe. But the group should get the versions that it would have got in the origin.
	return unread[e.version] >= local[e.version]
}
