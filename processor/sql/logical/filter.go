package logical

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Filter keeps the rows for which a condition is true. If that reads the clock, rows come and go as time passes.
type Filter struct {
	sql.Pos
	Input Node
	Where sql.Expr
}

// Columns implements Node.
func (f *Filter) Columns() []*Column { return f.Input.Columns() }

// Exprs implements Node.
func (f *Filter) Exprs() []sql.Expr { return []sql.Expr{f.Where} }

func (f *Filter) inputs() []*Node                 { return []*Node{&f.Input} }
func (f *Filter) sources(func(*Column, sql.Expr)) {}

func (f *Filter) derive(d *Deriver) *Properties {
	p := d.read(f.Input, f.Where)
	p.filtersBounds = p.filtersBounds || (p.Ungrouped && p.readsBounds(f.Where))
	p.assume(f.Where)
	return p
}

func (f *Filter) takesWindows(*Deriver) bool { return !ReadsClock(f.Where) }

func (f *Filter) describe(*Deriver) string { return "Filter " + format(f.Where) }

// PushFilters makes each filter over an inner join part of that join's condition, where it may be its key, its interval or its window.
// A filter passes projections, and the views that have no other reader and no declaration of their own.
func PushFilters(root Node) {
	readers := new(Deriver).Readers(root)
	for _, n := range Nodes(root) {
		for _, input := range n.inputs() {
			if f, ok := (*input).(*Filter); ok && !ReadsClock(f.Where) && push(f.Where, f.Input, readers) {
				*input = f.Input
			}
		}
	}
}

// maxPushed bounds the size of a condition that has passed projections, since each may double it.
const maxPushed = 1000

// push adds a condition over the rows of a node to the join that makes them, and reports whether it could.
func push(condition sql.Expr, to Node, readers map[Node]int) bool {
	var items []Item
	var below Node
	switch n := to.(type) {
	case *Join:
		if n.Type == Inner {
			n.On = sql.And(n.On, condition)
		}
		return n.Type == Inner
	case *Project:
		items, below = n.Items, n.Input
	case *View:
		if declared := n.Declaration; readers[n.Query] > 1 || (declared != nil && (declared.Columns != nil || declared.Key != nil || declared.Options != nil)) {
			return false
		}
		items, below = n.items(), n.Query
	default:
		return false
	}
	size := 0
	condition = sql.Rewrite(condition, func(e sql.Expr) sql.Expr {
		item, ok := lists.Find(items, func(item Item) bool { return item.Column == ColumnOf(e) })
		if ok && IsColumn(item.Expr) {
			return ColumnOf(item.Expr).At(e)
		}
		return item.Expr
	})
	sql.Walk(condition, func(sql.Expr) bool { size++; return size <= maxPushed })
	if size > maxPushed || ReadsClock(exprsOf(items)...) {
		return false
	}
	available := below.Columns()
	return lists.All(ColumnsIn(condition), func(c *Column) bool { return slices.Contains(available, c) }) && push(condition, below, readers)
}
