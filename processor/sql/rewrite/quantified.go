package rewrite

import (
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// quantified translates x > ALL (q) and its like into a comparison with the extreme value of q. The tests for no rows and for nulls use
// aggregates that seldom change, since each change evaluates all rows again.
func (sc *Scope) quantified(e *sql.Quantified) transpile.Typed {
	rows := e.Of.(*sql.Subquery)
	if !selectsOneColumn(rows.Query) {
		panic(sql.Errorf(rows.Query, sql.Syntax, "one column, by name", "subquery has too many columns"))
	}
	extreme := "min($1)"
	if (e.Op[0] == '>') == e.All {
		extreme = "max($1)"
	}
	var compared sql.Expr = &sql.Binary{Pos: e.Pos, Op: e.Op, X: e.X, Y: aggregateOf(rows, extreme)}
	if e.Op == "=" { // it is = ALL, since = ANY is IN
		compared = sql.Fill(e, "$1 = $2 AND $1 = $3", e.X, aggregateOf(rows, "min($1)"), aggregateOf(rows, "max($1)"))
	}
	hasValue := aggregateOf(rows, "coalesce(bool_or($1 IS NOT NULL), false)")
	hasNull := aggregateOf(rows, "coalesce(bool_or($1 IS NULL), false)")
	if e.All {
		return sc.Expr(sql.Fill(e, "($1 OR NOT $2) AND nullif(NOT $3, false)", compared, hasValue, hasNull))
	}
	return sc.Expr(sql.Fill(e, "($1 AND $2) OR nullif($3, true)", compared, hasValue, hasNull))
}

func selectsOneColumn(q *sql.Select) bool {
	switch {
	case q.Compound != nil:
		return selectsOneColumn(q.Compound.Left)
	case q.Values != nil:
		return len(q.Values[0]) == 1
	}
	return len(q.Items) == 1 && !isNode[*sql.Star](q.Items[0].Expr)
}

// aggregateOf is ofListed, but keeps the FROM and the WHERE of a plain query, so that these may name the outer query.
func aggregateOf(rows *sql.Subquery, item string) *sql.Subquery {
	if !selectsOneOfEach(rows.Query) || rows.Query.From == nil {
		return ofListed(rows, item)
	}
	total := *rows.Query
	total.Items, total.OrderBy = []sql.Item{{Expr: sql.Fill(rows, item, total.Items[0].Expr)}}, nil
	return &sql.Subquery{Pos: rows.Pos, Query: &total}
}
