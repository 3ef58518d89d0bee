package shard

import (
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// HeldBack remembers what a sink has of the rows of a virtual stage that wait for their partners. No view tells that. It is only in the
// leader's memory, and may lack any row, which then costs the sink a repeated version or a needless retraction.
// A nil HeldBack remembers nothing. It is not safe for concurrent use.
type HeldBack struct {
	memory budget.Reservation
	rows   map[string]*rows.Row // by key; nil if the sink has no version
}

// NewHeldBack returns an empty one that takes from some memory.
func NewHeldBack(memory budget.Memory) *HeldBack { return &HeldBack{memory: budget.In(memory)} }

// Clear forgets all rows, and frees their memory.
func (h *HeldBack) Clear() {
	h.rows = nil
	h.memory.Release()
}

func heldBytes(key []byte, version *rows.Row) int64 {
	const entry = 64
	if version == nil {
		return int64(entry + len(key))
	}
	return int64(entry + len(key) + version.Size())
}

// put remembers a copy of the version that the sink has, which may be nil, if there is room.
func (h *HeldBack) put(key []byte, version *rows.Row) {
	if h.take(key); h == nil || !h.memory.Resize(h.memory.Bytes()+heldBytes(key, version)) {
		return
	}
	if h.rows == nil {
		h.rows = map[string]*rows.Row{}
	}
	if version != nil {
		version = version.Clone()
	}
	h.rows[string(key)] = version
}

// has reports whether the row that a driving row gives a stage is remembered.
func (h *HeldBack) has(stage *plan.Stage, driving *rows.Row) bool {
	if h == nil || len(h.rows) == 0 {
		return false
	}
	_, known := h.rows[string(stage.KeyOfDriving(driving.Key))]
	return known
}

// take returns what put has remembered, and forgets it.
func (h *HeldBack) take(key []byte) (version *rows.Row, known bool) {
	if h == nil {
		return nil, false
	}
	if version, known = h.rows[string(key)]; !known {
		return nil, false
	}
	delete(h.rows, string(key))
	h.memory.Resize(h.memory.Bytes() - heldBytes(key, version))
	if len(h.rows) == 0 { // a map never shrinks
		h.Clear()
	}
	return version, true
}
