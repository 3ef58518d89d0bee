package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// filter returns the rows that a filter keeps.
func (p *planner) filter(n *logical.Filter) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	if _, beforeSessions := n.Input.(*logical.Window); !beforeSessions && o.rows.cutsSessions() {
		o.rows.counts = sql.And(o.rows.counts, o.expr(n.Where))
		return o, nil
	}
	if logical.ReadsClock(n.Where) {
		return o, o.filterByClock(n.Where)
	}
	if err := o.keep(n.Where); err != nil {
		return nil, err
	}
	if j, ok := n.Input.(*logical.Join); ok && j.OfValue && j.Type == logical.Left && o.rows.equatesValue() {
		o.rows.join.typ = logical.Inner
	}
	return o, nil
}

// keep keeps the operand's rows for which a condition is true. That may be nil, and does not read the clock.
func (o *operand) keep(where sql.Expr) error {
	where = o.expr(where)
	return o.advance(func(s *stage) (*stage, error) { return s.filter(where) })
}

// filter returns the rows for which a condition is true. That may be nil.
func (s *stage) filter(where sql.Expr) (_ *stage, err error) {
	if s.ranking.explodes() || (s.grouped && s.needsBounds(where)) || (s.over != nil && where != nil) {
		if s, err = s.close(&where); err != nil {
			return nil, err
		}
	}
	if s.grouped {
		s.having = sql.And(s.having, where)
	} else {
		s.where = sql.And(s.where, where)
	}
	if s.readsTopic() && !s.cuts() && s.in.needsFunction(where) != nil {
		where = s.afterFunction()
		if s, err = s.close(&where); err != nil {
			return nil, err
		}
		s.where = where
	}
	return s, nil
}

// cutsSessions reports whether the stage's rows are still records, each in its session.
func (s *stage) cutsSessions() bool {
	return !s.grouped && s.windows != nil && s.windows.node != nil && s.windows.call.Kind == "session"
}

// equatesValue reports whether the left join with a subquery keeps only rows that equal the subquery's value, as in x = (SELECT max(x) ...).
// An inner join gives the same rows, and has the equality in its key. So a new value meets only the rows that have it.
func (s *stage) equatesValue() bool {
	pair, ok := s.join.pair(s.where)
	if !ok || columnOf(pair[1]) == nil || s.join.sides[0].in.needsFunction(pair[0]) != nil {
		return false
	}
	a, errA := s.typeOf(pair[0])
	b, errB := s.typeOf(pair[1])
	short := slices.Contains([]sqltype.Kind{sqltype.Int, sqltype.Float, sqltype.Decimal, sqltype.Timestamptz}, a.Base()) // a text may be too long for a key
	return errA == nil && errB == nil && short && a.Base() == b.Base() && a.Scale == b.Scale
}
