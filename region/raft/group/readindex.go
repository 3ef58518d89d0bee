package group

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// readRounds lets reads that come at the same time share one check of leadership. A read joins the next round, never the one in progress:
// that one asked its questions before the read came.
type readRounds struct {
	mu      sync.Mutex
	next    *readRound // nil while no read waits for one
	running bool
	rounds  atomic.Uint64  // so far
	barrier pendingBarrier // belongs to the round in progress

	confirmers atomic.Pointer[[]raft.ServerID] // the voters that passed the last CheckLeadership; nil after a failure
}

// readRound is one check: commit and err are valid once done is closed.
type readRound struct {
	done   chan struct{}
	commit uint64
	err    error
}

// readIndex returns an index at or above every command that was acknowledged before the call, at which this node still
// led. It fails once this node no longer leads, as waitAppliedAsLeader does: Raft never fails a barrier that it has committed.
func (g *Group) readIndex(ctx context.Context) (uint64, error) {
	rs := &g.reads
	rs.mu.Lock()
	if rs.next == nil {
		rs.next = &readRound{done: make(chan struct{})}
	}
	r := rs.next
	if !rs.running {
		if !g.calls.begin() {
			rs.next = nil
			rs.mu.Unlock()
			return 0, ErrStopped
		}
		rs.running = true
		go g.runReadRounds()
	}
	rs.mu.Unlock()
	check := time.NewTicker(leadsEvery)
	defer check.Stop()
	for {
		select {
		case <-r.done:
			return r.commit, r.err
		case <-ctx.Done():
			return 0, g.readError(context.Cause(ctx))
		case <-check.C:
			if !g.IsLeader() {
				return 0, &NotLeaderError{Leader: g.Leader()}
			}
		}
	}
}

// runReadRounds makes one round after the other, for as long as reads come.
func (g *Group) runReadRounds() {
	defer g.calls.end()
	rs := &g.reads
	for {
		rs.mu.Lock()
		r := rs.next
		rs.next = nil
		rs.running = r != nil
		rs.mu.Unlock()
		if r == nil {
			return
		}
		rs.rounds.Add(1)
		r.commit, r.err = g.readRound()
		close(r.done)
	}
}

// readRound returns the commit index, once it is certain: the index of a leader that has applied something of its own term, while no
// majority was at a later term.
func (g *Group) readRound() (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), g.host.cfg.ProposeTimeout)
	defer cancel()
	began := time.Now()
	term := g.raft.CurrentTerm()
	if err := g.barrier(ctx); err != nil {
		return 0, err
	}
	commit := g.raft.CommitIndex()
	if g.quorumAtTerm(ctx, term) && g.raft.CurrentTerm() == term {
		return commit, nil
	}
	return commit, g.verifyByHeartbeats(ctx, term, began)
}

// termQueryWithin is how long the others have to say their terms. After that Raft's own check is made.
const termQueryWithin = 250 * time.Millisecond

// quorumAtTerm reports whether, at some time after the call, enough others to make a majority with this node are at no later term
// than the given one. This node must not be either. A later leader would have needed the vote of one of them, and members
// vote only at their own term: so nobody had acknowledged anything at a later term when the call began. A false result
// proves nothing.
func (g *Group) quorumAtTerm(ctx context.Context, term uint64) bool {
	stalled, changed := g.host.watchdog.Stall()
	if stalled {
		return false
	}
	late := time.NewTimer(termQueryWithin)
	defer late.Stop()
	return g.askTerms(term, nil).await(ctx, late.C, changed)
}

// CheckLeadership begins a check that this node still leads at a term, for the reasons given at quorumAtTerm. It starts no goroutine,
// so one caller can check many groups in one round trip. The returned function waits for the outcome. A false result proves nothing.
//
// It is for checks that are repeated for ever, so it asks only the voters that passed the last one, and all of them after a failure.
func (g *Group) CheckLeadership(term uint64) (passed func(context.Context) bool) {
	var enough []raft.ServerID
	if last := g.reads.confirmers.Load(); last != nil {
		enough = *last
	}
	q := g.askTerms(term, enough)
	return func(ctx context.Context) bool {
		if !q.await(ctx, nil, nil) {
			g.reads.confirmers.Store(nil)
			return false
		}
		g.reads.confirmers.Store(&q.confirmed)
		return g.IsLeader() && g.raft.CurrentTerm() == term
	}
}

// termQuery is a question to the other voters for their terms.
type termQuery struct {
	term    uint64
	answers chan transport.TermAnswer
	asked   int
	missing int // as otherVoters returns it

	confirmed []raft.ServerID // those whose answers have counted
}

// askTerms asks the preferred voters if they would make a majority, and otherwise all.
func (g *Group) askTerms(term uint64, preferred []raft.ServerID) *termQuery {
	others, missing := g.otherVoters()
	isPreferred := func(id raft.ServerID) bool { return slices.Contains(preferred, id) }
	if lists.Count(others, isPreferred) == missing {
		others = lists.Filter(others, isPreferred)
	}
	q := &termQuery{term: term, missing: missing}
	if missing > 0 {
		q.answers, q.asked = make(chan transport.TermAnswer, len(others)), len(others)
		for _, id := range others {
			g.host.terms.Ask(id, g.shard, q.answers)
		}
	}
	return q
}

// await reports whether enough voters are at no later term. It stops waiting for answers when ctx ends or a channel is ready.
func (q *termQuery) await(ctx context.Context, late <-chan time.Time, stalled <-chan struct{}) bool {
	for ; q.missing > 0 && q.asked >= q.missing; q.asked-- {
		var a transport.TermAnswer
		if len(q.answers) > 0 {
			a = <-q.answers // it counts even if the time is over
		} else {
			select {
			case a = <-q.answers:
			case <-late:
				return false
			case <-stalled:
				return false
			case <-ctx.Done():
				return false
			}
		}
		if a.Err == nil && a.Term > 0 && a.Term <= q.term {
			q.missing--
			q.confirmed = append(q.confirmed, a.From)
		}
	}
	return q.missing == 0
}

// otherVoters lists the other voters, and how many of them make a majority with this node; less than 0 where it has no vote.
func (g *Group) otherVoters() (others []raft.ServerID, missing int) {
	self := false
	for _, s := range g.servers() {
		switch {
		case s.Suffrage != raft.Voter:
		case s.ID == raft.ServerID(g.host.cfg.NodeID):
			self = true
		default:
			others = append(others, s.ID)
		}
	}
	if !self {
		return others, -1
	}
	return others, (len(others) + 1) / 2
}

// TermProof accompanies a read that a member forwards to the leader. It holds the member's term after the read reached it.
// The zero TermProof proves nothing.
type TermProof struct {
	Node string
	Term uint64
}

// TermProof returns this node's, for the leader that it knows.
func (g *Group) TermProof() TermProof {
	leader := g.Leader().ID
	if leader == "" {
		return TermProof{}
	}
	return TermProof{g.host.cfg.NodeID, g.reportedTerm(leader)}
}

// proven returns the commit index if one other member's term makes it certain, for the same reasons as in quorumAtTerm.
func (g *Group) proven(w TermProof) (commit uint64, ok bool) {
	term := g.raft.CurrentTerm()
	if w.Term == 0 || w.Term > term || !g.barrierPassed(term) {
		return 0, false
	}
	others, missing := g.otherVoters()
	if missing != 1 || !slices.Contains(others, raft.ServerID(w.Node)) {
		return 0, false
	}
	return g.raft.CommitIndex(), true
}

// askAgain is how long a round waits for the answers to heartbeats that were sent after it began. The one that Raft's check
// asks for may be left out where another is just in progress.
const askAgain = 20 * time.Millisecond

// verifyByHeartbeats makes sure by heartbeats that a majority followed after a time, at the same term throughout. It is for when too few
// members have said their terms.
func (g *Group) verifyByHeartbeats(ctx context.Context, term uint64, began time.Time) error {
	defer g.transport.HurryHeartbeats()()
	for {
		if err := g.readError(g.await(ctx, g.raft.VerifyLeader)); err != nil { // it sends heartbeats at once
			return err
		}
		if g.raft.CurrentTerm() != term {
			return &NotLeaderError{Leader: g.Leader()}
		}
		followed, moved := g.quorumAcked(term, began)
		again := time.NewTimer(askAgain)
		for waiting := true; waiting && !followed; {
			select {
			case <-moved:
				followed, moved = g.quorumAcked(term, began)
			case <-again.C:
				waiting = false
			case <-ctx.Done():
				again.Stop()
				return g.readError(context.Cause(ctx))
			}
		}
		again.Stop()
		if followed {
			return nil
		}
	}
}

// quorumAcked reports whether a majority, this node among them, has taken a heartbeat of a term that was sent after a time.
func (g *Group) quorumAcked(term uint64, after time.Time) (bool, <-chan struct{}) {
	followers, moved := g.transport.AckedSince(term, after)
	voters := g.Voters()
	votes := lists.Count(voters, func(id string) bool { return followers[raft.ServerID(id)] || id == g.host.cfg.NodeID })
	return votes > len(voters)/2, moved
}
