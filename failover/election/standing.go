package election

import "time"

// CannotBeOutvoted reports whether the member owns the shard, and every election needs its vote, as with two voters. No later owner
// then lacks an entry that it holds, unless an operator forces one, or its disks are replaced by an old image.
func (s *State) CannotBeOutvoted() bool {
	unanimous := func(c Config) bool {
		voters, _ := c.count()
		return c.votes(s.Record.Self) && c.Majority() == voters
	}
	return s.phase == Owning && unanimous(s.config()) && unanimous(s.confirmedConfig())
}

// InTouch reports whether a region follows this owner, and was heard from lately.
func (s *State) InTouch(region string, now time.Duration) bool {
	m, _ := s.config().Member(region)
	p := s.peer(m.ID)
	return p != nil && !p.lost && p.match > 0 && now-p.heard <= s.set.Alone
}
