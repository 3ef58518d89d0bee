package migrate

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group"
)

// The replicas of a shard choose one converted state by single-decree Paxos. There are no messages but each replica's standing, which
// the others poll. As in Raft, only a replica that no member of a majority outranks proposes, and it proposes what it has.

// round is a ballot. It belongs to the node that has begun it.
type round struct {
	Number uint64
	Node   string
}

func (r round) compare(o round) int {
	return cmp.Or(cmp.Compare(r.Number, o.Number), cmp.Compare(r.Node, o.Node))
}

// origin is what a replica has of the old shard. Replicas with equal ones convert it to equal states.
type origin struct {
	End     group.Position // of the log
	Applied uint64         // the index of the store's last command
}

// state describes a checkpoint that a replica can begin with.
type state struct {
	Head   group.SnapshotHead
	Chain  crdt.Hash
	Format uint32
	Origin origin // zero unless it is the result of a conversion
}

// vote is what a replica stores of the agreement.
type vote struct {
	Promised round
	Accepted round  // zero until it has accepted a State
	State    *state // which the replica has on its disk
	Chosen   bool   // the State is final
}

// standing is what a replica tells the others. One that runs has only a Chosen State with its Format.
type standing struct {
	vote
	Node   string
	Origin origin
	Term   uint64       // Raft's current one
	Seats  []group.Seat // at the end of its log
	Fenced bool         // it has forgotten entries that it once acknowledged
}

// seats returns the members of the group, as far as the replica knows.
func (s standing) seats() []group.Seat {
	if s.State != nil {
		return s.State.Head.Seats
	}
	return s.Seats
}

// outranks reports whether the replica must be preferred as the proposer. The last two criteria only break ties: the store that is
// further needs less of its log.
func (s standing) outranks(o standing) bool {
	return cmp.Or(s.Accepted.compare(o.Accepted),
		cmp.Compare(s.Origin.End.Term, o.Origin.End.Term), cmp.Compare(s.Origin.End.Index, o.Origin.End.Index),
		cmp.Compare(s.Origin.Applied, o.Origin.Applied), cmp.Compare(o.Node, s.Node)) > 0
}

// teacher returns a replica whose final state this one is to take, if there is one.
//
// A state of the previous format is that of a replica which has needed no conversion. It may be unable to make a snapshot that helps,
// so a majority that can convert does that. And one that has accepted a conversion may have made it final without knowing, unless a
// majority has gone on without it.
func (s standing) teacher(others []standing) (standing, bool) {
	final := lists.Filter(others, func(o standing) bool { return o.Chosen })
	if o, ok := lists.Find(final, func(o standing) bool { return o.State.Format >= format.Newest }); ok || len(final) == 0 {
		return o, ok
	}
	_, canConvert := s.electorate(others)
	_, haveGoneOn := s.voters(final)
	return final[0], haveGoneOn || (!canConvert && s.Accepted == round{})
}

// voters returns those of some replicas that have a vote in the replica's group, and whether they are a majority of it.
func (s standing) voters(among []standing) (list []standing, majority bool) {
	seats := lists.Filter(s.seats(), func(x group.Seat) bool { return x.Voter })
	list = lists.Filter(among, func(o standing) bool {
		return slices.ContainsFunc(seats, func(x group.Seat) bool { return x.ID == o.Node })
	})
	return list, len(list) > len(seats)/2
}

// electorate returns the voters whose logs count, among the replica and others.
func (s standing) electorate(others []standing) (list []standing, majority bool) {
	return s.voters(lists.Filter(append([]standing{s}, others...), func(o standing) bool {
		return !o.Chosen && !(o.Fenced && o.Accepted == round{})
	}))
}

// canEnd reports whether enough replicas answer for the replica to get a final state.
func (s standing) canEnd(others []standing) bool {
	_, majority := s.electorate(others)
	_, canLearn := s.teacher(others)
	return s.Chosen || majority || canLearn
}

// action is what a replica does next.
type action int

const (
	wait    action = iota
	promise        // to accept nothing below the round
	propose        // accept its own state in its own round; without one it converts its origin, under the term
	accept         // the state of another replica
	choose         // its state is final
	learn          // the final state of another replica
)

// step is an action with its arguments.
type step struct {
	action action
	round  round
	term   uint64
	from   standing
}

// next decides the next step of a replica. The standings of the others may be of any age.
func next(self standing, others []standing) step {
	if self.Chosen {
		return step{}
	}
	all := append([]standing{self}, others...)
	_, isChosen := self.voters(lists.Filter(all, func(o standing) bool { return o.Accepted == self.Accepted }))
	if isChosen && self.Accepted != (round{}) {
		return step{action: choose}
	}
	if from, ok := self.teacher(others); ok {
		return step{action: learn, from: from}
	}
	latest := slices.MaxFunc(all, func(a, b standing) int { return a.Promised.compare(b.Promised) }).Promised
	if latest != self.Promised {
		return step{action: promise, round: latest}
	}
	if from, ok := lists.Find(all, func(o standing) bool { return o.Accepted == latest && !o.Chosen }); ok && latest != (round{}) {
		if self.Accepted == latest {
			return step{}
		}
		return step{action: accept, from: from}
	}
	return lead(self, others)
}

// lead decides for a replica that has promised the latest round, in which nobody has accepted anything.
func lead(self standing, others []standing) step {
	if self.Promised.Node == self.Node {
		others = lists.Filter(others, func(o standing) bool { return o.Promised == self.Promised })
	}
	voters, majority := self.electorate(others)
	switch {
	case !majority || voters[0].Node != self.Node || slices.ContainsFunc(voters, func(o standing) bool { return o.outranks(self) }):
		return step{}
	case self.Promised.Node != self.Node:
		return step{action: promise, round: round{self.Promised.Number + 1, self.Node}}
	}
	// Every entry of every log is of a term that a majority has reached. So no log continues from a state of the next term.
	return step{action: propose, term: slices.Max(lists.Map(voters, func(o standing) uint64 { return o.Term })) + 1}
}
