package transpile

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/sql"
)

// Spelled returns a name as the engine compares and prints it. Flink tells upper case from lower, also without quotes.
func (r Rewriter) Spelled(n sql.Name) sql.Name {
	if r.Engine == Flink {
		return sql.NameAt(n, n.Written)
	}
	return sql.NameAt(n, n.Text)
}

// DefaultName returns what the engine calls item i of a SELECT, if that has no AS.
func (r Rewriter) DefaultName(e sql.Expr, i int) string {
	if _, isColumn := e.(*sql.Column); !isColumn && r.Engine == Flink {
		return fmt.Sprint("EXPR$", i)
	}
	name, _ := sql.ItemName(e, func(c *sql.Column) string { return r.Spelled(c.Path[len(c.Path)-1]).Text })
	return name
}

// TypeNamed returns the engine's type of a name.
func (r Rewriter) TypeNamed(name string, args ...int) Type {
	return r.Engine.TypeOf(sql.Type{Name: name, Args: args})
}
