package rows

import (
	"math"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

const (
	// filterWords bounds the filters of one reach together, at 4 MiB.
	filterWords = 1 << 19
	// A filter has a word for so many keys while there is room. With more than fullWord it would admit nearly all.
	keysInWord, fullWord = 2, 32
	// fewLanes is the most lanes in which a key is simply sought.
	fewLanes = 4
	// A seek pays for walking over keysPerSeek keys. The first walk is tried after firstWalk seeks, which is a power of four.
	keysPerSeek, firstWalk = 8, 64
)

// filter is a Bloom filter of the keys of a slice. Without words it admits every key. It is safe for concurrent use.
type filter struct{ words []atomic.Uint64 }

func (f *filter) bytes() int {
	if f == nil {
		return 0
	}
	return 8 * len(f.words)
}

// place returns the word of a key's hash, and its bits there.
func (f *filter) place(hash uint64) (*atomic.Uint64, uint64) {
	return &f.words[(hash>>32)*uint64(len(f.words))>>32], 1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63) | 1<<(hash>>18&63)
}

func (f *filter) admits(hash uint64) bool {
	if len(f.words) == 0 {
		return true
	}
	word, mask := f.place(hash)
	return word.Load()&mask == mask
}

func (f *filter) add(hash uint64) {
	word, mask := f.place(hash)
	word.Or(mask)
}

// HashOfKey is for filters and caches. It has a seed, since the keys of a shard share the first bits of their usual hash.
func HashOfKey(key []byte) uint64 { return xxh3.HashSeed(key, 1) }

// Filters knows which keys the recent slices of an interval join may have, so that a key is not sought in each slice of a long reach.
// Readers fill it. It is no part of the state, and safe for concurrent use.
type Filters struct {
	keys plan.Keys
	most int // slices

	mu     sync.Mutex
	slices map[int64]sliceKeys // by slot time
	floor  uint64              // no other slice has changed after this index
	latest uint64              // of any change
	memory budget.Reservation  // for the words of the filters
	closed bool
}

type sliceKeys struct {
	filter *filter        // nil until a reader has made it
	since  uint64         // it holds for views from this index on; without a filter, that of the last change
	room   int            // for keys that come late
	wanted int            // bytes that were refused for its filter, which then admits every key
	seeks  *atomic.Uint64 // of all readers, while it has no filter; may be nil
}

// NeedsFilters reports whether a stage is a join with more than a few slices in its reach.
func NeedsFilters(s *plan.Stage) bool {
	join := s.Join()
	return join != nil && join.Kind == plan.Interval && s.Window.Size/s.Window.Every > fewLanes
}

// NewFilters returns the Filters of a stage that needs them. Note must get all that changes after an applied index.
// Unless memory is nil, they must be closed.
func NewFilters(s *plan.Stage, index uint64, memory budget.Memory) *Filters {
	w := s.Cells().Window
	return &Filters{keys: s.Keys(), most: 2 * int(w.Size/w.Every), slices: map[int64]sliceKeys{}, floor: index, latest: index,
		memory: budget.In(memory)}
}

// Close gives all memory back. Readers then make their own filters.
func (f *Filters) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	clear(f.slices)
	f.memory.Release()
}

// Note takes the slots that the command at an index changes, before any view has them.
func (f *Filters) Note(index uint64, deltas []crdt.Delta) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.latest = index
	for i := range deltas {
		slot := &deltas[i].Slot
		s := f.slices[slot.Time]
		if s.filter == nil && s.since == index {
			continue
		}
		if s.filter == nil || s.room == 0 {
			f.memory.Shrink(s.filter.bytes())
			f.set(slot.Time, sliceKeys{since: index, seeks: s.seeks})
		} else if hash := HashOfKey(f.keys.UserKey(slot.Key)); !s.filter.admits(hash) {
			s.filter.add(hash)
			s.room--
			f.set(slot.Time, s)
		}
	}
}

// set forgets the earliest slices if there are too many.
func (f *Filters) set(time int64, s sliceKeys) {
	f.slices[time] = s
	if len(f.slices) <= f.most {
		return
	}
	for _, time := range lists.SortedKeys(f.slices)[:f.most/4] {
		f.memory.Shrink(f.slices[time].filter.bytes())
		delete(f.slices, time)
	}
	f.floor = f.latest
}

// get returns the filter of a slice for the view at an index, or nil.
func (f *Filters) get(time int64, index uint64) *filter {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.slices[time]
	if s.wanted > 0 && f.memory.Grow(s.wanted) { // there is memory again
		f.memory.Shrink(s.wanted)
		s = sliceKeys{since: f.latest} // a filter that admits every key has noted no change
		f.set(time, s)
	}
	if s.since <= index {
		return s.filter
	}
	return nil
}

// seeksIn returns the counter of the seeks in a slice without a filter.
func (f *Filters) seeksIn(time int64) *atomic.Uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	s, known := f.slices[time]
	if s.seeks != nil {
		return s.seeks
	}
	if !known {
		s.since = f.floor
	}
	s.seeks = new(atomic.Uint64)
	f.set(time, s)
	return s.seeks
}

// put keeps a filter that was made from the view at an index, unless its slice may have changed since.
func (f *Filters) put(time int64, index uint64, made *filter) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s, known := f.slices[time]
	if !known {
		s.since = f.floor
	}
	if f.closed || s.filter != nil || s.since > index {
		return
	}
	if !f.memory.Grow(made.bytes()) { // one that admits every key spares later readers the walk
		s.wanted = made.bytes()
		made = new(filter)
	}
	s.filter, s.seeks = made, nil
	s.room = 1 + keysInWord*len(made.words)
	f.set(time, s)
}

// sieve has the filters of a Scanner's lanes.
type sieve struct {
	shared *Filters // may be nil
	index  uint64   // of the reader's view
	ring   []laneFilter
	hashes []uint64
}

type laneFilter struct {
	time int64
	*filter
	seeks *atomic.Uint64 // while it has no filter
}

// Share lets the Scanner keep its filters for others. Its Store is the view at an applied index.
func (in *Scanner) Share(f *Filters, index uint64) { in.sieve.shared, in.sieve.index = f, index }

// nextLane returns the first lane from one on that may have records of the present key, or one that begins after a time.
func (in *Scanner) nextLane(lane, input int, to int64) int {
	n := len(in.lanes)
	if n <= fewLanes || in.comparesStores(input) {
		return lane
	}
	if in.sieve.ring == nil {
		in.sieve.ring = make([]laneFilter, n)
	}
	every, hash := in.body.Window.Every, HashOfKey(in.Key)
	time := in.laneTime(lane)
	at := (int(time/every%int64(n)) + n) % n
	for start := in.LaneStart(lane); lane < n && start <= to; lane++ {
		held := &in.sieve.ring[at]
		if held.time != time || *held == (laneFilter{}) {
			*held = in.sieve.laneAt(time)
		}
		if in.mayHave(lane, held, hash) {
			break
		}
		time += every
		start += every
		if at++; at == n {
			at = 0
		}
	}
	return lane
}

// mayHave reports whether a lane may have the key with a hash. It makes the lane's filter when that is due.
func (in *Scanner) mayHave(lane int, held *laneFilter, hash uint64) bool {
	if held.filter == nil {
		if keys := in.keysToWalk(lane, held); keys > 0 {
			held.filter = in.makeFilter(held.time, keys)
		}
		if held.filter == nil {
			return true
		}
		if in.sieve.shared != nil && in.Err == nil {
			in.sieve.shared.put(held.time, in.sieve.index, held.filter)
		}
	}
	return held.admits(hash)
}

// keysToWalk counts a seek in a lane without a filter, and returns how many keys a walk for its filter may take now.
//
// Lanes that share cursors get their filters at once. For others, seeks have to pay first: a walk is tried whenever their number has
// quadrupled. So neither a query for one key, nor a slice that changes too fast for its filter to be kept, costs a walk each time.
func (in *Scanner) keysToWalk(lane int, held *laneFilter) int {
	if len(in.lanes) > maxSeekers {
		return math.MaxInt
	}
	if lane == len(in.lanes)-1 { // most keys are sought because this lane has them
		return 0
	}
	if s := in.seekers[lane]; s != nil && s.low.Time == held.time && (s.least == nil || s.least.at.Time > held.time) {
		return 0 // the cursor is past the slice and stays there, as where keys ascend with time
	}
	seeks := held.seeks.Add(1)
	if seeks < firstWalk || bits.OnesCount64(seeks) > 1 || bits.TrailingZeros64(seeks)%2 > 0 {
		return 0
	}
	return int(seeks) * keysPerSeek
}

// laneAt returns what is known of the slice at a time.
func (s *sieve) laneAt(time int64) laneFilter {
	if s.shared == nil {
		return laneFilter{time: time, seeks: new(atomic.Uint64)}
	}
	if f := s.shared.get(time, s.index); f != nil {
		return laneFilter{time: time, filter: f}
	}
	return laneFilter{time: time, seeks: s.shared.seeksIn(time)}
}

// makeFilter walks over the keys of a slice. It returns nil if there are more than limit.
func (in *Scanner) makeFilter(time int64, limit int) *filter {
	most := max(filterWords/len(in.lanes), 1)
	hashes := in.sieve.hashes[:0]
	for in.sought = in.sought[:0]; ; {
		s := in.move(&in.seekers[filterSeeker], time, in.sought)
		if s == nil || s.least.at.Time != time {
			break
		}
		if len(hashes) == most*fullWord {
			return new(filter)
		}
		if len(hashes) == limit {
			return nil
		}
		key, _ := record.Cut(s.least.at.Key)
		hashes = append(hashes, HashOfKey(key))
		in.sought = record.AppendEnd(append(in.sought[:0], key...))
	}
	in.sieve.hashes = hashes
	f := &filter{make([]atomic.Uint64, min(1+len(hashes)/keysInWord, most))}
	for _, hash := range hashes {
		f.add(hash)
	}
	return f
}
