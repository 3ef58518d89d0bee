package election

import (
	"slices"
	"time"
)

// MaxLeap bounds Anew.Leap.
const MaxLeap = 1 << 8

// check is an owner's question to the other members whether its disks are an old image. Until they have answered, it writes,
// confirms and serves nothing.
type check struct {
	epoch  Epoch         // that it asks about, and claims if it can't keep its own; 0 for no check
	renew  bool          // it can't keep its own
	due    time.Duration // when it stops waiting for the rest, once a majority has answered
	claims bool
}

// Checking reports whether the member owns the shard by its record, and waits for a majority of the voters to confirm that.
func (s *State) Checking() bool { return s.check.epoch > 0 }

// Unsure reports whether Anew has yet to run its course. If so, the next leader on this node needs it again.
func (s *State) Unsure() bool { return s.leap > 0 || s.Checking() }

// next returns the epoch to claim.
func (x *step) next() Epoch {
	leap := max(1, x.leap)
	return EpochOf(max(x.Record.Promised, x.seen).Counter()+leap, x.Record.Self)
}

// distrustRecord makes a member distrust its record. An owner checks it with the voters. Any other member skips epochs when it claims,
// until all voters have said what they have promised.
func (x *step) distrustRecord(leap uint64) {
	switch {
	case x.ownsAlone():
		x.skip(leap)
	case x.phase != Owning:
		if x.member(x.Record.Self).Role == Data {
			x.leap = leap
		}
	default:
		x.leap = leap
		// Nobody else need hold what it has confirmed alone, so nobody could say that it has forgotten some.
		x.beginCheck(x.next(), x.config().Need() == 1)
	}
}

// renew moves an owner to an epoch above one of its own.
func (x *step) renew(e Renew) error {
	switch owner, epoch := x.Owner(); {
	case x.phase != Owning:
		return &NotOwnerError{owner, epoch}
	case x.flip.to != 0:
		return ErrFlipping
	case x.epoch > e.Above:
	case x.check.epoch > e.Above:
		x.check.renew = true
	case x.ownsAlone():
		x.seen = max(x.seen, e.Above)
		x.skip(e.Leap)
	default:
		x.beginCheck(EpochOf(max(x.seen, e.Above).Counter()+e.Leap, x.Record.Self), true)
	}
	return nil
}

// ownsAlone reports whether the member owns the shard and is the only voter.
func (x *step) ownsAlone() bool {
	voters, _ := x.config().count()
	return x.phase == Owning && voters == 1
}

// skip moves an owner to a later epoch, if it is the only voter.
func (x *step) skip(leap uint64) {
	if !x.ownsAlone() || !x.mayClaim() {
		return
	}
	x.moveTo(EpochOf(max(x.Record.Promised, x.seen).Counter()+leap, x.Record.Self))
}

// moveTo begins an epoch that an owner has won while it kept its old one. Its own promise is the first entry. Between a
// promise and that entry its region would not own the shard, and would resend all rows afterwards.
func (x *step) moveTo(e Epoch) {
	x.follow()
	x.epoch = e
	x.begin()
}

// askSilentVoters asks the voters that have said nothing since the start. Their answers tell which epochs were promised.
func (x *step) askSilentVoters() {
	silent := false
	for i := range x.peers {
		p := &x.peers[i]
		if p.spoke || !x.config().votes(p.id) {
			continue
		}
		if silent = true; x.phase == Following && (p.asked == 0 || x.now-p.asked >= x.set.Resend) {
			p.asked = x.now
			x.send(Message{Kind: PreClaim, To: p.id, Epoch: x.next(), EntryID: x.Record.LastID()})
		}
	}
	if !silent {
		x.leap = 0
	}
}

func (x *step) beginCheck(e Epoch, renew bool) {
	x.check = check{epoch: e, renew: renew}
	for i := range x.peers {
		x.peers[i].voted, x.peers[i].answered = false, false
	}
	x.askCheck()
}

// askCheck asks the members that have yet to answer the check, or to vote.
func (x *step) askCheck() {
	for _, p := range x.peers {
		m := Message{Kind: PreClaim, To: p.id, Epoch: x.check.epoch, EntryID: x.Record.LastID()}
		switch {
		case !p.answered:
			x.send(m)
		case x.check.claims && !p.voted && x.config().votes(p.id):
			m.Kind = Claim
			x.send(m)
		}
	}
}

// checked handles an answer to the check.
func (x *step) checked(p *peer, m Message) {
	c := x.config()
	ahead := m.EntryID.Epoch == x.epoch && m.EntryID.Position > x.Record.Last
	switch {
	case m.Promised == x.check.epoch && x.check.claims: // the answer to a repeated claim is a refusal
		p.voted = p.answered
	case m.Promised > x.epoch && c.votes(p.id):
		x.overtaken()
		return
	case ahead && (c.copies(p.id) || m.Number > c.Number):
		x.resignAsStale()
		return
	case m.OK:
		p.answered, p.voted = true, p.voted || !x.check.claims
	case m.Promised > x.epoch || m.EntryID.Position > 0: // it holds other entries, but can't take over with them
		p.answered, x.check.renew = true, true
	}
	x.decide()
}

// decide ends the check if it can. The owner keeps its epoch only if no member holds more of it. A silent one may, and it may
// be the only one, so it is given the length of a lease to say so.
func (x *step) decide() {
	c := &x.check
	if !x.config().majority(func(id MemberID) bool { return id == x.Record.Self || x.peer(id).voted }) {
		return
	}
	all := !slices.ContainsFunc(x.peers, func(p peer) bool { return !p.answered })
	switch {
	case c.claims:
		x.moveTo(c.epoch)
	case !c.renew && all:
		x.check, x.leap = check{}, 0
		x.lead()
	case all || c.due > 0 && x.now >= c.due:
		c.claims = true
		for i := range x.peers {
			x.peers[i].voted = false
		}
		x.askCheck()
	case c.due == 0:
		c.due = x.now + x.set.Lease
	}
}

// lostOwnWrites reports whether the member has found that its log lacks what it had written as the owner, and follows nobody
// yet who has it.
func (r Record) lostOwnWrites() bool { return r.Promised > 0 && r.Promised.Owner() == 0 }

// resignAsStale gives the epoch up because another member holds more of it than this one, its owner. So this region runs on an
// old image of its disks, and would write other entries at positions it has already used. It promises an epoch that belongs
// to nobody; see mayClaim.
func (x *step) resignAsStale() {
	x.note(Note{Kind: NoteLost, Epoch: x.epoch, EntryID: x.Record.LastID(), Member: x.Record.Self})
	x.follow()
	x.command(Command{Kind: Promise, Epoch: max(x.Record.Promised, x.seen).Next(0)})
	x.waitForOwner()
}
