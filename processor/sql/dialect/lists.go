package dialect

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// joinLists rewrites a translated subquery that reads only UNNEST of an outer row's list. Its rows depend on the list, and not on which row
// has it. So it reads each different list of that relation once, and finds the row's own by a digest.
func (sc *scope) joinLists(q *sql.Select) {
	call := q.From.Call
	list := call.Args[0]
	owners := lists.Filter(sc.outer.relations, func(r *relation) bool {
		return hasPart(list, func(e sql.Expr) bool {
			c, ok := e.(*sql.Column)
			return ok && c.Path[0].Text == r.native
		})
	})
	if len(owners) != 1 || owners[0].input == nil {
		refuse(call, "a column of a table, a view or a query of WITH", "UNNEST of this value in a subquery is not supported")
	}
	if sc.outer.joins && !isStored(list) { // a side that an outer join lacks could give a list that no row has
		refuse(call, "it as a column of a view", "UNNEST of a computed value in a subquery of a join is not supported")
	}

	digest := sql.Fill(call, "sha256(to_json($1)::text)", list)
	different := rows{Select: &sql.Select{Pos: call.Pos, From: owners[0].input.readBy(call), GroupBy: []sql.Expr{digest}}}
	different.From.As = named(call, owners[0].native)
	key := different.add(digest, column{name: "digest"})
	value := different.add(sql.Fill(call, "any_value($1)", list), column{name: "list"})

	left := sc.addView(sc.freeName(call, "lists"), different).readBy(call)
	left.As = named(call, sc.freeAlias("list"))
	call.Args = []sql.Expr{reference(left.As, value)}
	q.From = &sql.From{Name: q.From.Name, Join: &sql.Join{Pos: call.Pos, Type: "inner", Left: left, Right: q.From}}
	q.Where = both(q.Where, sql.Fill(call, "$1 = $2", reference(left.As, key), digest))
	sc.note(call, "replaced: UNNEST in a subquery by a join with the different lists. It keeps all rows")
}

// isStored reports whether an expression is a column, or a part of one.
func isStored(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Index:
		return isStored(e.X)
	case *sql.Call:
		return e.Name == "array_compact" && isStored(e.Args[0])
	}
	_, ok := e.(*sql.Column)
	return ok
}
