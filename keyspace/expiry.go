package keyspace

import (
	"bytes"
	"sync"

	"github.com/watershed-db/watershed/crdt"
)

// horizons follows how fast the slots of each copy expire. It is safe for concurrent use.
type horizons struct {
	mu     sync.Mutex
	latest map[Copy]int64 // of the copies that were cut since the last forecast
	before map[Copy]int64 // the same at that forecast
}

// note looks at the memtables that are about to be written, oldest first.
func (h *horizons) note(tables []*memtable) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.latest == nil {
		h.latest = map[Copy]int64{}
	}
	for _, t := range tables {
		for c, ct := range t.copies {
			if ct.isCut {
				h.latest[c] = ct.cut
			}
		}
	}
}

// forecast returns what will have expired at the next call, if each horizon moves as far as it has since the last one.
func (h *horizons) forecast() expiring {
	h.mu.Lock()
	defer h.mu.Unlock()
	soon := expiring{}
	for c, horizon := range h.latest {
		if was, known := h.before[c]; known && horizon < crdt.MaxTime && horizon-was > 0 {
			soon[string(appendCopy(nil, c))] = copyEnd(c, addTime(horizon, horizon-was))
		}
	}
	h.before, h.latest = h.latest, nil
	return soon
}

// expiring has, by the prefix of a copy, the key below which its slots will soon be deleted.
type expiring map[string][]byte

// spare keeps merges away from the files that will be deleted whole.
func (e expiring) spare(levels [][]tableFile) {
	for _, level := range levels {
		for i, f := range level {
			if bytes.Compare(f.last, e[string(copyPrefix(f.first))]) < 0 {
				level[i].cold = false
			}
		}
	}
}
