package group

import (
	"bytes"
	"runtime/pprof"
	"slices"
	"testing"
)

// blockedPipelines counts the process's pipelines that wait for entries.
func blockedPipelines() int {
	var stacks bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2) // a Buffer takes everything
	return bytes.Count(stacks.Bytes(), []byte(".blockWhileIdle("))
}

func TestACommandWakesTheIdlePipelines(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.propose("a")
	c.await("idle pipelines", func() bool { return blockedPipelines() >= 2 })
	if _, _, err := c.nodes[c.leader()].group.Propose(t.Context(), []byte("b")); err != nil {
		t.Fatal(err)
	}
}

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
