package inherit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// fingerprint returns a text that two expressions share if they compute the same of every record. Unlike expr.Node.Canon it has the types
// of their fields, and their conversions.
func fingerprint(n *expr.Node, field func(*expr.Node) string) string {
	switch n.Op {
	case expr.Literal:
		return n.Name
	case expr.Field:
		return field(n)
	}
	args := lists.Map(withDeclaredUnit(n), func(arg *expr.Node) string { return fingerprint(arg, field) })
	if n.Op == expr.Binary && (n.Name == "*" || n.Name == "==" || n.Name == "!=") {
		slices.Sort(args)
	}
	return fmt.Sprintf("(%d %s %s)", n.Op, n.Name, strings.Join(args, " "))
}

// withDeclaredUnit returns a node's arguments. A time that is read by fit_time is the same as by its unit, in each record that is
// valid for both. So a column may gain its precision.
func withDeclaredUnit(n *expr.Node) []*expr.Node {
	isCall := func(n *expr.Node, name string) bool { return n.Op == expr.Call && n.Name == name }
	if (isCall(n, "timestamp") || isCall(n, "timestamp_us")) && len(n.Args) == 1 && isCall(n.Args[0], "fit_time") {
		return n.Args[0].Args
	}
	return n.Args
}

// fingerprint returns that of a part of one of the input's expressions.
func (s side) fingerprint(n *expr.Node) string {
	if s.Process != nil { // its fields may be the function's, whose types compareReading has compared
		return n.Canon()
	}
	return fingerprint(n, func(f *expr.Node) string { return plan.FieldReading(s.Input, s.Fields[f.Slot]) })
}

// widened returns the fingerprint of an old expression as if its fields had their new, wider types, where that leaves its value as it is.
func (m *Match) widened(n *expr.Node) string {
	if m.old.Process != nil || n.Has(dependsOnTypes) {
		return m.old.fingerprint(n)
	}
	return fingerprint(n, func(node *expr.Node) string {
		f := m.old.Fields[node.Slot]
		if changed, ok := m.new.fieldLike(f); ok && widens(f, changed) {
			f.Type, f.Scale = changed.Type, changed.Scale
		}
		return plan.FieldReading(m.old.Input, f)
	})
}

// dependsOnTypes reports whether an operation may give another result for the same numbers in a wider type.
func dependsOnTypes(n *expr.Node) bool {
	return n.Op == expr.Call || n.Op == expr.Convert || (n.Op == expr.Binary && (n.Name == "/" || n.Name == "%"))
}

// same reports whether an old and a new expression give equal values, or are both nil.
func (m *Match) same(old, changed *expr.Program) bool {
	if old == nil || changed == nil {
		return old == changed
	}
	return m.widened(expr.Tree(old)) == m.new.fingerprint(expr.Tree(changed))
}

// evaluated lists all that the input evaluates of a record, and so all that can make one invalid.
func (s side) evaluated() (all []string) {
	of := func(p *expr.Program) string {
		if p == nil {
			return ""
		}
		return s.fingerprint(expr.Tree(p))
	}
	for _, a := range s.aggregates() {
		all = append(all, fmt.Sprint(a.Op, a.Param, of(a.Arg), " by ", of(a.By), " where ", of(a.Where)))
	}
	if body := s.stage.Selection(); body != nil {
		all = lists.Map(body.Kept[s.index], of)
	}
	slices.Sort(all)
	return append(all, of(s.Where))
}

// quote returns an expression for a message.
func quote(p *expr.Program) string { return strict.Shorten(p.String()) }
