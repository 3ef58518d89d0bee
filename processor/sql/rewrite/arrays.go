package rewrite

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file rewrites PostgreSQL's UNNEST of several arrays, and subqueries that make or read an array.

// zips reports whether a call, which may be nil, is UNNEST of several arrays.
func (p *Pass) zips(c *sql.Call) bool {
	return c != nil && c.Name == "unnest" && len(c.Args) > 1 && p.Engine != transpile.Flink
}

// zip translates that into UNNEST of the longest array's positions, and gives its relation a column for the element of each array.
func (sc *Scope) zip(f *sql.From, r *Relation, out *sql.From) {
	arrays := lists.Map(f.Call.Args, sc.Expr)
	longest := &sql.Call{Pos: f.Call.Pos, Name: "greatest"}
	var columns []*Column
	for i, x := range arrays {
		if !sc.isNative() && (!x.Type.IsArray() || x.Type.Element().IsArray()) {
			refuse(f.Call.Args[i], "arrays of single values", "UNNEST of %s beside other arrays is not supported", x.Type)
		}
		longest.Args = append(longest.Args, sql.Fill(f.Call, "cardinality($1)", x.Expr))
		columns = append(columns, &Column{Name: "unnest", Type: x.Type.Element(), naming: naming{value: i}})
	}
	if f.Ordinality {
		columns = append(columns, Stored(Column{Name: "ordinality", Type: sc.TypeNamed("bigint")}))
	}
	r.name = cmp.Or(r.name, "unnest")
	r.Columns = sc.underNames(columns, f.Columns)
	out.Call = &sql.Call{Pos: f.Call.Pos, Name: "unnest", Args: []sql.Expr{sql.Fill(f.Call, "series_array(1, $1)", longest)}}
	out.Columns, out.Ordinality = []sql.Name{sql.NameAt(f.Call, "_position")}, false
	r.Constant = func(c *Column) sql.Expr {
		position := sql.Reference(sql.NameAt(f.Call, r.alias), out.Columns[0])
		if i := slices.Index(r.Columns, c); i < len(arrays) {
			return &sql.Index{Pos: f.Call.Pos, X: arrays[i].Expr, At: position}
		}
		return position
	}
}

// collect translates ARRAY(SELECT ...). The rows of a job have no order, so the query must name one, or be those of one array.
func (sc *Scope) collect(e *sql.Subquery) transpile.Typed {
	q := *e.Query
	kept := "$1"
	count, limited := sql.WholeNumber(q.Limit)
	if skipped, ok := sql.WholeNumber(cmp.Or(q.Offset, sql.Whole(e, 0))); limited && ok && min(count, skipped) >= 0 && !q.WithTies && q.OrderBy != nil {
		q.Limit, q.Offset, kept = nil, nil, fmt.Sprintf("($1)[%d:%d]", skipped+1, skipped+count)
	}
	if !sc.isNative() || !selectsOneOfEach(&q) {
		refuse(e, "(SELECT array_agg(x ORDER BY y) FROM ...)", "ARRAY of this subquery is not supported")
	}
	item := q.Items[0]
	if q.From == nil && q.Where == nil && q.OrderBy == nil && sc.givesRows(item.Expr) {
		rows := sc.selectedRows(item.Expr.(*sql.Call)).Expr.(*sql.Call)
		return transpile.Typed{Expr: sql.Fill(e, "coalesce($1, '{}')", rows.Args[0])}
	}
	if q.OrderBy == nil {
		refuse(e, "ORDER BY in it; WITH ORDINALITY numbers the elements of an array", "ARRAY of a subquery without an order is not supported")
	}
	all := &sql.Call{Pos: e.Pos, Name: "array_agg", Args: []sql.Expr{item.Expr}}
	for _, o := range q.OrderBy {
		if n, _ := sql.WholeNumber(o.Expr); n == 1 || sc.itemNamed(o.Expr, q.Items) != nil {
			o.Expr = item.Expr
		}
		all.OrderBy = append(all.OrderBy, o)
	}
	q.Items, q.OrderBy = []sql.Item{{Expr: all}}, nil
	return sc.Expr(sql.Fill(e, "coalesce("+kept+", '{}')", &sql.Subquery{Pos: e.Pos, Query: &q}))
}

// withFrom returns SELECT unnest(x), which has no FROM, as SELECT e FROM unnest(x) AS e. It does the same for a set-returning function of
// one column. Other queries stay.
func (p *Pass) withFrom(q *sql.Select) *sql.Select {
	if q.From != nil || q.Where != nil || q.OrderBy != nil || !selectsOneOfEach(q) {
		return q
	}
	c, ok := q.Items[0].Expr.(*sql.Call)
	if !ok || sql.MakesRecords(c) || len(sql.SetFunctionOf(c.Name).Columns) > 1 || (!p.givesRows(c) && (c.Name != "unnest" || len(c.Args) != 1)) {
		return q
	}
	name := sql.NameAt(c, "_element")
	from := &sql.From{Name: sql.Name{Pos: c.Pos}, Call: c, As: name, Lateral: true}
	return &sql.Select{Pos: q.Pos, With: q.With, Items: []sql.Item{{Expr: sql.Reference(name)}}, From: from}
}

// selectsOneOfEach reports whether a query gives one value for each row that passes its WHERE.
func selectsOneOfEach(q *sql.Select) bool {
	if len(q.Items) != 1 || q.Compound != nil {
		return false
	}
	_, isStar := q.Items[0].Expr.(*sql.Star)
	return !isStar && !isGrouped(q) && !q.Distinct && !q.Limited() && !q.SelectsOver() && !hasOwnClause(q) && q.Having == nil
}
