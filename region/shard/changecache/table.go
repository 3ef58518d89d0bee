package changecache

import (
	"bytes"
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

const (
	// A table's next segment is a quarter of its size, within these bounds.
	minSegment, maxSegment = 2 << 10, 256 << 10
	// placeBytes is about what a key takes in a table's map.
	placeBytes = 32
)

// table maps the keys of one lane to their groups. It appends them to segments, and finds them by their hashes. So it has next to no
// pointers for the garbage collector to follow, and a group that it has returned never changes. The oldest segment goes first.
type table struct {
	places   map[uint64]place
	segments [][]byte
	first    uint32 // the number of segments[0]
	capacity int    // of all segments
	live     int    // bytes of the entries that places names

	// If nothing is lost, a key that the table lacks has no slots, provided that it is below next or the table is whole; see readAhead.
	next        []byte
	whole, lost bool
	misses      int // that have not paid for reading ahead yet

	room func(more int) bool
}

type place struct{ segment, offset uint32 }

func (t *table) size() int { return t.capacity + placeBytes*len(t.places) }

// covers reports whether the table would have a key if that had any slots.
func (t *table) covers(key []byte) bool {
	return !t.lost && (t.whole || bytes.Compare(key, t.next) < 0)
}

// entryAt returns the key and the group at the beginning of b, and how many bytes they take.
func entryAt(b []byte) (key []byte, g group, size int) {
	key, rest := cutBytes(b)
	g, rest = cutBytes(rest)
	return key, g, len(b) - len(rest)
}

func (t *table) at(p place) (key []byte, g group, size int) {
	return entryAt(t.segments[p.segment-t.first][p.offset:])
}

// get returns a key's group, if that is known.
func (t *table) get(key []byte) (g group, known bool) {
	p, ok := t.places[xxh3.Hash(key)]
	if !ok {
		return nil, t.covers(key)
	}
	held, g, _ := t.at(p)
	return g, bytes.Equal(held, key)
}

// put sets a key's group, and returns a copy that never changes.
func (t *table) put(key []byte, g group) group {
	hash := xxh3.Hash(key)
	if p, ok := t.places[hash]; ok {
		held, _, size := t.at(p)
		t.lost = t.lost || !bytes.Equal(held, key)
		t.live -= size
		delete(t.places, hash)
	}
	if len(g) == 0 && t.covers(key) {
		return nil
	}
	kept := t.append(hash, key, g)
	if t.capacity > 2*t.live+4*minSegment && len(t.segments) > 1 {
		t.retire(true)
	}
	return kept
}

// append adds an entry whose hash has none, unless there is no room.
func (t *table) append(hash uint64, key []byte, g group) group {
	if !t.reserve(2*binary.MaxVarintLen32 + len(key) + len(g)) {
		t.lost = true
		return bytes.Clone(g)
	}
	last := len(t.segments) - 1
	start := len(t.segments[last])
	b := appendBytes(appendBytes(t.segments[last], key), g)
	t.segments[last] = b
	if t.places == nil {
		t.places = map[uint64]place{}
	}
	t.places[hash] = place{t.first + uint32(last), uint32(start)}
	t.live += len(b) - start
	return b[len(b)-len(g) : len(b) : len(b)]
}

// reserve makes room for so many bytes in the last segment.
func (t *table) reserve(bytes int) bool {
	if n := len(t.segments); n > 0 && cap(t.segments[n-1])-len(t.segments[n-1]) >= bytes {
		return true
	}
	size := max(min(t.capacity/4, maxSegment), minSegment, 4*bytes)
	for !t.room(size) {
		if len(t.segments) == 0 {
			return false
		}
		t.retire(false)
	}
	t.segments = append(t.segments, make([]byte, 0, size))
	t.capacity += size
	return true
}

// retire removes the oldest segment. Its entries that still count are appended again, or else lost.
func (t *table) retire(keep bool) {
	segment, number := t.segments[0], t.first
	t.segments[0], t.segments, t.first = nil, t.segments[1:], t.first+1
	t.capacity -= cap(segment)
	for offset := 0; offset < len(segment); {
		key, g, size := entryAt(segment[offset:])
		hash, here := xxh3.Hash(key), place{number, uint32(offset)}
		offset += size
		if p, ok := t.places[hash]; !ok || p != here {
			continue
		}
		delete(t.places, hash)
		t.live -= size
		if keep {
			t.append(hash, key, g)
		} else {
			t.lost = true
		}
	}
}

func appendBytes(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// cutBytes reads what appendBytes has written.
func cutBytes(b []byte) (field, rest []byte) {
	size, n := binary.Uvarint(b)
	end := n + int(size)
	return b[n:end:end], b[end:]
}
