package logical

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Sort gives the rows of a query in an order, and keeps some of them. The rows of a job have no order, so it has a TopN instead.
type Sort struct {
	sql.Pos
	// Input is a Project or an Aggregate. It has the Shown columns, and then those that are only compared.
	Input Node
	Shown int
	// Order and DistinctOn consist of columns of the Input.
	Order      []sql.Order
	DistinctOn []sql.Expr
	// Limit and Offset are nil without. They may have parameters, and the columns of an outer query.
	Limit, Offset sql.Expr
	Ties          bool
}

// Columns implements Node.
func (s *Sort) Columns() []*Column { return s.Input.Columns()[:s.Shown:s.Shown] }

// Exprs implements Node.
func (s *Sort) Exprs() []sql.Expr {
	return slices.Concat(s.DistinctOn, sortedBy(s.Order), []sql.Expr{s.Limit, s.Offset})
}

func (s *Sort) inputs() []*Node                 { return []*Node{&s.Input} }
func (s *Sort) sources(func(*Column, sql.Expr)) {}

func (s *Sort) derive(d *Deriver) *Properties {
	return d.Of(s.Input).project(lists.Map(s.Columns(), func(c *Column) Item { return Item{c, c.At(s)} }))
}

func (s *Sort) describe(*Deriver) string {
	text := "Sort" + clause("DISTINCT ON", s.DistinctOn...)
	if s.Order != nil {
		text += orderBy(s.Order)
	}
	text += clause("LIMIT", s.Limit)
	if s.Ties {
		text += " WITH TIES"
	}
	return text + clause("OFFSET", s.Offset)
}
