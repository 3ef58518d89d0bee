package rewrite

import (
	"github.com/watershed-db/watershed/processor/sql"
)

// x NOT IN (q) is an anti join, unless a side may be null. One null then decides on all rows, so they meet on one shard.

// NotInNote tells the author what that costs.
const NotInNote = "NOT IN by joins that keep all rows on one shard, since a null would change them all. NOT EXISTS costs less"

// exactNotIn returns a script's WHERE with NullTest beside each NOT IN. For Watershed's own SQL the planner adds that test, since it
// knows where none is needed.
func (sc *Scope) exactNotIn(where sql.Expr) sql.Expr {
	if and, ok := where.(*sql.Binary); ok && and.Op == "AND" {
		return &sql.Binary{Pos: and.Pos, Op: and.Op, X: sc.exactNotIn(and.X), Y: sc.exactNotIn(and.Y)}
	}
	not, ok := where.(*sql.Unary)
	if !ok || not.Op != "NOT" || sc.isNative() {
		return where
	}
	in, ok := not.X.(*sql.Subquery)
	if !ok || in.In == nil || sql.IsCall(in.In, "row") {
		return where
	}
	sc.Note(in, NotInNote)
	match := ofListed(in, "$1")
	match.Exists = true
	match.Query.Where = sql.Fill(in, "$1 = $2", listedValue(in), in.In)
	return sql.Fill(in, "NOT $1 AND $2", match, NullTest(in))
}

// NullTest returns the condition under which x NOT IN (q) is true, if no row of q equals x: q is empty, or neither side has a null.
func NullTest(in *sql.Subquery) sql.Expr {
	return sql.Fill(in, "CASE WHEN $1 IS NULL THEN $2 ELSE $3 END = 0", in.In, ofListed(in, "count(*)"), ofListed(in, "count(*) FILTER (WHERE $1 IS NULL)"))
}

func listedValue(at sql.Node) *sql.Column { return sql.Reference(sql.NameAt(at, "listed_value")) }

// ofListed returns a subquery that selects an item from the rows after IN. $1 stands for their value.
func ofListed(in *sql.Subquery, item string) *sql.Subquery {
	value := listedValue(in)
	from := &sql.From{Name: sql.Name{Pos: in.Pos}, Query: in.Query, As: sql.NameAt(in, "listed_values"), Columns: value.Path}
	return &sql.Subquery{Pos: in.Pos, Query: &sql.Select{Pos: in.Pos, Items: []sql.Item{{Expr: sql.Fill(in, item, value)}}, From: from}}
}
