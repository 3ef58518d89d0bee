package logical

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Aggregate gives one row for each group of rows that agree in its keys. Without keys it gives one row, also of none.
type Aggregate struct {
	sql.Pos
	Input Node
	Keys  []sql.Expr
	// Sets has the grouping sets of a query, as positions among the Keys. It is nil for one set of all.
	Sets [][]int
	// Items and Having are over the keys, and over calls of aggregates.
	Items  []Item
	Having sql.Expr // nil without
	// Qualify is as that of a Project.
	Qualify sql.Expr
	// Distinct says that the keys are the items.
	Distinct bool
}

// Columns implements Node.
func (a *Aggregate) Columns() []*Column { return columnsOf(a.Items) }

// Exprs implements Node.
func (a *Aggregate) Exprs() []sql.Expr {
	return slices.Concat(a.Keys, []sql.Expr{a.Having}, sql.Conjuncts(a.Qualify))
}

func (a *Aggregate) inputs() []*Node { return []*Node{&a.Input} }

func (a *Aggregate) sources(note func(*Column, sql.Expr)) {
	for _, item := range a.Items {
		note(item.Column, item.Expr)
	}
}

// calls returns the calls of aggregates.
func (a *Aggregate) calls() (calls []sql.Expr) {
	for _, e := range AllExprs(a) {
		sql.Walk(e, func(e sql.Expr) bool {
			if scalar.Aggregates(e) {
				calls = append(calls, e)
			}
			return true
		})
	}
	return calls
}

func (a *Aggregate) derive(d *Deriver) *Properties {
	if a.Sets != nil {
		return unknown()
	}
	rows := d.read(a.Input, AllExprs(a)...)
	rows.groupBy(a.Keys)
	rows.Updating = rows.Updating || (rows.Window == nil && a.calls() != nil)
	rows.Keys = nil
	rows.assume(a.Having)

	// A key that is no column gets one, so that projecting finds the items that have it.
	items, key := slices.Clone(a.Items), []*Column{}
	for _, e := range a.Keys {
		isKey := func(c *Column) bool {
			return slices.ContainsFunc(a.Keys, func(e sql.Expr) bool { return ColumnOf(e) == c })
		}
		switch {
		case IsColumn(e):
			key = append(key, ColumnOf(e))
		case ReadsClock(e) || !lists.All(ColumnsIn(e), isKey):
			c := new(Column)
			key, rows.facts[c] = append(key, c), rows.Fact(e)
			for i, item := range items {
				if sql.Equal(item.Expr, e) {
					items[i].Expr = c.At(e)
				}
			}
		}
	}
	if in := d.Of(a.Input); in.Ungrouped && in.Window.Call.Kind == Session { // those of one key don't overlap, so either bound names one
		for _, c := range lists.Filter(key, func(c *Column) bool { return rows.facts[c].Bound != "" }) {
			rows.addKey(append(lists.Filter(key, func(c *Column) bool { return rows.facts[c].Bound == "" }), c))
		}
	}
	rows.addKey(key)
	return rows.project(items)
}

// takesWindows is true where the keys tell the windows apart. Nothing else may then read their bounds before the groups exist, unless
// those follow from a row's time alone.
func (a *Aggregate) takesWindows(d *Deriver) bool {
	rows := d.Of(a.Input)
	switch {
	case ReadsClock(AllExprs(a)...):
		return false
	case !rows.TellsWindowsApart(a.Keys): // a query that ignores its own windows has a mistake, which its stage reports
		return hasOwnWindows(a.Input) && (!rows.readsBounds(a.Keys...) || rows.Window.Call.Kind == Cumulate)
	case rows.mixesBounds(a.Keys):
		return false
	}
	return rows.Window.Call.Kind == Tumble || !(rows.filtersBounds || rows.readsBounds(a.calls()...))
}

func (a *Aggregate) describe(*Deriver) string {
	if a.Distinct {
		return "Distinct " + formatItems(a.Items) + clause("QUALIFY", a.Qualify)
	}
	groups := clause("GROUP BY", a.Keys...)
	if a.Sets != nil {
		sets := lists.Map(a.Sets, func(set []int) string {
			return "(" + format(lists.Map(set, func(i int) sql.Expr { return a.Keys[i] })...) + ")"
		})
		groups = " GROUP BY GROUPING SETS (" + strings.Join(sets, ", ") + ")"
	}
	return "Aggregate " + formatItems(a.Items) + groups + clause("HAVING", a.Having) + clause("QUALIFY", a.Qualify)
}

// Maker returns the node that makes the rows of another. Those between them only filter and project, and don't read the clock.
func Maker(n Node) Node {
	switch n := n.(type) {
	case *View:
		if n.declaredKey() == nil {
			return Maker(n.Query)
		}
	case *Filter, *Project:
		if !ReadsClock(AllExprs(n)...) {
			return Maker(Inputs(n)[0])
		}
	}
	return n
}

// IsGrouped reports whether the Maker of a node's rows groups or ranks them.
func IsGrouped(n Node) bool {
	switch n := Maker(n).(type) {
	case *Aggregate, *TopN, *View:
		return true
	case *Union:
		return !n.All
	}
	return false
}

// NeverCloses reports whether a node has aggregates that wait for no watermark.
func (d *Deriver) NeverCloses(n Node) bool {
	a, ok := n.(*Aggregate)
	return ok && d.Of(a).Window == nil && a.calls() != nil
}
