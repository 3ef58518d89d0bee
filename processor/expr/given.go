package expr

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// TimeSlot returns the second slot that a Field reads if it is taken as a time; see Scope.TimeOf.
func (n *Node) TimeSlot() (slot int, ok bool) { return n.timeSlot, n.timed }

// Given returns a program that computes what p does, except that it finds the values of some parts in slots of its record. It returns nil
// if p can't be taken apart.
func Given(p *Program, slots map[*Node]int) *Program {
	if len(slots) == 0 {
		return p
	}
	var replace func(*Node) *Node
	replace = func(n *Node) *Node {
		part := *n
		slot, given := slots[n]
		if !given {
			part.Args = lists.Map(n.Args, replace)
			return &part
		}
		part.Op, part.Name, part.Args = Computed, "", nil
		part.compute = func(rec []crdt.Value) (crdt.Value, error) { return rec[slot], nil }
		return &part
	}
	out := &Program{source: p.source, place: p.place, tree: replace(p.tree), bare: -1}
	switch {
	case out.tree.Op == Computed:
		out.eval = out.tree.compute
	case p.compiler == nil:
		return nil
	default:
		c := *p.compiler
		out.eval = c.compile(out.tree)
	}
	return out
}

// Condition returns the program of a part of p that is true, false or null. p must come from Checker.Check.
func Condition(p *Program, part *Node) *Program {
	if part == p.tree {
		return p
	}
	c := *p.compiler
	return &Program{source: p.source, place: p.place, tree: part, eval: c.truth(c.compile(part)), bare: -1, compiler: p.compiler}
}

// settings returns a compiler with the same rules, which keeps nothing of the job's file alive.
func (c *compiler) settings() *compiler {
	kept := *c
	kept.Scope = Scope{What: c.Scope.What, Record: c.Scope.Record, Raw: c.Scope.Raw, Digits: c.Scope.Digits}
	kept.unwritten = nil
	return &kept
}
