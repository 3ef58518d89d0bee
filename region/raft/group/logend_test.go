package group

import (
	"slices"
	"testing"
)

func TestTheCachedEndOfTheLogFollowsCommandsAndMembers(t *testing.T) {
	c := newCluster(t, 3, nil)
	agree := func(voters int) {
		t.Helper()
		c.await("the same cached end on all members", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *node) bool {
				g := n.group
				s := g.Candidacy()
				return g.committedEnd.Load() == nil || s.Voters != voters || s.LastIndex != g.lastStored() || s.LastTerm != g.log.LastTerm()
			})
		})
	}
	c.propose("a")
	agree(3)
	c.propose("b")
	agree(3)
	c.alter(Demote, (c.leader()+1)%3)
	agree(2)
}
