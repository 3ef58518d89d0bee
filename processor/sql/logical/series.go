package logical

import "github.com/watershed-db/watershed/processor/sql"

// Series has the rows of a function after the FROM of a query, such as generate_series or unnest. Its arguments may name the columns of
// the relations before it.
type Series struct {
	sql.Pos
	// From has the bound Call, and says whether the rows are numbered and which fields of records they have.
	From *sql.From
	Own  []*Column
}

// Columns implements Node.
func (s *Series) Columns() []*Column { return s.Own }

// Exprs implements Node.
func (s *Series) Exprs() []sql.Expr { return []sql.Expr{s.From.Call} }

func (s *Series) inputs() []*Node                 { return nil }
func (s *Series) sources(func(*Column, sql.Expr)) {}
func (s *Series) derive(*Deriver) *Properties     { return unknown() }

func (s *Series) describe(*Deriver) string {
	return "Function " + format(s.From.Call) + " AS " + names(s.Own)
}
