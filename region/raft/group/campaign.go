package group

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/campaign"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

const (
	// campaignStep is how much longer each next survivor waits, so that they don't split the vote.
	campaignStep = 120 * time.Millisecond
	// goneWithin is how long a peer that may be ending is watched, and goneCheckPause is the first pause between two looks.
	goneWithin     = 500 * time.Millisecond
	goneCheckPause = 25 * time.Millisecond
)

// watchPeers shortens a failover when the leader's process has ended: its connections break, and its address refuses new
// ones, long before the heartbeat timeout. One survivor then campaigns as if leadership had been handed to it. Votes, terms
// and logs are checked as usual. Only one check is given up: followers vote even if they heard from a leader lately. A
// leader that is still alive finds out when it verifies its leadership.
func (g *Group) watchPeers() {
	for {
		select {
		case peer := <-g.transport.Lost():
			if g.shouldCampaign(peer) {
				g.Campaign()
			}
		case <-g.stopped:
			return
		}
	}
}

// onlyVoterPause is how often the only voter of a group tries to lead it.
const onlyVoterPause = 50 * time.Millisecond

// leadIfOnlyVoter makes the only voter of a group lead it at once, instead of waiting for a heartbeat that nobody sends: when it starts, and when
// it has lost its leadership. The timeouts stay those of any other group, in case this one grows.
func (g *Group) leadIfOnlyVoter() {
	ended := make(chan struct{}, 1)
	g.OnLeader(func(l Leadership) {
		if !l.Leader {
			clock.Wake(ended)
		}
	})
	for {
		for g.raft.State() != raft.Leader && g.onlyVoter() && !g.transport.fence.active() {
			if g.raft.State() == raft.Follower { // as a candidate it has all votes as soon as its own is stored
				g.electsItself.Store(true)
				g.Campaign()
			}
			if !g.pause(onlyVoterPause) {
				return
			}
		}
		select {
		case <-ended:
		case <-g.stopped:
			return
		}
	}
}

// StartTogether calls start, which starts the node's groups. Those of which it is the only voter commit nothing until start returns.
// Shard 0 is exempt, since a starting node checks its catalog.
func (h *Host) StartTogether(start func() error) error {
	started := make(chan struct{})
	defer close(started)
	h.allStarted.Store(&started)
	return start()
}

// alignLeaseChecks delays an only voter that has stored the first entry of its term. Raft then starts the timer by which it checks its lease.
// With followers that timer follows their heartbeats, which all groups share. Without any, each group would wake the node at a moment of its own.
func (g *Group) alignLeaseChecks() {
	started := g.host.allStarted.Load()
	if !g.electsItself.Swap(false) || started == nil || g.shard == 0 {
		return
	}
	select {
	case <-*started:
	case <-g.stopped:
	}
}

// onlyVoter reports whether this node is the only one that votes.
func (g *Group) onlyVoter() bool {
	voters := g.voters()
	return len(voters) == 1 && voters[0].ID == g.host.cfg.NodeID
}

// shouldCampaign reports whether peer led this group, is gone, and it is this node's turn to follow it.
func (g *Group) shouldCampaign(peer string) bool {
	term := g.raft.CurrentTerm()
	if g.raft.State() != raft.Follower || g.Leader().ID != peer || !g.isVoter() {
		return false
	}
	pause := clock.Backoff{First: goneCheckPause, Last: goneWithin / 4} // each look is a handshake, and all groups of a live peer may look at once
	for began := time.Now(); !g.gone(peer); {
		if time.Since(began) > goneWithin || !g.pause(pause.Next()) || g.Leader().ID != peer {
			return false
		}
	}
	rank := g.rank(peer)
	if !g.pause(time.Duration(rank) * campaignStep) {
		return false
	}
	for began := time.Now(); ; {
		leader := g.Leader().ID
		if g.raft.State() != raft.Follower || g.host.Stalled() || leader != "" && leader != peer {
			return false
		}
		newest := g.raft.CurrentTerm()
		if newest == term && rank > 0 { // an earlier survivor's request may still be in transit
			newest = g.newestTerm(peer)
		}
		if newest == term || g.unwinnable() {
			return g.gone(peer)
		}
		if time.Since(began) > campaign.Most || !g.pause(goneCheckPause) { // leave the rest to the probes and Raft's own timers
			return false
		}
	}
}

// newestTerm returns the newest term that a member is at, as far as they say so soon; the lost one is not asked.
func (g *Group) newestTerm(lost string) uint64 {
	others, _ := g.otherVoters()
	others = slices.DeleteFunc(others, func(id raft.ServerID) bool { return string(id) == lost })
	answers := make(chan transport.TermAnswer, len(others))
	for _, id := range others {
		g.host.terms.Ask(id, g.shard, answers)
	}
	late := time.NewTimer(termQueryWithin)
	defer late.Stop()
	term := g.raft.CurrentTerm()
	for range others {
		select {
		case a := <-answers:
			term = max(term, a.Term)
		case <-late.C:
			return term
		case <-g.stopped:
			return term
		}
	}
	return term
}

// noteOutdatedCandidate notes a candidate that this member won't vote for.
func (g *Group) noteOutdatedCandidate(args *raft.RequestVoteRequest) {
	mine := g.Candidacy()
	if args.LastLogTerm < mine.LastTerm || args.LastLogTerm == mine.LastTerm && args.LastLogIndex < mine.LastIndex {
		g.outdatedCandidateTerm.Store(args.Term)
	}
}

// unwinnable reports whether the election in progress can't be won, now that one voter is gone: nobody waits for that one to
// end.
func (g *Group) unwinnable() bool {
	voters := len(g.voters())
	return g.outdatedCandidateTerm.Load() == g.raft.CurrentTerm() && voters-2 <= voters/2
}

// gone reports whether the peer's process has ended. A peer that merely does not answer is left to the heartbeat timeout.
func (g *Group) gone(peer string) bool { return g.transport.Gone(raft.ServerID(peer)) }

// rank is this node's place in the order in which the survivors of peer campaign. It differs from shard to shard, so that
// not all leaderships of a node move to one other.
func (g *Group) rank(peer string) int {
	return rankOf(g.voters(), g.host.cfg.NodeID, peer, g.shard)
}

func rankOf(voters []Member, node, peer string, shard uint32) int {
	survivors, self := 0, 0
	for _, m := range voters {
		if m.ID == peer {
			continue
		}
		if m.ID == node {
			self = survivors
		}
		survivors++
	}
	return (self + int(shard)) % max(survivors, 1)
}

// pause waits, and says whether the group still runs.
func (g *Group) pause(d time.Duration) bool { return clock.SleepUnless(g.stopped, d) }

// Campaign makes this node ask for votes at once, if it does not lead and its disk answers. It sends itself the message by which
// leadership is handed over. So the others vote although they have a leader; their terms and logs can still refuse. This ends an election
// that the node has begun before.
func (g *Group) Campaign() {
	if g.host.Stalled() {
		return
	}
	var err error
	switch g.raft.State() {
	case raft.Follower:
	case raft.Candidate:
		err = g.stepBack()
	default:
		return
	}
	if err == nil {
		err = g.transport.CallSelf(g.campaignRequest())
	}
	if err != nil {
		g.logger.Warn("campaigning at once failed", "error", err)
	}
}

// nobody is an address that no member has.
const nobody = "nobody"

// stepBack turns a candidate into a follower. Raft leaves a candidate that has lost as it is for up to two election
// timeouts. Two members that asked at the same moment have voted for themselves, and nobody would lead for that long. News
// of a newer term makes a follower, so stepBack sends that in the name of a candidate without a log, who gets no vote. If
// the node has a leader by then, it keeps it.
func (g *Group) stepBack() error {
	return g.transport.CallSelf(&raft.RequestVoteRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(nobody)}, Term: g.raft.CurrentTerm() + 1,
	})
}

// campaignRequest returns the request by which this node tells a member, or itself, to ask for votes at once.
func (g *Group) campaignRequest() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.host.cfg.NodeID), Addr: []byte(g.transport.LocalAddr()),
	}}
}
