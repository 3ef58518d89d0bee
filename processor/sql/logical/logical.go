// Package logical has the typed logical plan of a job or a query: a graph of relational operators whose expressions refer to columns by
// identity. Package bind makes it of a syntax tree. Package sqljob makes stages of it, and package query runs it.
//
// Each kind of node has a file, which says what the node's columns are, how it is printed, and which Properties its rows have, given
// those of its inputs. The package is pure.
package logical

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Node is a relational operator. Only the Query of a View can have several readers.
type Node interface {
	sql.Node
	// Columns returns the columns of the node's rows.
	Columns() []*Column
	// Exprs returns the expressions that decide which rows the node has, and in which order it takes them.
	Exprs() []sql.Expr

	inputs() []*Node
	// sources calls note with each column that the node computes, and each expression that its values come from.
	sources(note func(*Column, sql.Expr))
	derive(*Deriver) *Properties
	describe(*Deriver) string
}

// Column is a column of a plan. An expression names it with an *sql.Ref. Its Name may be empty, and other columns may have the same.
type Column struct {
	ID   int
	Name sql.Name
	Type sqltype.Type
	// Constant is the column's expression if that names no column. A literal takes its type from where it is used.
	Constant sql.Expr
}

// At returns the expression that reads the column at a place of the text.
func (c *Column) At(place sql.Node) sql.Expr { return &sql.Ref{Pos: place.Place(), To: c} }

// ColumnOf returns the column that an expression consists of, or nil.
func ColumnOf(e sql.Expr) *Column {
	if ref, ok := e.(*sql.Ref); ok {
		c, _ := ref.To.(*Column)
		return c
	}
	return nil
}

// IsColumn reports whether an expression consists of a column.
func IsColumn(e sql.Expr) bool { return ColumnOf(e) != nil }

// ColumnsIn returns the columns that an expression names.
func ColumnsIn(e sql.Expr) (columns []*Column) {
	sql.Walk(e, func(e sql.Expr) bool {
		if c := ColumnOf(e); c != nil {
			columns = append(columns, c)
		}
		return true
	})
	return columns
}

// IsConstant reports whether an expression has the same value in all rows, at all times.
func IsConstant(e sql.Expr) bool {
	return !sql.HasPart(e, func(e sql.Expr) bool {
		return (IsColumn(e) && ColumnOf(e).Constant == nil) || scalar.Aggregates(e) || IsClock(e)
	})
}

// HasPart is sql.HasPart that also looks into OVER, which stays in the expressions of a query.
func HasPart(whole sql.Expr, matches func(sql.Expr) bool) bool {
	return sql.HasPart(whole, func(e sql.Expr) bool {
		return matches(e) || slices.ContainsFunc(partsOfOver(e), func(e sql.Expr) bool { return HasPart(e, matches) })
	})
}

// partsOfOver returns the expressions after OVER, if e is a call that has it.
func partsOfOver(e sql.Expr) []sql.Expr {
	if !sql.HasOver(e) {
		return nil
	}
	o := e.(*sql.Call).Over
	parts := slices.Concat(o.PartitionBy, sortedBy(o.OrderBy))
	if o.Frame != nil {
		parts = append(parts, o.Frame.From.Distance, o.Frame.To.Distance)
	}
	return parts
}

// Equal is sql.Equal that also compares what follows OVER.
func Equal(a, b sql.Expr) bool {
	return a == b || (sql.Equal(a, b) && (!sql.HasPart(sql.And(a, b), sql.HasOver) || sql.FormatExpr(a) == sql.FormatExpr(b)))
}

// These calls stand for to_json(t) and to_jsonb(t) of a relation in a query. They have the name and the value of each column in turn.
// No text can name them.
const RowInJSON, RowInJSONB = "row in json", "row in jsonb"

// Item is a column with the expression that computes it.
type Item struct {
	*Column
	Expr sql.Expr
}

func columnsOf(items []Item) []*Column {
	return lists.Map(items, func(item Item) *Column { return item.Column })
}

func exprsOf(items []Item) []sql.Expr {
	return lists.Map(items, func(item Item) sql.Expr { return item.Expr })
}

func sortedBy(order []sql.Order) []sql.Expr {
	return lists.Map(order, func(o sql.Order) sql.Expr { return o.Expr })
}

// Inputs returns the nodes that a node reads.
func Inputs(n Node) []Node {
	return lists.Map(n.inputs(), func(input *Node) Node { return *input })
}

// Nodes returns each node of a plan once, after those that it reads.
func Nodes(root Node) (all []Node) {
	seen := map[Node]bool{}
	var visit func(Node)
	visit = func(n Node) {
		if seen[n] {
			return
		}
		seen[n] = true
		for _, input := range n.inputs() {
			visit(*input)
		}
		all = append(all, n)
	}
	visit(root)
	return all
}

// Sources returns, for each column that some nodes compute, the expressions that its values come from.
func Sources(nodes []Node) map[*Column][]sql.Expr {
	all := map[*Column][]sql.Expr{}
	for _, n := range nodes {
		n.sources(func(c *Column, e sql.Expr) { all[c] = append(all[c], e) })
	}
	return all
}

// AllExprs returns the Exprs of a node, and those of the columns that it computes.
func AllExprs(n Node) []sql.Expr {
	all := slices.Clone(n.Exprs())
	n.sources(func(_ *Column, e sql.Expr) { all = append(all, e) })
	return all
}

// ClockValues has the functions that give the current time, each as an expression of that.
var ClockValues = map[string]string{
	"now": "$1", "current_timestamp": "$1", "current_date": "CAST($1 AS DATE)", "localtimestamp": "CAST($1 AS TIMESTAMP(3))",
}

// IsClock reports whether an expression is the current time.
func IsClock(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && ClockValues[c.Name] != "" && len(c.Args) == 0 && c.Over == nil
}

// ReadsClock reports whether any of some expressions depends on the current time.
func ReadsClock(list ...sql.Expr) bool {
	return slices.ContainsFunc(list, func(e sql.Expr) bool { return sql.HasPart(e, IsClock) })
}
