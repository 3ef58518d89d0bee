package transport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
)

// acks remembers, for each follower, when the last heartbeat that it acknowledged was sent, and at which term. Raft's own
// check of leadership counts any answer that comes after the question, even to a heartbeat that was sent long before. If
// the leader was paused meanwhile, that answer may be older than the next leader.
type acks struct {
	mu struct {
		sync.Mutex
		term    uint64
		sent    map[raft.ServerID]time.Time
		matched map[raft.ServerID]uint64 // index up to which a follower's log is this node's
		moved   clock.Signal             // when the above change
	}
}

// note records the answer to a heartbeat that was sent at the given time.
func (a *acks) note(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, sent time.Time) {
	if !isHeartbeat(args) || !resp.Success || resp.Term != args.Term {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.setTermLocked(args.Term) {
		a.mu.sent[id] = sent
		a.mu.moved.Send()
	}
}

// stored notes that a follower has stored an entry, and so all before it.
func (a *acks) stored(id raft.ServerID, args *raft.AppendEntriesRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if index := args.PrevLogEntry + uint64(len(args.Entries)); a.setTermLocked(args.Term) && index > a.mu.matched[id] {
		a.mu.matched[id] = index
		a.mu.moved.Send()
	}
}

// setTermLocked resets everything for a later term, and returns false for an earlier one.
func (a *acks) setTermLocked(term uint64) bool {
	if term > a.mu.term || a.mu.sent == nil {
		a.mu.term, a.mu.sent, a.mu.matched = term, map[raft.ServerID]time.Time{}, map[raft.ServerID]uint64{}
	}
	return term == a.mu.term
}

func (a *acks) matchIndex(id raft.ServerID) (index uint64, moved <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.matched[id], a.mu.moved.Next()
}

func (a *acks) since(term uint64, after time.Time) (followers map[raft.ServerID]bool, moved <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	followers = map[raft.ServerID]bool{}
	if a.mu.term == term {
		for id, sent := range a.mu.sent {
			followers[id] = sent.After(after)
		}
	}
	return followers, a.mu.moved.Next()
}

// MatchIndex returns the index up to which a follower is known to hold this node's log, at the last term that it led, and a
// channel that is closed when there may be more.
func (t *Transport) MatchIndex(id raft.ServerID) (index uint64, moved <-chan struct{}) {
	return t.acks.matchIndex(id)
}

// AckedSince returns which followers have acknowledged a heartbeat of a term that was sent after a time, and a channel that is
// closed when there may be more.
func (t *Transport) AckedSince(term uint64, after time.Time) (followers map[raft.ServerID]bool, moved <-chan struct{}) {
	return t.acks.since(term, after)
}
