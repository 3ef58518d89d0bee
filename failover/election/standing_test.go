package election

import "testing"

func TestOnlyAnOwnerWhoseVoteEveryElectionNeedsCannotBeOutvoted(t *testing.T) {
	owning := func(self MemberID, c Config) *State { return new(Lead(FoundOwned(self, c, 1), Default(), 1, 0)) }
	for name, c := range map[string]struct {
		state *State
		want  bool
	}{
		"alone":              {owning(1, NewConfig(Data)), true},
		"of two":             {owning(1, NewConfig(Data, Data)), true},
		"the other of two":   {owning(2, NewConfig(Data, Data)), false},
		"of two and witness": {owning(1, NewConfig(Data, Data, Witness)), false},
		"of three":           {owning(1, NewConfig(Data, Data, Data)), false},
	} {
		if got := c.state.CannotBeOutvoted(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}

	s := owning(1, NewConfig(Data, Data, Data))
	s.Record.Control = append(s.Record.Control, Control{EntryID{s.Record.Promised, 2}, s.Record.Config().without(3)})
	s.Record.Last = 2
	if s.CannotBeOutvoted() {
		t.Error("a member that is being left out can still elect the other")
	}
}
