package election

// CannotBeOutvoted reports whether the member owns the shard, and every election needs its vote, as with two voters. No later owner
// then lacks an entry that it holds, unless an operator forces one, or its disks are replaced by an old image.
func (s *State) CannotBeOutvoted() bool {
	unanimous := func(c Config) bool {
		voters, _ := c.count()
		return c.votes(s.Record.Self) && c.Majority() == voters
	}
	return s.phase == Owning && unanimous(s.config()) && unanimous(s.confirmedConfig())
}
