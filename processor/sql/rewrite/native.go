package rewrite

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file has the rules for names that only Watershed's own SQL has. A relation may have columns that * leaves out, and
// columns of one name are ambiguous only if their values differ.

// naming is what the pass knows about a column's name and value. Queries hand it on.
type naming struct {
	// value is equal in two columns that may be the same expression. It is nil if that may be true of any other column, as for
	// constants, and for the bounds of windows, which the sides of a join may share.
	value any
	// unlisted says that only the planner knows the name, or even how many columns this one stands for.
	unlisted bool
	// unnamed is the item that gives the column, if it has only a weak name in a query that stays as it is written; see claim.
	unnamed *sql.Item
}

// valueIn is the value of a relation's column, as a query of that relation sees it.
type valueIn struct {
	of    *Relation
	value any
}

// computedValue is the value of each item that is computed from the rows.
type computedValue struct{}

// Stored returns a column of a source, or of a table function.
func Stored(c Column) *Column {
	c.value = c.Name
	return &c
}

// unlistedColumns returns a column that stands for any number of them, with any names.
func unlistedColumns() *Column { return &Column{Name: sql.Anonymous, naming: naming{unlisted: true}} }

// naming returns that of an item which consists of the mentioned column.
func (m mention) naming() naming {
	n := m.Column.naming
	if n.value != nil && m.of.alias != "" {
		n.value = valueIn{m.of, n.value}
	}
	return n
}

// differ reports whether some columns are known to have different values.
func differ(found []mention) bool {
	values := lists.Map(found, func(m mention) any { return m.naming().value })
	values = lists.Filter(values, func(v any) bool { return v != nil })
	return !IsBound(found[0].Name) && len(slices.Compact(values)) > 1
}

// namingOf returns the name and the naming of an item of a SELECT.
func (sc *Scope) namingOf(item *sql.Item) (string, naming) {
	var n naming
	isAggregated := sql.HasPart(item.Expr, scalar.Aggregates)
	if isAggregated || slices.ContainsFunc(sc.mentions(item.Expr), func(m mention) bool { return m.value != nil }) {
		n.value = computedValue{}
	}
	name, weak := sql.ItemName(item.Expr, func(c *sql.Column) string {
		last := c.Path[len(c.Path)-1]
		m, found := sc.lookUp(c)
		switch {
		case !found:
			n.unlisted = !IsBound(last.Text)
			return last.Text
		case len(m.members) > 0 && m.of.isNamed(m.Name): // the planner takes that for the relation's name once more
			n = naming{unlisted: true}
			return last.Text
		case len(m.members) > 0:
			n.unlisted = !m.spellsMember()
			return last.Text
		}
		n.unlisted = m.unlisted
		if sql.Expr(c) == item.Expr {
			n.value = m.naming().value
		}
		return m.Name
	})
	if item.As.Text != "" {
		return item.As.Text, naming{value: n.value}
	}
	if weak && sc.asWritten {
		n.unnamed = item
	}
	return name, n
}

// spellsMember reports whether a name ends in the member of a declared row, under the name that its declaration has.
func (m mention) spellsMember() bool {
	row := m.Type
	for _, member := range m.members[:len(m.members)-1] {
		row, _ = row.Field(member)
	}
	return slices.ContainsFunc(row.Fields(), func(n sql.Name) bool { return n.Text == m.members[len(m.members)-1].Text })
}

// isHidden reports whether the column has a weak name that nothing has claimed.
func (c *Column) isHidden() bool { return c.unnamed != nil && c.unnamed.As.Text == "" }

// claim writes a weak name into the query. Running jobs were planned without such names, which would hide other columns and rename
// the fields of stages. So an item gets one only where the job would otherwise be rejected.
func (c *Column) claim() {
	if c.isHidden() {
		c.unnamed.As = sql.NameAt(c.unnamed.Expr, c.Name)
	}
}

// NameAll gives the columns of a job's result their weak names.
func NameAll(columns []*Column) {
	for _, c := range columns {
		c.claim()
	}
}

// maxNameParts bounds the work on a name with dots. The planner decides on longer ones.
const maxNameParts = 16

// mayHave reports whether the relation has a column of some name, or the planner may find one.
func (r *Relation) mayHave(path []sql.Name) bool {
	isOpen := r.opaque || slices.ContainsFunc(r.Columns, func(c *Column) bool { return c.unlisted })
	if isOpen || len(path) > maxNameParts || IsBound(sql.Dotted(path)) {
		return true
	}
	for end := range path {
		name, members := path[:end+1], path[end+1:]
		whole := sql.Name{Text: sql.Dotted(name), Written: strings.Join(lists.Map(name, func(n sql.Name) string { return n.Written }), ".")}
		if r.hasUnlisted != nil && r.hasUnlisted(whole) {
			return true
		}
		if slices.ContainsFunc(r.Columns, func(c *Column) bool { return c.Name == whole.Text && !c.isHidden() && c.mayHave(members) }) {
			return true
		}
	}
	return len(path) > 1 && r.isNamed(path[0].Text) && r.mayHave(path[1:])
}

// isNamed reports whether a name may stand before the relation's columns. An alias does not hide a source's or a view's own name.
func (r *Relation) isNamed(name string) bool { return name == r.name || name == r.declared }

// mayHave reports whether the column may have some members, each within the one before.
func (c *Column) mayHave(members []sql.Name) bool {
	typ := c.Type
	for _, member := range members {
		if !typ.MayHaveField(member) {
			return false
		}
		typ, _ = typ.Field(member)
	}
	return true
}

// mayHave reports whether the planner may find a name in this scope, without those around it.
func (sc *Scope) mayHave(name *sql.Column) bool {
	return sc.selects(name) || slices.ContainsFunc(sc.Relations, func(r *Relation) bool { return r.mayHave(name.Path) })
}

// selects reports whether a name is that of an item which expressions may use.
func (sc *Scope) selects(name *sql.Column) bool {
	for i, item := range sc.selected {
		if &sc.selected[i] != sc.current && cmp.Or(item.As.Text, sc.DefaultName(item.Expr, 0)) == sql.Dotted(name.Path) {
			return true
		}
	}
	return false
}

// Has reports whether a name of Watershed's SQL may be a column or an alias, in this scope or one around it.
func (sc *Scope) Has(name *sql.Column) bool {
	for around := sc; around != nil; around = around.Outer {
		if around.mayHave(name) {
			return true
		}
	}
	return false
}

// require rejects a name that lookUp has not found, unless the planner may find it.
func (sc *Scope) require(name *sql.Column) {
	if sc.Has(name) {
		return
	}
	path := name.Path
	if len(path) > 1 && slices.ContainsFunc(sc.Relations, func(r *Relation) bool { return r.isNamed(path[0].Text) }) {
		path = path[1:]
	}
	var known []string
	for _, r := range sc.Relations {
		for _, c := range r.Columns {
			if c.isHidden() && c.Name == sql.Dotted(path) {
				c.claim()
			}
			known = append(known, c.Name)
		}
	}
	if sc.Has(name) {
		return
	}
	expected := sql.ColumnInFrom
	if len(sc.Relations) == 1 && sc.Relations[0].Input != nil && sc.Relations[0].Input.HasUnlisted != nil {
		expected = "a column of CREATE SOURCE " + sc.Relations[0].declared
	}
	panic(sql.NoColumn(name, sql.Dotted(path), known, expected))
}

// requireLookupTimes checks the names after each FOR SYSTEM_TIME of a FROM that stays as it is written. There a table may stand
// before the events that look it up.
func (sc *Scope) requireLookupTimes(f *sql.From) {
	if f.Join != nil {
		sc.requireLookupTimes(f.Join.Left)
		sc.requireLookupTimes(f.Join.Right)
	}
	sql.Walk(f.AsOf, func(e sql.Expr) bool {
		if name, ok := e.(*sql.Column); ok {
			sc.require(name)
		}
		return true
	})
}

// checkOrder checks the names and positions of an ORDER BY that the pass does not translate.
func (sc *Scope) checkOrder(q *sql.Select, out Rows) {
	for _, o := range q.OrderBy {
		if _, isConstant := o.Expr.(*sql.Literal); !isConstant || !sc.asWritten { // only the planner can count those columns
			sc.sorted(o.Expr, out, func(int) sql.Expr { return nil })
		}
	}
}
