package rewrite

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// qualified translates a query with QUALIFY as a subquery that also selects what the condition needs, and a WHERE around that.
func (b *Binder) qualified(q *sql.Select, with *withQuery, outer *Scope) Rows {
	if q.Distinct || q.DistinctOn != nil || q.Limited() {
		refuse(q.Qualify, "them in a query of these rows", "QUALIFY beside DISTINCT or LIMIT is not supported")
	}
	inner := *q
	inner.With = nil
	inner.Qualify = nil
	inner.Items = slices.Clone(q.Items)
	where := sql.Rewrite(q.Qualify, func(e sql.Expr) sql.Expr {
		switch e := e.(type) {
		case *sql.Column:
			if len(e.Path) == 1 && slices.ContainsFunc(q.Items, func(item sql.Item) bool { return b.Spelled(item.As).Text == b.Spelled(e.Path[0]).Text }) {
				return e
			}
		case *sql.Call:
			if e.Over == nil && !scalar.Aggregates(e) {
				return nil
			}
		case *sql.Subquery:
		default:
			return nil
		}
		item, known := lists.Find(inner.Items[len(q.Items):], func(item sql.Item) bool { return item.Expr == e }) // BETWEEN has it twice
		if !known {
			item = sql.Item{Expr: e, As: sql.NameAt(e, fmt.Sprint("_qualifies", len(inner.Items)))}
			inner.Items = append(inner.Items, item)
		}
		return sql.Reference(item.As)
	})
	all := b.query(&inner, with, outer)
	out := all.Selecting(all.Columns[:len(all.Columns)-(len(inner.Items)-len(q.Items))])
	for _, o := range q.OrderBy {
		if b.isNative() { // the subquery has checked them against more items
			position(o.Expr, "ORDER BY", out)
		}
	}
	sc := &Scope{Binder: b, Relations: []*Relation{{Columns: all.Columns, Arrival: all.Arrival}}}
	sc.limitDenseRanks(where)
	sc.limitNumberings(where)
	for _, c := range out.Columns {
		c.lastPlace = nil
	}
	out.Where = sc.Expr(where).Expr
	out.Arrival = sc.ArrivalOf(out)
	return out
}
