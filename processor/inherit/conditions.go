package inherit

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// condition computes a part of the new table's filter for a stored version. A later update that leaves its field out inherits the outcome.
type condition struct {
	plan.Condition
	recipe
	outcomes []int // those of its reads that are outcomes of the old filter
	// continues says that the change has additions. Then a stored null may be a field that an earlier change has added.
	continues bool
}

// planConditions finds the recipes of the new filter's conditions. old is nil if the old input has no patches.
func (m *Match) planConditions(old *plan.Patching, known facts) {
	known = maps.Clone(known)
	if old == nil {
		old = &plan.Patching{}
		for _, passed := range conjuncts(m.old.Where) { // only such rows have values
			known[m.widened(passed)] = constant(crdt.Bool(true))
		}
	}
	for _, c := range old.Conditions {
		known[m.widened(expr.Tree(c.Program))] = itemFact(c.Item)
	}
	for _, part := range m.patching.Conditions {
		c := condition{Condition: part, recipe: m.derive(part.Program, known), continues: len(m.Additions) > 0}
		for _, was := range old.Conditions {
			if len(c.missing) > 0 && shareField(was.Program, part.Program) { // so it is a gap where that one is
				c.reads = append(c.reads, was.Item)
			}
			if slices.Contains(c.reads, was.Item) {
				c.outcomes = append(c.outcomes, was.Item)
			}
		}
		m.patching.conditions = append(m.patching.conditions, c)
	}
}

func shareField(a, b *expr.Program) bool {
	return slices.ContainsFunc(expr.Tree(a).Fields(), func(f *expr.Node) bool {
		return expr.Tree(b).Has(func(n *expr.Node) bool { return n.Op == expr.Field && n.Name == f.Name })
	})
}

// differsInItems reports whether the two inputs evaluate other things, so that the new one may lack the fields of a joint condition.
func (m *Match) differsInItems() bool { return !slices.Equal(m.old.evaluated(), m.new.evaluated()) }

// outcome returns the recipe of the condition's item, in a version that has passed the old filter or not.
func (c condition) outcome(passed bool) recipe {
	return recipe{reads: c.reads, eval: func(s stored) (crdt.Value, error) {
		if len(c.missing) > 0 || slices.ContainsFunc(c.reads, func(item int) bool { return c.doubts(s, item) }) {
			return c.Assumption(passed), nil
		}
		return plan.Outcome(c.eval(s)), nil
	}}
}

// doubts reports whether a stored item may not be what the row's record has.
func (c condition) doubts(s stored, item int) bool {
	if !slices.Contains(c.outcomes, item) {
		return c.continues && s.item(item).IsNull()
	}
	_, assumed := plan.Truth(s.item(item))
	return assumed
}
