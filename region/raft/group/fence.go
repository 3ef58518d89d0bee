package group

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// A member that is given its log from the beginning passes through the group's former configurations, and Raft acts on the last one that
// it holds. If the member was a voter before its log was deleted, it is one again for a while, perhaps the only one. So it takes no part in
// elections until its log is as long as its leader's was when they met, or as its own was before a rebuild.
//
// The end of that log may be uncommitted, and a later leader may drop it. A leader has all committed entries before its own first one. So
// the fence falls to the first entry of a later term.

// keyFenceTerm is where the stable store keeps the term in which the fence was set.
var keyFenceTerm = []byte("FenceTerm")

var errFenced = errors.New("the replica is getting its log from the leader, and can't vote in Raft elections until it has caught up")

// voteFence blocks the calls of a member that has forgotten what it acknowledged. The zero fence blocks nothing.
type voteFence struct {
	until atomic.Uint64             // the index that the log must reach
	term  uint64                    // in which it was set; guarded by catchUp.delivering
	raft  atomic.Pointer[raft.Raft] // nil at first
}

// fenceVotes restores the stored fence, or deletes it if the log has reached it.
func (g *Group) fenceVotes() error {
	stage, until, err := readRebuild(g.stable)
	if err != nil || stage == rebuildNone {
		return err
	}
	newest, _, err := g.snapshots.Newest()
	if err != nil {
		return err
	}
	if last, _ := g.log.LastIndex(); max(last, newest.Raft.Index) >= until {
		return writeRebuild(g.stable, rebuildNone, 0)
	}
	term, err := g.stable.GetUint64(keyFenceTerm)
	if err == nil && term == 0 { // no later than the present one
		term, err = g.stable.CurrentTerm()
	}
	g.transport.fence.term = term
	g.transport.fence.until.Store(until)
	return err
}

// fenceIfEmpty durably fences a member without a log, before Raft sees a leader's request. A leader's first request follows the end of
// its own log. A snapshot needs no fence: it comes first only if it has replaced that end, so it holds no former configuration.
func (g *Group) fenceIfEmpty(args *raft.AppendEntriesRequest) error {
	end := max(args.PrevLogEntry, args.LeaderCommitIndex)
	if g.raft.LastIndex() > 0 || end <= g.transport.fence.until.Load() {
		return nil
	}
	term := max(g.transport.fence.term, args.Term)
	if err := g.stable.SetUint64(keyFenceTerm, term); err != nil {
		return err
	}
	g.transport.fence.term = term
	return g.moveFence(end)
}

// lowerFence moves the fence to the first entry of a later term that a leader's request shows, if that is lower.
func (g *Group) lowerFence(args *raft.AppendEntriesRequest) error {
	fence := &g.transport.fence
	if args.Term <= fence.term || !fence.active() {
		return nil
	}
	first := args.PrevLogEntry
	if args.PrevLogTerm <= fence.term {
		i := slices.IndexFunc(args.Entries, func(e *raft.Log) bool { return e.Term > fence.term })
		if i < 0 {
			return nil
		}
		first = args.Entries[i].Index
	}
	if first >= fence.until.Load() {
		return nil
	}
	return g.moveFence(first)
}

func (g *Group) moveFence(until uint64) error {
	if err := writeRebuild(g.stable, rebuildCatchingUp, until); err != nil {
		return err
	}
	g.transport.fence.until.Store(until)
	return nil
}

// Fenced reports whether this member gives no vote yet, since its log is still too short.
func (g *Group) Fenced() bool { return g.transport.fence.active() }

func (s *voteFence) active() bool {
	until := s.until.Load()
	if until == 0 {
		return false
	}
	r := s.raft.Load()
	return r == nil || r.LastIndex() < until
}

// refuses answers calls that want a vote or a candidate while the fence is active, and returns false for any other.
func (s *voteFence) refuses(rpc raft.RPC) bool {
	switch rpc.Command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest, *raft.TimeoutNowRequest:
		if s.active() {
			rpc.Respond(nil, errFenced)
			return true
		}
	}
	return false
}

// fencedVotes is the stable store as Raft writes it. An only voter asks nobody, so only this can keep it from electing itself.
type fencedVotes struct {
	*store.Votes
	fence *voteFence
}

// SetUint64 stores a term, but not that of a vote while the fence is active.
func (v fencedVotes) SetUint64(key []byte, value uint64) error {
	if store.IsVoteTerm(key) && v.fence.active() {
		return errFenced
	}
	return v.Votes.SetUint64(key, value)
}
