package group

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// StepDown hands leadership to another member that is up, if this node leads, and continues as a follower. It takes no
// longer than a few election timeouts.
func (g *Group) StepDown() { g.transferLeadership() }

// transferLeadership hands leadership to a member that is up, within a few election timeouts.
func (g *Group) transferLeadership() {
	if !g.IsLeader() {
		return
	}
	deadline := time.NewTimer(4 * g.host.cfg.ElectionTimeout)
	defer deadline.Stop()
	for _, m := range g.caughtUpFirst(g.transferees()) {
		done := make(chan error, 1)
		transfer := g.raft.LeadershipTransferToServer(raft.ServerID(m.ID), raft.ServerAddress(m.Address))
		go func() { done <- transfer.Error() }()
		select {
		case err := <-done:
			if err == nil || !g.IsLeader() {
				return
			}
			g.logger.Logger.Debug("leadership was not taken", "by", m.ID, "error", err)
		case <-deadline.C:
			return
		}
	}
}

// transferees returns the other voters, starting with those that acknowledged a heartbeat lately: one that is down would delay
// the others by an election timeout. The first differs from shard to shard, so that no single node inherits everything.
func (g *Group) transferees() (up, down []Member) {
	heard, _ := g.transport.AckedSince(g.raft.CurrentTerm(), time.Now().Add(-g.host.cfg.LeaderLeaseTimeout))
	for _, m := range g.voters() {
		switch {
		case m.ID == g.host.cfg.NodeID:
		case heard[raft.ServerID(m.ID)]:
			up = append(up, m)
		default:
			down = append(down, m)
		}
	}
	if n := len(up); n > 0 {
		first := int(g.shard) % n
		up = append(up[first:n:n], up[:first]...)
	}
	return up, down
}

// catchUpWithin is how long a leader waits until a transferee has all of its log. The leader takes commands during that time, so the transferee may
// fall behind again. Once Raft hands over, it takes none until the transferee has the rest and is elected.
const catchUpWithin = 100 * time.Millisecond

// caughtUpFirst waits for one of up to have all of the log, and returns all of them, that one first.
func (g *Group) caughtUpFirst(up, down []Member) []Member {
	late := time.NewTimer(catchUpWithin)
	defer late.Stop()
	for len(up) > 0 {
		_, moved := g.transport.MatchIndex("")
		for i, m := range up {
			if has, _ := g.transport.MatchIndex(raft.ServerID(m.ID)); has >= g.lastStored() {
				return slices.Concat(up[i:i+1], up[:i], up[i+1:], down)
			}
		}
		select {
		case <-moved:
			continue
		case <-late.C:
		case <-g.stopped:
		}
		break
	}
	return append(up, down...)
}

// transferringTo returns the transferee that campaigns because this leader told it to just now. The transferee may win before this node hears of it, so a
// command can wait there.
func (g *Group) transferringTo() (transferee Member, ok bool) {
	h := g.transport.LastTransfer()
	if h == nil || time.Since(h.At) > g.host.cfg.LeaderWait || h.Term != g.raft.CurrentTerm() || g.raft.State() != raft.Leader {
		return Member{}, false
	}
	return g.host.member(string(h.To), ""), true
}

// errNoFollower says that a member does not campaign.
var errNoFollower = errors.New("this node can't start a Raft election: it is already a candidate or the leader (no action is needed)")

// refuseTransfer answers a leader that hands leadership to a member that is not a follower, and returns false for any other
// call. Raft would accept, but a candidate does nothing then. A member that was told to campaign and lost stays a candidate
// for up to two election timeouts, beside the leader that won. If that leader handed over to it, nobody would lead until
// then, since a leader takes no commands while it waits for its transferee.
func refuseTransfer(rpc raft.RPC, state raft.RaftState) bool {
	if _, ok := rpc.Command.(*raft.TimeoutNowRequest); !ok || state == raft.Follower {
		return false
	}
	rpc.Respond(&raft.TimeoutNowResponse{}, errNoFollower)
	return true
}

// leaderRetryPause is how long a command waits if it arrived during a leadership change and the node hears nothing of the outcome.
const leaderRetryPause = 10 * time.Millisecond

// errTransferring says that this node is transferring its leadership. Nothing was proposed.
var errTransferring = errors.New("a Raft leadership transfer is in progress: try again")

// awaitLeader returns when a leader is known, or when there was none for LeaderWait after a time.
func (g *Group) awaitLeader(ctx context.Context, from time.Time) {
	for g.raft.State() != raft.Leader {
		known := g.leaderships.known()
		if g.Leader().ID != "" || g.host.Stalled() || !g.pauseUntil(ctx, known, g.host.cfg.LeaderWait-time.Since(from)) {
			return
		}
	}
}

// pauseUntil returns true as soon as a condition holds, and false after a time or when ctx or the group ends.
func (g *Group) pauseUntil(ctx context.Context, so <-chan struct{}, within time.Duration) bool {
	if within <= 0 {
		return false
	}
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case <-so:
		return true
	case <-late.C:
	case <-ctx.Done():
	case <-g.stopped:
	}
	return false
}
