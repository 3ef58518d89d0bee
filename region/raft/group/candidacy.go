package group

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Candidacy is the election state of a group on this node.
type Candidacy struct {
	Term      uint64 // the node is at
	LastTerm  uint64 // of the last entry of its log, or of its snapshot where that goes further
	LastIndex uint64
	Voters    int    // of the group
	Votes     bool   // this node is one of them
	Follows   bool   // it waits for a leader, or asks for votes: Campaign does something
	Leads     bool   // as far as it knows
	Asks      bool   // it waits for votes at Term, and may still get enough of them
	Leader    string // the leading member, as far as it knows
}

// Candidacy describes the group at this moment. What Raft changes meanwhile may be seen in part.
func (g *Group) Candidacy() Candidacy {
	role, term, end := g.raft.State(), g.raft.CurrentTerm(), g.logEnd()
	s := Candidacy{
		Term: term, LastTerm: end.term, LastIndex: end.index, Voters: end.voters, Votes: end.isVoter && !g.host.StaleDisk(),
		Follows: role == raft.Follower || role == raft.Candidate, Leads: g.IsLeader(), Leader: g.leader().ID,
	}
	s.Asks = role == raft.Candidate && g.transport.tally.canWin(s.Term, s.Voters)
	return s
}

// voteTally reports whether this node can still win the last election that it called. Raft does not tell, so the tally counts
// refusals. The zero tally has seen no election.
type voteTally struct {
	mu       sync.Mutex
	term     uint64
	refused  int    // voters who did not give their votes at term, whatever the reason
	preVoted uint64 // the last term at which this node only asked whether it would get votes
}

// record records a voter's answer.
func (b *voteTally) record(term uint64, granted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if term > b.term {
		b.term, b.refused = term, 0
	}
	if term == b.term && !granted {
		b.refused++
	}
}

// preVote notes that this node asks for nothing more at a term than whether it would get votes at the next.
func (b *voteTally) preVote(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.preVoted = term
}

// canWin reports whether a candidate at a term may still win a majority.
func (b *voteTally) canWin(term uint64, voters int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	lost := b.term == term && voters-b.refused <= voters/2
	return b.preVoted != term && !lost
}
