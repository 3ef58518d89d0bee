package inherit

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// compareFilters finds out whether the new filter can be applied to what is stored. It must pass nothing that the old one has dropped.
func (m *Match) compareFilters(stored facts) {
	old, changed := conjuncts(m.old.Where), conjuncts(m.new.Where)
	passed := lists.Map(old, m.widened)
	narrows := lists.All(old, func(was *expr.Node) bool {
		return slices.ContainsFunc(changed, func(is *expr.Node) bool { return m.implies(is, was) })
	})
	m.Widens = !narrows
	if narrows && lists.All(changed, func(n *expr.Node) bool { return slices.Contains(passed, m.new.fingerprint(n)) }) {
		return
	}
	// A plain table keeps an earlier version in place of one that is filtered, and that version is gone.
	if narrows && !m.old.sharesCells() && !m.old.IsPlainTable() {
		known := maps.Clone(stored)
		for _, condition := range passed {
			known[condition] = constant(crdt.Bool(true))
		}
		if filter := m.derive(m.new.Where, known); len(filter.missing) == 0 {
			m.filter = &filter
			return
		}
	}
	m.add(NoItem, "the changed filter")
}

// conjuncts returns the conditions that must all hold for a filter to pass a record.
func conjuncts(where *expr.Program) []*expr.Node {
	if where == nil {
		return nil
	}
	return plan.Conjuncts(expr.Tree(where))
}

// implies reports whether a new condition is known to hold only where an old one does.
func (m *Match) implies(is, was *expr.Node) bool {
	if m.new.fingerprint(is) == m.widened(was) {
		return true
	}
	if was.Op == expr.Binary && was.Name == "||" {
		return m.implies(is, was.Args[0]) || m.implies(is, was.Args[1])
	}
	if !comparesWithLiterals(is) || !comparesWithLiterals(was) || m.new.fingerprint(is.Args[0]) != m.widened(was.Args[0]) {
		return false
	}
	// Values that are listed must all pass. Of a range in the same direction, the bound must.
	listed := is.Op == expr.In || is.Name == "=="
	if !listed && (was.Op == expr.In || is.Name[0] != was.Name[0] || is.Name == "!=") {
		return false
	}
	return !slices.ContainsFunc(is.Args[1:], func(literal *expr.Node) bool { return !holds(was, literal.Value) })
}

// outcomes has for each comparison whether it holds of a value that is less than, equal to and greater than its literal.
var outcomes = map[string][3]bool{
	"<": {true, false, false}, "<=": {true, true, false}, "==": {false, true, false},
	">": {false, false, true}, ">=": {false, true, true}, "!=": {true, false, true},
}

func comparesWithLiterals(n *expr.Node) bool {
	_, compares := outcomes[n.Name]
	return (n.Op == expr.In || (n.Op == expr.Binary && compares)) &&
		lists.All(n.Args[1:], func(arg *expr.Node) bool { return arg.Op == expr.Literal && !arg.Value.IsNull() })
}

// holds reports whether a comparison with literals is true of a value.
func holds(comparison *expr.Node, v crdt.Value) bool {
	outcome := outcomes[comparison.Name]
	if comparison.Op == expr.In {
		outcome = outcomes["=="]
	}
	return slices.ContainsFunc(comparison.Args[1:], func(literal *expr.Node) bool {
		return v.Kind() == literal.Value.Kind() && outcome[crdt.Compare(v, literal.Value)+1]
	})
}

// passes reports whether the new filter passes a stored record.
func (m *Match) passes(s stored) (bool, error) {
	if m.filter == nil {
		return true, nil
	}
	return m.filter.holds(s)
}

func (r *recipe) holds(s stored) (bool, error) {
	v, err := r.eval(s)
	return err == nil && v.Kind() == crdt.KindBool && v.Bool(), err
}
