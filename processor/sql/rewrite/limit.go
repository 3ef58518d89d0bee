package rewrite

import "github.com/watershed-db/watershed/processor/sql"

// Limit is a condition that keeps only the first places of a ranking: place = N, place < N or place <= N.
type Limit struct {
	Place    sql.Expr
	Op       string
	N        int64
	Mirrored bool // it is written with the number first
}

// LimitOf returns the Limit that a condition is, if its Place is a ranking's. The caller must check that.
func LimitOf(e sql.Expr) (_ Limit, ok bool) {
	c, ok := e.(*sql.Binary)
	if !ok {
		return Limit{}, false
	}
	l := Limit{Place: c.X, Op: c.Op}
	l.N, ok = sql.WholeNumber(c.Y)
	if !ok {
		l = Limit{Place: c.Y, Op: sql.Mirrored[c.Op], Mirrored: true}
		l.N, ok = sql.WholeNumber(c.X)
	}
	return l, ok && (l.Op == "=" || l.Op == "<" || l.Op == "<=")
}

// Last returns the last place that the condition keeps.
func (l Limit) Last() int64 {
	if l.Op == "<" {
		return l.N - 1
	}
	return l.N
}
