package election

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// settled reports whether a change of members may be begun: the last control entry is of the owner's epoch and agreed on.
func (x *step) settled() bool {
	last := len(x.Record.Control) - 1
	return x.phase == Owning && !x.Checking() && x.Record.Control[last].EntryID.Epoch == x.epoch && x.agreed(last)
}

// isAlive reports whether a member was heard from lately.
func (x *step) isAlive(id MemberID) bool {
	p := x.peer(id)
	return id == x.Record.Self || p != nil && !p.lost && x.now-p.heard <= x.set.Alone
}

// reconfigure makes any change of members that is due without an operator. A member that has caught up counts again. One
// that has lost acknowledged entries is readmitted. If too few copies are left to confirm waiting entries, the rest record
// with the voters that they continue alone. They don't while nothing waits: the silent member may only be slow, and could
// no longer take over.
func (x *step) reconfigure() {
	if x.changeable() != nil || x.readmit() {
		return
	}
	c := x.config()
	var voters, copies int
	var silent *Member
	for i, m := range c.Members {
		lives := x.isAlive(m.ID)
		if (m.Joining || m.Behind) && lives && x.begun() && x.caughtUp(m.ID) {
			m.Joining, m.Behind = false, false
			x.change(c.with(m))
			return
		}
		switch {
		case m.votes() && lives:
			voters++
		case m.copies() && silent == nil:
			silent = &c.Members[i]
		}
		if m.copies() && lives {
			copies++
		}
	}
	if silent != nil && copies < c.Need() && voters >= c.Majority() && x.confirmed < x.Record.Last {
		m := *silent
		m.Behind = true
		x.change(c.with(m))
	}
}

// readmit readmits members that have lost acknowledged entries because their disks are an old image, and reports whether it
// began a change. Such a member may have forgotten its promises too. So the others first agree that it takes part in no
// decision. Nothing then depends on it, and it is sent everything, like a new member.
//
// Of two voters there are no others, and no decision was made without this owner. There the member counts again under the
// next epoch.
func (x *step) readmit() bool {
	c := x.config()
	voters, _ := c.count()
	for i := range x.peers {
		p := &x.peers[i]
		m, ok := c.Find(p.id)
		switch {
		case !p.lost || !ok:
		case m.Joining:
			*p = peer{id: p.id, next: x.Record.Last + 1, heard: p.heard}
		case c.Majority() == voters:
			x.beginCheck(x.next(), true)
			return true
		default:
			m.Joining, m.Behind = true, false
			if next := c.with(m); x.majorityAcked(c) && x.majorityAlive(next) {
				x.change(next)
				return true
			}
		}
	}
	return false
}

// caughtUp reports whether a member holds enough to count as a copy again. While clients write it never draws level with
// the owner, so it catches up in rounds, each up to where the log ended when the round began. After a round that took no
// longer than an acknowledgement may take, it counts: writes wait for it from then on, for about as long.
func (x *step) caughtUp(id MemberID) bool {
	p, end := x.peer(id), x.end(id)
	if p == nil || p.match >= min(x.confirmed, end) {
		return p != nil
	}
	if p.match < p.round.end {
		return false
	}
	short := p.round.end > 0 && p.known-p.round.began <= x.set.Resend
	p.round = round{end, x.now}
	return short
}

// change writes the next configuration.
func (x *step) change(c Config) {
	r := &x.Record
	at := EntryID{x.epoch, r.Last + 1}
	x.write(Write{Prev: r.LastID(), Control: []Control{{at, c}}, Last: at.Position})
	x.updatePeers(x.now)
	x.note(Note{Kind: NoteConfig})
	x.advance()
	x.broadcast()
}

// changeable says why no change of members can be begun now.
func (x *step) changeable() error {
	owner, epoch := x.Owner()
	switch {
	case x.phase != Owning:
		return &NotOwnerError{owner, epoch}
	case x.flip.to != 0:
		return ErrFlipping
	case !x.settled() || len(x.Record.Control) >= MaxControl:
		return ErrBusy
	}
	return nil
}

// add admits a new member. It counts once it has caught up.
func (x *step) add(e Add) error {
	if err := x.changeable(); err != nil {
		return err
	}
	c := x.config()
	if len(c.Members) >= MaxMembers || max(c.Highest, e.Instead) == 1<<16-1 {
		return ErrFull
	}
	x.out.Member, x.out.Wrote = max(c.Highest, e.Instead)+1, Range{x.Record.Last + 1, x.Record.Last + 1}
	x.change(c.with(Member{ID: x.out.Member, Role: e.Role, Region: e.Region, Joining: true}).found(e.Instead))
	return nil
}

// remove leaves a member out, under the old quorum and the new one. What only it had goes to its ledger when it rejoins.
func (x *step) remove(id MemberID) error {
	if err := x.changeable(); err != nil {
		return err
	}
	if id == x.Record.Self {
		return ErrIsOwner
	}
	if _, ok := x.config().Find(id); !ok {
		return ErrNoMember
	}
	next := x.config().without(id)
	if !x.majorityAlive(next) || !x.majorityAcked(x.config()) {
		return errFew
	}
	x.change(next)
	return nil
}

// majorityAlive reports whether a majority of a configuration's voters was heard from lately.
func (x *step) majorityAlive(c Config) bool {
	return c.majority(x.isAlive)
}

// majorityAcked reports whether a majority of a configuration's voters has lately acknowledged something to this leader, and so
// would agree to a new configuration. Having been a member when the leader began is not enough: a lost member would block
// the change forever.
func (x *step) majorityAcked(c Config) bool {
	return c.majority(func(id MemberID) bool { return x.isAlive(id) && x.match(id) > 0 })
}

// forceLeap is how many epochs a force skips. When two sides have diverged the higher epoch wins, and that must not be the
// side that merely restarted more often (see Anew).
const forceLeap = 1 << 16

// force leaves members out at an operator's request, and claims among the rest. It waits out any lease that may be in
// force: nobody needs to force while the owner lives.
func (x *step) force(e Force) error {
	c, err := x.configWithout(e.Remove)
	if err != nil {
		return err
	}
	if till, ok := x.Leased(); ok && x.now < till || !x.breaksNoLease(x.Record.Self, 0) || x.electionBlocked(c) {
		return ErrOwnerLives
	}
	x.follow()
	x.forced = &c
	x.updatePeers(x.now)
	x.waitForOwner()
	x.released = 0
	x.requestVotes(Claiming, EpochOf(max(x.Record.Promised, x.seen).Counter()+forceLeap+e.Leap, x.Record.Self), 0)
	return nil
}

// Conceded reports whether this member was told that it was left out, and has promised the winning epoch. That epoch's
// owner is not in the configuration here. Without this check a member that had left out all others would elect itself
// again, beside that owner.
func (s *State) Conceded() bool {
	c, owner := s.Record.Config(), s.Record.Promised.Owner()
	_, known := c.Find(owner)
	return owner != 0 && !known && c.copies(s.Record.Self) && (c.Majority() == 1 || slices.Contains(c.Gone, owner))
}

// configWithout returns the configuration without some members, in which this one counts.
func (s *State) configWithout(ids []MemberID) (Config, error) {
	c := s.Record.Config()
	for _, id := range ids {
		if _, ok := c.Find(id); !ok || id == s.Record.Self {
			return Config{}, ErrNoMember
		}
	}
	self, ok := c.Find(s.Record.Self)
	if !ok || self.Role != Data || self.Joining || len(ids) == 0 && !s.Conceded() {
		return Config{}, ErrNoMember
	}
	self.Behind = false
	next := c.without(ids...).with(self)
	next.Number, next.Forced = c.Number+1, true
	next.Gone = append(slices.Clip(c.Gone), ids...)
	next.Gone = next.Gone[max(0, len(next.Gone)-MaxMembers):]
	if len(c.Gone) == 0 {
		next.Fork = s.Record.Last
	}
	return next, nil
}

// electionBlocked reports whether so many of a configuration's voters follow an owner that this member can't be elected. It may hear of that
// owner only through them.
func (s *State) electionBlocked(c Config) bool {
	free, _ := c.count()
	for _, p := range s.peers {
		if p.would == bound && c.votes(p.id) {
			free--
		}
	}
	return free < c.Majority()
}

// Outrun reports whether a witness will never vote for this member, because it has recorded that another one continued
// without it. To own the shard anyway, by an operator's force, this member has to leave out that witness too.
func (s *State) Outrun(id MemberID) bool {
	p, m := s.peer(id), s.member(id)
	return p != nil && p.would == ahead && m.Role == Witness
}

// Cost returns what a force would cost that leaves the given members out.
func (s *State) Cost(ids []MemberID, now time.Duration) (Cost, error) {
	next, err := s.configWithout(ids)
	if err != nil {
		return Cost{}, err
	}
	if s.electionBlocked(next) {
		return Cost{}, ErrOwnerLives
	}
	c := s.Record.Config()
	voters, copies := Config{Members: lists.Filter(c.Members, func(m Member) bool { return slices.Contains(ids, m.ID) })}.count()
	self, _ := c.Find(s.Record.Self)
	// Another member may have owned the shard under an epoch unknown here, such as a region that left this one out.
	passed := s.Record.Promised > s.Record.LastID().Epoch
	unsure := self.Behind || s.Conceded() || passed || s.confirmedConfig().Number != c.Number
	for _, p := range s.peers {
		unsure = unsure || next.votes(p.id) && p.would != willing // it may know more
	}
	alone := copies > 0 && voters >= c.Majority() // they may have recorded that they continue without this member
	return Cost{Unknown: copies >= c.Need() || alone || unsure, Last: s.Record.LastID(), Confirmed: s.Confirmed(),
		Wait: max(0, s.heldTill-now)}, nil
}
