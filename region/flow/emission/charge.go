package emission

import (
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// What an outlet needs so that it loses and repeats no row is charged to Config.SinkMemory, which can't refuse it. The sizes are estimates,
// taken once for each step or Write.

// These are about the memory of an entry in a nameSet, and in retractions.
const nameBytes, retractionBytes = 24, 80

// charge counts what the runner keeps between its steps.
func (r *runner) charge() {
	bytes := r.watchers.bytes() + r.retracted.bytes()
	bytes += r.appended.unsure.bytes() + r.appended.bytes() + r.upserted.bytes()
	r.held.Hold(bytes)
}

func (x *topicIndex) bytes() (n int) {
	for _, t := range x.topics {
		n += t.index.Bytes()
	}
	return n
}

func (w *watchers) bytes() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.sets {
		n += s.bytes()
	}
	return n
}

func (s *nameSet) bytes() int {
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.hashes) * nameBytes
}

func (t *retractions) bytes() int {
	if t == nil {
		return 0
	}
	return len(t.revisions) * retractionBytes
}

// batchCharge is what a batch holds besides its rowBuffer, until it has ended.
type batchCharge struct {
	memory  budget.Reservation
	dirty   int // its list of dirty rows
	written int // rows that the outlet may still hold
}

// chargeDirty counts the dirty rows that the batch has loaded.
func (w *writer) chargeDirty(dirty []outbox.DirtyRow) {
	w.held.dirty += outbox.SizeOf(dirty)
	w.charge()
}

// chargeWrite counts the gathered rows as the outlet's.
func (w *writer) chargeWrite() {
	w.held.written = min(w.held.written+w.size, emit.BufferBytes)
	w.charge()
}

func (w *writer) charge() {
	w.held.memory.Hold(w.held.dirty + w.held.written + w.vanishing.bytes() + w.appending.bytes())
}
