package topic

import (
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
)

// maxCompacted bounds the keys of a compacted topic whose newest window is remembered. The others' earlier windows count as missing.
const maxCompacted = 1 << 20

// newestWindows has the last window end of each key in a compacted topic, by the key's hash. An earlier window that came again would
// take its place. It is nil for other topics, and must be closed.
type newestWindows struct {
	ends   map[uint64]int64
	memory budget.Reservation
	// unsure says that the topic's settings are unknown, so it may not be compacted at all.
	unsure bool
}

func newNewestWindows(topic log.Topic, memory budget.Memory) *newestWindows {
	return &newestWindows{ends: map[uint64]int64{}, memory: budget.In(memory), unsure: topic.SettingsUnknown()}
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

// excuse notes that a later record of its key has the place of a row. If that is not sure, the row is still written where it may never
// have been sent: a takeover sends new windows first, and would otherwise lose all before them.
func (w *newestWindows) excuse(e *emit.Expected) {
	if w.unsure {
		e.MayBeRemoved = true
	} else {
		e.Kept = false
	}
}

func (w *newestWindows) close() {
	if w != nil {
		w.memory.Release()
	}
}
