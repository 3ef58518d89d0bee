package snapshot

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// retainFor is how long the log is kept for a follower that makes no progress.
const retainFor = time.Minute

// retention makes the log keep the entries that a follower will need after the snapshot that it is being sent. Otherwise a follower whose
// transfer takes longer than the log lasts is sent one snapshot after the other (hashicorp/raft#704).
type retention struct {
	mu struct {
		sync.Mutex
		of map[raft.ServerID]*retained
	}
}

// retained says that a follower needs the log from an index on.
type retained struct {
	index   uint64
	moved   time.Time
	sending bool
}

// need says that a follower is being sent a snapshot, or is there and waits for it, and will need the log from index on.
func (h *retention) need(id raft.ServerID, index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.of == nil {
		h.mu.of = map[raft.ServerID]*retained{}
	}
	h.mu.of[id] = &retained{index: index, moved: time.Now(), sending: true}
}

// sent says that the follower has the snapshot, or that it can't be had.
func (h *retention) sent(id raft.ServerID, installed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	mine := h.mu.of[id]
	switch {
	case mine == nil:
	case installed:
		mine.sending, mine.moved = false, time.Now()
	default:
		delete(h.mu.of, id)
	}
}

// reached says that a follower has the log up to an index. Nothing is kept for it once that is all that is committed.
func (h *retention) reached(id raft.ServerID, index, commit uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	mine := h.mu.of[id]
	switch {
	case mine == nil || mine.sending:
	case index >= commit:
		delete(h.mu.of, id)
	case index > mine.index:
		mine.index, mine.moved = index, time.Now()
	}
}

// lowest returns the index from which the log must be kept. ok is false if nobody needs it.
func (h *retention) lowest(now time.Time) (index uint64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, mine := range h.mu.of {
		if now.Sub(mine.moved) > retainFor {
			delete(h.mu.of, id)
			continue
		}
		if !ok || mine.index < index {
			index, ok = mine.index, true
		}
	}
	return index, ok
}
