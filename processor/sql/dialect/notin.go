package dialect

import (
	"github.com/watershed-db/watershed/processor/sql"
)

// notIn is x NOT IN (q) as a condition of WHERE, also over nulls. Its parameters are the anti join, x, the rows of q, and its nulls.
const notIn = "NOT $1 AND CASE WHEN $2 IS NULL THEN $3 ELSE $4 END = 0"

// exactNotIn returns a script's WHERE without the NOT IN that Watershed refuses since a side may be null. One null then decides on all
// rows, so they meet on one shard.
func (sc *scope) exactNotIn(where sql.Expr) sql.Expr {
	if and, ok := where.(*sql.Binary); ok && and.Op == "AND" {
		return &sql.Binary{Pos: and.Pos, Op: and.Op, X: sc.exactNotIn(and.X), Y: sc.exactNotIn(and.Y)}
	}
	not, ok := where.(*sql.Unary)
	if !ok || not.Op != "NOT" {
		return where
	}
	in, ok := not.X.(*sql.Subquery)
	if !ok || in.In == nil || isCall(in.In, "row") {
		return where
	}
	sc.note(in, "replaced: NOT IN by joins that have all rows on one shard, since a null would change them all. NOT EXISTS costs less")
	value := named(in, "listed_value")
	of := func(item string) *sql.Subquery {
		from := &sql.From{Name: sql.Name{Pos: in.Pos}, Query: in.Query, As: named(in, "listed_values"), Columns: []sql.Name{value}}
		return &sql.Subquery{Pos: in.Pos, Query: &sql.Select{Pos: in.Pos, Items: []sql.Item{{Expr: sql.Fill(in, item, reference(value))}}, From: from}}
	}
	match := of("$1")
	match.Exists = true
	match.Query.Where = sql.Fill(in, "$1 = $2", reference(value), in.In)
	return sql.Fill(in, notIn, match, in.In, of("count(*)"), of("count(*) FILTER (WHERE $1 IS NULL)"))
}
