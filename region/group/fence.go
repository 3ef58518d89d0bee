package group

import (
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/group/internal/store"
)

// A member that is given its log from the beginning passes through the group's former configurations, and Raft acts on the last one that
// it holds. If the member was a voter before its log was deleted, it is one again for a while, perhaps the only one. So it takes no part in
// elections until its log is as long as its leader's was when they met, or as its own was before a rebuild.

var errFenced = errors.New("the replica is getting its log from the leader, and can't vote in Raft elections until it has caught up")

// voteFence blocks the calls of a member that has forgotten what it acknowledged. The zero fence blocks nothing.
type voteFence struct {
	until atomic.Uint64             // the index that the log must reach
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
	g.transport.fence.until.Store(until)
	return nil
}

// fenceIfEmpty durably fences a member without a log, before Raft sees a leader's request. A leader's first request follows the end of
// its own log. A snapshot needs no fence: it comes first only if it has replaced that end, so it holds no former configuration.
func (g *Group) fenceIfEmpty(args *raft.AppendEntriesRequest) error {
	end := max(args.PrevLogEntry, args.LeaderCommitIndex)
	if g.raft.LastIndex() > 0 || end <= g.transport.fence.until.Load() {
		return nil
	}
	if err := writeRebuild(g.stable, rebuildCatchingUp, end); err != nil {
		return err
	}
	g.transport.fence.until.Store(end)
	return nil
}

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
