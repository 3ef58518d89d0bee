package logical

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Explain returns a plan as text. Each node has a line, above those that it reads, and below it what is known of its rows. A column is
// given with its id. The query of a view that has several readers is printed for the first. The rows of a query are read once, so
// its nodes have no second line. Its subqueries follow the inputs of the nodes that have them.
func (d *Deriver) Explain(root Node) string {
	var out strings.Builder
	printed := map[Node]bool{}
	var print func(n Node, indent string)
	print = func(n Node, indent string) {
		if printed[n] {
			fmt.Fprintf(&out, "%s(as above)\n", indent)
			return
		}
		_, isScan := n.(*Scan)
		printed[n] = !isScan
		fmt.Fprintf(&out, "%s%s\n", indent, n.describe(d))
		if !d.InQuery {
			fmt.Fprintf(&out, "%s  | %s\n", indent, d.Of(n).describe(n.Columns()))
		}
		for _, input := range Inputs(n) {
			print(input, indent+"  ")
		}
		for _, sub := range subqueriesOf(n) {
			fmt.Fprintf(&out, "%s  Subquery %d:%d\n", indent, sub.Line, sub.Column)
			print(sub.Plan.(Node), indent+"    ")
		}
	}
	columns := lists.Map(root.Columns(), func(c *Column) string { return c.String() + " " + c.Type.String() })
	fmt.Fprintf(&out, "Columns %s\n", strings.Join(columns, ", "))
	print(root, "")
	return out.String()
}

// subqueriesOf returns the different subqueries in the expressions of a node.
func subqueriesOf(n Node) (all []*sql.Subquery) {
	for _, e := range AllExprs(n) {
		HasPart(e, func(e sql.Expr) bool {
			if sub, ok := e.(*sql.Subquery); ok && !slices.ContainsFunc(all, func(other *sql.Subquery) bool { return other.Plan == sub.Plan }) {
				all = append(all, sub)
			}
			return false
		})
	}
	return all
}

// describe returns the properties of rows that have some columns.
func (p *Properties) describe(columns []*Column) string {
	parts := []string{"append-only"}
	switch {
	case p.Updating:
		parts = []string{"updating"}
	case p.Waits:
		parts = append(parts, "final at the watermark")
	}
	for _, key := range p.Keys {
		if len(key) == 0 {
			parts = append(parts, "at most one row")
		} else {
			parts = append(parts, "key ("+names(key)+")")
		}
	}
	if times := lists.Filter(columns, func(c *Column) bool { return p.facts[c].IsEventTime() }); times != nil {
		parts = append(parts, "event time "+names(times))
	}
	if p.Window != nil {
		parts = append(parts, "in windows")
	}
	return strings.Join(parts, "; ")
}

func names(columns []*Column) string {
	return strings.Join(lists.Map(columns, (*Column).String), ", ")
}

// String returns the column as EXPLAIN prints it.
func (c *Column) String() string { return fmt.Sprintf("%s#%d", c.Name.Text, c.ID) }

func format(list ...sql.Expr) string { return strings.Join(lists.Map(list, sql.FormatExpr), ", ") }

func formatItems(items []Item) string {
	return strings.Join(lists.Map(items, func(item Item) string { return format(item.Expr) + " AS " + item.Column.String() }), ", ")
}

// clause returns a keyword with some expressions, or "" if there are none.
func clause(keyword string, list ...sql.Expr) string {
	if len(list) == 0 || list[0] == nil {
		return ""
	}
	return " " + keyword + " " + format(list...)
}

func orderBy(order []sql.Order) string {
	return " ORDER BY " + strings.Join(lists.Map(order, func(o sql.Order) string {
		if o.Descending {
			return format(o.Expr) + " DESC"
		}
		return format(o.Expr)
	}), ", ")
}

func withAlias(name, alias string) string {
	if alias == "" || alias == name {
		return name
	}
	return name + " AS " + alias
}
