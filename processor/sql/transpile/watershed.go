package transpile

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// unchanged copies a node of Watershed's own SQL, which needs no rules. The planner types it later, so its type is known here only if
// it is a cast or a part of a declared value.
func (w *rewriting) unchanged(e sql.Expr) Typed {
	switch e := e.(type) {
	case *sql.Cast:
		cast := *e
		cast.X = w.expr(e.X).Expr
		return Typed{&cast, w.Engine.TypeOf(e.To)}
	case *sql.Index:
		whole := w.expr(e.X)
		return Typed{&sql.Index{Pos: e.Pos, X: whole.Expr, At: w.expr(e.At).Expr, Dot: e.Dot}, whole.Type.at(e.At)}
	}
	out := sql.Rewrite(e, func(part sql.Expr) sql.Expr {
		if part == e {
			return nil
		}
		return w.expr(part).Expr
	})
	if c, ok := out.(*sql.Call); ok && c.Over != nil {
		c.Over = new(*c.Over)
		c.Over.PartitionBy = exprsOf(lists.Map(c.Over.PartitionBy, w.expr))
		c.Over.OrderBy = w.orders(c.Over.OrderBy)
	}
	return Typed{Expr: out}
}
