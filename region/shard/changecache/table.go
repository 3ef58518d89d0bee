package changecache

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/zeebo/xxh3"
)

// A table's next segment is a quarter of its size, within these bounds.
const minSegment, maxSegment = 2 << 10, 1 << offsetBits

// table maps the keys of one lane to their groups. It appends them to segments, and finds them by their hashes. So it has next to no
// pointers for the garbage collector to follow. A group is changed in its place while it fits there. The oldest segment goes first.
type table struct {
	places   index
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

func (t *table) size() int { return t.capacity + placeBytes*t.places.count }

// covers reports whether the table would have a key if that had any slots.
func (t *table) covers(key []byte) bool {
	return !t.lost && (t.whole || bytes.Compare(key, t.next) < 0)
}

// entryAt returns the key and the room of the entry at the beginning of b, and how many bytes they take. The room begins with the group.
func entryAt(b []byte) (key, room []byte, size int) {
	key, rest := cutBytes(b)
	room, rest = cutBytes(rest)
	return key, room, len(b) - len(rest)
}

// from returns the bytes of a segment from a place on.
func (t *table) from(p place) []byte {
	return t.segments[(p.segment()-t.first)%maxSegments][p.offset():]
}

func hashOf(key []byte) uint32 { return uint32(xxh3.Hash(key)) | 1<<31 }

// find returns the slot of a key's place, and what entryAt tells of its entry.
func (t *table) find(key []byte) (slot int, room []byte, size int, ok bool) {
	slot, ok = t.places.find(hashOf(key), func(p place) bool {
		var held []byte
		held, room, size = entryAt(t.from(p))
		return bytes.Equal(held, key)
	})
	if !ok { // another key may have had the same hash
		return 0, nil, 0, false
	}
	return slot, room, size, true
}

// roomFor returns the bytes that a group needs with its length, and those that it gets, so that its numbers can grow.
func roomFor(g group) (least, ample int) {
	least = (bits.Len(uint(len(g))|1)+6)/7 + len(g)
	return least, least + 4 + least/16
}

// get returns a key's group, if that is known. It is valid until the next put.
func (t *table) get(key []byte) (g group, known bool) {
	_, room, _, ok := t.find(key)
	if !ok {
		return nil, t.covers(key)
	}
	g, _ = cutBytes(room)
	return g, true
}

// update replaces a key's group, if that is known. The result of change must not share the memory of its argument.
func (t *table) update(key []byte, change func(before group) group) {
	_, room, _, ok := t.find(key)
	if !ok && !t.covers(key) {
		return
	}
	before, _ := cutBytes(room)
	if g := change(before); len(g) == 0 || !overwrite(room, g) {
		t.put(key, g)
	}
}

// overwrite puts a group into the room of an entry, if it fits there without much waste.
func overwrite(room []byte, g group) bool {
	least, ample := roomFor(g)
	fits := least <= len(room) && len(room) <= 2*ample
	if fits {
		appendBytes(room[:0], g)
	}
	return fits
}

// put sets a key's group.
func (t *table) put(key []byte, g group) {
	implied := len(g) == 0 && t.covers(key)
	if slot, room, size, ok := t.find(key); ok {
		if !implied && overwrite(room, g) {
			return
		}
		t.live -= size
		t.places.remove(slot)
	}
	if !implied {
		t.append(key, g)
	}
	if t.capacity > 2*t.live+4*minSegment && len(t.segments) > 1 {
		t.retire(true)
	}
}

// append adds the entry of a key that has none, unless there is no room.
func (t *table) append(key []byte, g group) {
	least, ample := roomFor(g)
	if !t.reserve(2*binary.MaxVarintLen32 + len(key) + ample) {
		t.lost = true
		return
	}
	last := len(t.segments) - 1
	start := len(t.segments[last])
	b := appendBytes(binary.AppendUvarint(appendBytes(t.segments[last], key), uint64(ample)), g)
	t.segments[last] = b[:len(b)+ample-least]
	t.places.add(placeOf(hashOf(key), t.first+uint32(last), start))
	t.live += len(t.segments[last]) - start
}

// reserve makes room for so many bytes in the last segment.
func (t *table) reserve(bytes int) bool {
	if n := len(t.segments); n > 0 && cap(t.segments[n-1])-len(t.segments[n-1]) >= bytes {
		return true
	}
	size := max(min(t.capacity/4, maxSegment), minSegment, 4*bytes)
	for len(t.segments) >= maxSegments-1 || !t.room(size) {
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
		key, room, size := entryAt(segment[offset:])
		here := placeOf(hashOf(key), number, offset)
		offset += size
		slot, ok := t.places.find(here.hash(), func(p place) bool { return p == here })
		if !ok {
			continue
		}
		t.places.remove(slot)
		t.live -= size
		if keep {
			g, _ := cutBytes(room)
			t.append(key, g)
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
