package store

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// raftVoteTerm is where Raft keeps the term of its last vote. The candidate follows.
var raftVoteTerm = []byte("LastVoteTerm")

// IsVoteTerm reports whether Raft begins to store a vote with a key.
func IsVoteTerm(key []byte) bool { return bytes.Equal(key, raftVoteTerm) }

// Votes is a group's part of the stable store, as its Raft writes it. To vote, Raft stores its new term, the vote's term
// and the candidate one after the other, and two members must do so before a leader is elected. Each of these writes takes
// two disk syncs, which would dominate a leadership transfer. A member must never forget a vote, or a term that its log or
// a snapshot contains. So the store holds both terms back until the candidate arrives, or the first until an entry or
// snapshot of that term does. After a crash before that, the member has promised nothing.
type Votes struct {
	*ShardStable

	mu   sync.Mutex   // over the store's I/O too: what comes after must find it done
	term *stableWrite // held back, as is the next; nil for none
	vote *stableWrite // the vote's term. Stored alone, it would be a vote for the previous candidate, whose log was not checked
}

var _ raft.StableStore = (*Votes)(nil)

// NewVotes returns the stable store for one start of a group's Raft.
func NewVotes(s *ShardStable) *Votes { return &Votes{ShardStable: s} }

// Set stores a value and all that is held back, or holds it back.
func (v *Votes) Set(key, value []byte) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	w := &stableWrite{key: v.key(key), value: append([]byte{}, value...)}
	switch string(key) {
	case string(raftStableTerm):
		v.term = w
	case string(raftVoteTerm):
		v.vote = w
	default:
		if err := v.storeLocked(v.term, v.vote, w); err != nil {
			return err
		}
		v.term, v.vote = nil, nil
		return nil
	}
	return v.store.watchdog.err()
}

// SetUint64 is Set.
func (v *Votes) SetUint64(key []byte, value uint64) error {
	return v.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// Get returns the value last set.
func (v *Votes) Get(key []byte) ([]byte, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, w := range [...]*stableWrite{v.term, v.vote} {
		if w != nil && bytes.Equal(w.key, v.key(key)) {
			return bytes.Clone(w.value), v.store.watchdog.err()
		}
	}
	return v.ShardStable.Get(key)
}

// GetUint64 is Get.
func (v *Votes) GetUint64(key []byte) (uint64, error) { return stableUint64(key, v.Get) }

// FlushTerm stores the term, if it is held back. Raft's snapshots call it beside its main loop, which may be about to vote.
func (v *Votes) FlushTerm() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.storeLocked(v.term); err != nil {
		return err
	}
	v.term = nil
	return nil
}

// storeLocked stores its non-nil arguments together.
func (v *Votes) storeLocked(writes ...*stableWrite) error {
	writes = slices.DeleteFunc(writes, func(w *stableWrite) bool { return w == nil })
	if len(writes) == 0 {
		return nil
	}
	return v.write(writes...)
}
