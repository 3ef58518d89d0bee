package logical

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// View reads the rows of a view, of a query of WITH, or of a subquery after FROM. Its readers share the Query, and each has columns of its own.
type View struct {
	sql.Pos
	Name  sql.Name // its Text is "" for a subquery
	Alias string
	Query Node
	// Declaration is that of a materialized view, and else nil. It may give the columns other types, and the rows a primary key.
	Declaration *sql.CreateView
	// Own has a column for each one of the Query.
	Own []*Column
	// Bounds has those bounds of the rows' windows that the reader names, and the Query does not select.
	Bounds []*Column
	// Lateral says that it is a subquery of a query, which may name the columns of the relations before it.
	Lateral bool
}

// Columns implements Node.
func (v *View) Columns() []*Column { return slices.Concat(v.Own, v.Bounds) }

// Exprs implements Node.
func (v *View) Exprs() []sql.Expr {
	return lists.Map(v.declaredKey(), func(c *Column) sql.Expr { return c.At(v) })
}

func (v *View) inputs() []*Node { return []*Node{&v.Query} }

func (v *View) sources(note func(*Column, sql.Expr)) {
	for _, item := range v.items() {
		note(item.Column, item.Expr)
	}
}

// items returns each own column with that of the Query.
func (v *View) items() (items []Item) {
	for i, c := range v.Query.Columns()[:len(v.Own)] {
		item := Item{v.Own[i], c.At(v)}
		if c.Type.Base() != item.Type.Base() {
			item.Expr = &sql.Cast{Pos: v.Pos, X: item.Expr, To: v.Declaration.Columns[i].Type}
		}
		items = append(items, item)
	}
	return items
}

// declaredKey returns the columns of the view's primary key, or nil.
func (v *View) declaredKey() []*Column {
	if v.Declaration == nil {
		return nil
	}
	return Named(v.Own, v.Declaration.Key)
}

// Named returns the columns that have some names, or nil if one is missing.
func Named(columns []*Column, names []sql.Name) (found []*Column) {
	for _, name := range names {
		c, ok := lists.Find(columns, func(c *Column) bool { return c.Name.Text == name.Text || c.Name.Text == name.Written })
		if !ok {
			return nil
		}
		found = append(found, c)
	}
	return found
}

// HasUniqueKey reports whether no two rows of a view's query agree in the primary key that the view declares.
func (d *Deriver) HasUniqueKey(v *View) bool {
	return d.Of(v.Query).project(v.items()).IsUnique(v.declaredKey()...)
}

func (v *View) derive(d *Deriver) *Properties {
	p := d.Of(v.Query).project(v.items())
	if key := v.declaredKey(); key != nil { // the view keeps the last row of each
		p.Updating = p.Updating || !p.IsUnique(key...)
		p.groupBy(v.Exprs())
		p.addKey(key)
	}
	for _, c := range v.Bounds {
		if p.Window != nil {
			p.facts[c] = p.Window.factOf(c.Name.Text)
		}
	}
	return p
}

func (v *View) takesWindows(*Deriver) bool { return v.declaredKey() == nil }

func (v *View) describe(*Deriver) string {
	if v.Name.Text == "" {
		return fmt.Sprintf("Subquery %s(%s)", v.Alias, names(v.Columns()))
	}
	return fmt.Sprintf("View %s(%s)", withAlias(v.Name.Text, v.Alias), names(v.Columns()))
}

// Readers returns how many views of a plan read each query. A query whose rows can't be stored is part of each of its readers, so what
// it reads counts once for each. A lookup reads versions, and so shares nothing. Numbers above two are given as two.
func (d *Deriver) Readers(root Node) map[Node]int {
	readers := map[Node]int{}
	var visit func(Node)
	visit = func(n Node) {
		if v, ok := n.(*View); ok {
			if readers[v.Query] == 2 {
				return
			}
			readers[v.Query]++
			if readers[v.Query] == 2 && !d.Of(v.Query).Ungrouped {
				return
			}
		}
		for i, input := range n.inputs() {
			if j, ok := n.(*Join); !ok || j.LookedUp() != i {
				visit(*input)
			}
		}
	}
	visit(root)
	return readers
}
