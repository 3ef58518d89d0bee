package shard

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
)

// followRules gives the jobs that an earlier release has stored the rules of the format that has just come into force.
func (a *applier) followRules() {
	for _, g := range a.st.Stored() {
		if g.Plan.Rules == 0 {
			continue
		}
		j, err := job.LoadIn(a.st.Format, g.Name, g.Plan.File, g.Pinned)
		switch {
		case err != nil:
			a.Fail(fmt.Errorf("load job %s in format %d: %w", g.Name, a.st.Format, err))
		case a.st.shelf[g.ID] != nil:
			shelved := *g
			shelved.setPlan(j, a.cfg)
			a.st.setShelved(g.ID, &shelved)
		default:
			a.replan(a.edit(g.ID), j)
		}
	}
}

// HasNewRules reports whether an earlier release has stored the job, and the raise has given it today's rules. Equal points then don't
// prove equal cells.
func (g *Generation) HasNewRules() bool { return g.Plan.Rules == format.Newest }

// isCutOver reports whether a command has a point with a crdt.Cutover.
func isCutOver(c Command) bool {
	switch c := c.(type) {
	case *Advance:
		for i := range c.Ranges {
			if c.Ranges[i].To.Cutover != (crdt.Cutover{}) {
				return true
			}
		}
	case *Install:
		for _, p := range c.To {
			if p.Cutover != (crdt.Cutover{}) {
				return true
			}
		}
	}
	return false
}
