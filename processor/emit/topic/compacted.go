package topic

import (
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
)

// maxCompacted bounds the keys of a compacted topic whose newest window is remembered. The others' earlier windows count as missing.
const maxCompacted = 1 << 20

// newestWindows has the last window end of each key in a compacted topic, by the key's hash. An earlier window that came again would
// take its place. It is nil for other topics, and must be closed.
type newestWindows struct {
	ends   map[uint64]int64
	memory budget.Reservation
}

func newNewestWindows(memory budget.Memory) *newestWindows {
	return &newestWindows{ends: map[uint64]int64{}, memory: budget.In(memory)}
}

func (w *newestWindows) note(key []byte, end int64) {
	if w == nil {
		return
	}
	if before, known := w.of(key); (known && end > before) || (!known && len(w.ends) < maxCompacted) {
		w.ends[stored.Sum(key)] = end
		w.memory.Hold(len(w.ends) * stored.KeyBytes)
	}
}

func (w *newestWindows) of(key []byte) (end int64, known bool) {
	if w != nil {
		end, known = w.ends[stored.Sum(key)]
	}
	return end, known
}

func (w *newestWindows) close() {
	if w != nil {
		w.memory.Release()
	}
}
