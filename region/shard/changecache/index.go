package changecache

// place is where a table has an entry: the hash of its key, the lowest bits of its segment's number, and its offset there. It is never 0.
type place uint64

const (
	offsetBits, segmentBits = 18, 14
	maxSegments             = 1 << segmentBits
)

func placeOf(hash, segment uint32, offset int) place {
	return place(hash)<<32 | place(segment%maxSegments)<<offsetBits | place(offset)
}

func (p place) hash() uint32    { return uint32(p >> 32) }
func (p place) segment() uint32 { return uint32(p) >> offsetBits }
func (p place) offset() int     { return int(p % (1 << offsetBits)) }

// index is a hash set of places, with linear probing. Scattered keys miss the processor's cache once in it, and several times in a map.
type index struct {
	slots []place // 0 if free. Their number is a power of two
	count int
}

// placeBytes is the most that a place takes in an index that has grown.
const placeBytes = 22

// home returns the slot at which the search for a hash begins.
func (x *index) home(hash uint32) int { return int(hash) & (len(x.slots) - 1) }

func (x *index) next(slot int) int { return (slot + 1) & (len(x.slots) - 1) }

// find returns the slot of the first place that has a hash and matches.
func (x *index) find(hash uint32, matches func(place) bool) (slot int, ok bool) {
	if x.count == 0 {
		return 0, false
	}
	for slot = x.home(hash); x.slots[slot] != 0; slot = x.next(slot) {
		if p := x.slots[slot]; p.hash() == hash && matches(p) {
			return slot, true
		}
	}
	return 0, false
}

func (x *index) add(p place) {
	if 4*x.count >= 3*len(x.slots) {
		old := x.slots
		*x = index{slots: make([]place, max(2*len(old), 8))}
		for _, held := range old {
			if held != 0 {
				x.add(held)
			}
		}
	}
	slot := x.home(p.hash())
	for x.slots[slot] != 0 {
		slot = x.next(slot)
	}
	x.slots[slot] = p
	x.count++
}

// remove frees a slot. Places whose search passes it move up, so that no search ends early.
func (x *index) remove(free int) {
	for slot := x.next(free); x.slots[slot] != 0; slot = x.next(slot) {
		distance := func(from int) int { return (slot - from) & (len(x.slots) - 1) }
		if distance(x.home(x.slots[slot].hash())) >= distance(free) {
			x.slots[free], free = x.slots[slot], slot
		}
	}
	x.slots[free] = 0
	x.count--
}
