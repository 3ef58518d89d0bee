package group

import (
	"errors"

	"github.com/hashicorp/raft"
)

// A member whose disk was lost and that comes back under its name has forgotten what it acknowledged, and looks like one that has never
// run. So a member that holds nothing but what its group was founded with votes for no candidate that holds more: the candidate may
// lack entries that only this member and an absent leader had. Members of a group that is being founded hold nothing, and elect each
// other. A majority of all members either holds something or holds nothing, so some majority can always elect a leader.
// That may take every member, though. So a founder, which knows that it has forgotten nothing, votes as Raft says.

// MarkFounder says that this node has founded its groups with the disk that it has now, after it saw every member empty.
func (h *Host) MarkFounder() { h.founder.Store(true) }

var errEmptyReplica = errors.New("the replica is empty and may have lost its disk, so it refuses this Raft vote. It votes again after it has caught up from a leader")

// isEmpty reports whether no leader has given this member anything yet, as far as it knows.
func (g *Group) isEmpty() bool {
	if g.hasData.Load() {
		return false
	}
	last, _ := g.log.LastIndex()
	term := g.log.LastTerm()
	switch {
	case last == 0:
		newest, _, err := g.snapshots.Newest()
		if err != nil {
			return true
		}
		term = newest.Raft.Term
	case term == 0: // of a tail that was dropped, which a leader had given
		term = seedTerm + 1
	}
	g.hasData.Store(term > seedTerm)
	return term <= seedTerm
}

// refuses answers calls that this member must not follow, and returns false for any other.
func (g *Group) refuses(rpc raft.RPC) bool {
	switch args := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		if g.mayElect(args.LastLogTerm) {
			g.noteOutdatedCandidate(args)
			break
		}
		rpc.Respond(nil, errEmptyReplica)
		return true
	case *raft.RequestPreVoteRequest:
		if g.mayElect(args.LastLogTerm) {
			break
		}
		rpc.Respond(nil, errEmptyReplica)
		return true
	}
	if _, transfer := rpc.Command.(*raft.TimeoutNowRequest); transfer && g.host.StaleDisk() {
		rpc.Respond(nil, errStaleDisk)
		return true
	}
	return refuseTransfer(rpc, g.raft.State()) || g.transport.fence.refuses(rpc)
}

// mayElect reports whether a candidate whose log ends in a term may have this member's vote, if Raft gives it.
func (g *Group) mayElect(lastTerm uint64) bool {
	if g.host.founder.Load() && g.lastStored() == 1 { // the entry that it founded the group with
		return true
	}
	return lastTerm <= seedTerm || !g.isEmpty()
}

// reportedTerm returns the term that this member reports to others, or 0 if it may have forgotten a vote at a later term.
func (g *Group) reportedTerm(to string) uint64 {
	if g.isEmpty() || !g.host.diskCheck.cleared(to) {
		return 0
	}
	return g.raft.CurrentTerm()
}
