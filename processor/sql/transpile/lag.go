package transpile

import (
	"strconv"

	"github.com/watershed-db/watershed/processor/sql"
)

// LagOfLastPeer returns what Flink's streams make of a rewritten call of LAG. They take all rows of one time together, so each of these
// peers gets the value that the last of them would get.
func (r Rewriter) LagOfLastPeer(lag Typed) (Typed, error) {
	w := &rewriting{Rewriter: r}
	c := lag.Expr.(*sql.Call)
	back, ok := 1, true
	if len(c.Args) > 1 {
		back, ok = counted(Typed{Expr: c.Args[1]})
	}
	if !ok || back < 0 || lag.Type.isNested() || c.Over.IgnoreNulls {
		w.refuse(c, "LAG of a single value, by a constant number of rows", "LAG of this kind")
		return lag, w.err
	}
	n := sql.Fill(c, strconv.Itoa(back))
	over := func(frame sql.Frame, name string, args ...sql.Expr) sql.Expr {
		o := *c.Over
		frame.Pos = o.Pos
		o.Frame = &frame
		return &sql.Call{Pos: c.Pos, Name: name, Args: args, Over: &o}
	}
	// before returns the value so many rows before the end of a frame.
	before := func(frame sql.Frame, rows sql.Expr) sql.Expr {
		item := sql.Fill(c, "$1[$2 - $3]", over(frame, "array_agg", c.Args[0]), over(frame, "count"), rows)
		return &sql.Cast{Pos: c.Pos, X: item, To: w.holding(c, lag.Type)}
	}
	peers := sql.Frame{Range: true}
	earlier := lag.Expr // right for a row without peers
	if back > 1 {
		upToLast := over(sql.Frame{Range: true, From: sql.Bound{Side: -1}}, "count")
		upToOwn := over(sql.Frame{From: sql.Bound{Side: -1}}, "count")
		recent := sql.Frame{From: sql.Bound{Pos: c.Pos, Side: -1, Distance: n}}
		earlier = sql.Fill(c, "CASE WHEN $1 > $2 THEN $3 ELSE $4 END", upToLast, n, before(recent, sql.Fill(c, "$1 - ($2 - $3)", n, upToLast, upToOwn)), c)
	}
	lag.Expr = sql.Fill(c, "CASE WHEN $1 > $2 THEN $3 ELSE $4 END", over(peers, "count"), n, before(peers, n), earlier)
	return lag, w.err
}

// LagNotNull returns what Flink makes of a rewritten LAG whose default is never null. Its planner takes the result for NOT NULL, although
// the earlier row may have a null. Whether that stays null or becomes some value depends on the plan, so it fails here.
func (r Rewriter) LagNotNull(lag Typed) (Typed, error) {
	w := &rewriting{Rewriter: r}
	if lag.Type.kind == text {
		w.refuse(lag.Expr, "COALESCE(LAG(x) OVER (...), 'default'): only some of Flink's plans make an earlier null empty", "LAG of a text with a constant default")
	}
	fails := failing(lag.Expr, "Flink's LAG with a default can't give an earlier null")
	fails.Expr = &sql.Cast{Pos: lag.Expr.Place(), X: fails.Expr, To: w.holding(lag.Expr, lag.Type)}
	return fill(lag.Expr, lag.Type, "coalesce($1, $2)", lag, fails), w.err
}
