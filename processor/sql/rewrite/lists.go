package rewrite

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// joinLists rewrites a translated subquery that reads only UNNEST of an outer row's list. Its rows depend on the list, and not on which row
// has it. So it reads each different list of that relation once, and finds the row's own by a digest.
func (sc *Scope) joinLists(q *sql.Select) {
	call := q.From.Call
	list := call.Args[0]
	owners := lists.Filter(sc.Outer.Relations, func(r *Relation) bool {
		return sql.HasPart(list, func(e sql.Expr) bool {
			c, ok := e.(*sql.Column)
			return ok && c.Path[0].Text == r.alias
		})
	})
	if len(owners) != 1 || owners[0].Input == nil || owners[0].lookedUp {
		refuse(call, "a column of a table, a view or a query of WITH", "UNNEST of this value in a subquery is not supported")
	}
	if sc.Outer.joins && !isStored(list) { // a side that an outer join lacks could give a list that no row has
		refuse(call, "it as a column of a view", "UNNEST of a computed value in a subquery of a join is not supported")
	}

	digest := sql.Fill(call, "sha256(to_json($1)::text)", list)
	different := Rows{Select: &sql.Select{Pos: call.Pos, From: owners[0].Input.ReadBy(call), GroupBy: []sql.Expr{digest}}}
	different.From.As = sql.NameAt(call, owners[0].alias)
	key := different.Add(digest, Column{Name: "digest"})
	value := different.Add(sql.Fill(call, "any_value($1)", list), Column{Name: "list"})

	left := sc.dialect.AddView(sc.FreeName(call, "lists"), different).ReadBy(call)
	left.As = sql.NameAt(call, sc.freeAlias("list"))
	call.Args = []sql.Expr{sql.Reference(left.As, value)}
	q.From = &sql.From{Name: q.From.Name, Join: &sql.Join{Pos: call.Pos, Type: "inner", Left: left, Right: q.From}}
	q.Where = sql.And(q.Where, sql.Fill(call, "$1 = $2", sql.Reference(left.As, key), digest))
	sc.Note(call, "UNNEST in a subquery by a join with the different lists. It keeps all rows")
}

// isStored reports whether an expression is a column, or a part of one.
func isStored(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Index:
		return isStored(e.X)
	case *sql.Call:
		return (e.Name == "array_compact" || strings.HasPrefix(e.Name, "json_")) && len(e.Args) == 1 && isStored(e.Args[0])
	case *sql.Binary:
		return e.Op == "->" && isStored(e.X)
	}
	_, ok := e.(*sql.Column)
	return ok
}
