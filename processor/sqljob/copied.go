package sqljob

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A database has values that no expression can compute with, such as NaN and infinity. A column that the job only passes on carries them
// through every stage. In any other they fail where the record is read, since only that is reported.

// compute marks the columns of an expression, and those that they are made of, as more than passed on.
func compute(e sql.Expr) {
	sql.Walk(e, func(e sql.Expr) bool {
		if c := columnOf(e); c != nil && !c.computes {
			c.computes = true
			compute(c.of)
		}
		return true
	})
}

// markComputed marks the columns that a stage sorts or joins by. One with window functions or expiring rows copies nothing.
func (s *stage) markComputed(items []sql.Item) {
	var by []sql.Expr
	if s.ranking != nil {
		by = lists.Map(s.ranking.order, func(o sql.Order) sql.Expr { return o.Expr })
	}
	if s.join != nil {
		by = slices.Concat(by, s.join.sides[0].key, s.join.sides[1].key)
	}
	for _, e := range s.over.parts() {
		by = append(by, *e)
	}
	if s.over != nil || s.expire != nil || s.versions != nil {
		by = append(by, sql.Expressions(items)...)
	}
	for _, e := range append(by, s.eventTime) {
		compute(e)
	}
}

// copied marks x, the translation of an expression, if that is a database's column which may have special values and is only passed on.
func copied(e sql.Expr, x scalar.Expr) scalar.Expr {
	c := columnOf(e)
	if c == nil || c.computes {
		return x
	}
	for columnOf(c.of) != nil {
		c = columnOf(c.of)
	}
	mayBeSpecial := slices.Contains([]sqltype.Kind{sqltype.Float, sqltype.Decimal, sqltype.Timestamptz}, c.Type.Base()) || c.Type.Kind == sqltype.TimeOfDay
	if s := c.source; !mayBeSpecial || s == nil || !s.readsDatabase() || c.field == "" || c.field == s.time || strings.HasPrefix(c.field, "$") {
		return x
	}
	return scalar.Copied(x)
}

// readsDatabase reports whether a source has the changes of a table. A script's source says what its engine makes of other values.
func (s *source) readsDatabase() bool {
	ofTable := s.readsDebezium() || s.envelope == "upsert"
	return ofTable && s.mistyped == "" && !s.foreign
}
