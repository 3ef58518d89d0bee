package sqljob

import (
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// unnest returns a row for each element of a list.
func (p *planner) unnest(n *logical.Unnest) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	element, err := o.explode(o.expr(n.List))
	if err == nil {
		o.add([]*logical.Column{n.Element}, []sql.Expr{element})
	}
	return o, err
}

// explode gives each of the operand's rows once for each element of a list over its stage, and returns that element.
func (o *operand) explode(list sql.Expr) (element sql.Expr, _ error) {
	if o.lost != nil {
		return nil, o.lost
	}
	if err := o.leaveSessions(&list); err != nil {
		return nil, err
	}
	err := o.advance(func(s *stage) (rows *stage, err error) {
		rows, element, err = o.explodeStage(s, list)
		return rows, err
	})
	return element, err
}

// leaveSessions makes the bounds of grouped sessions values like others, since a session has only one row. It rewrites an expression to be
// over the new stage.
func (o *operand) leaveSessions(e *sql.Expr) error {
	s := o.rows
	if s.windows == nil || s.windows.call.Kind != logical.Session || (s.cuts() && !s.combines()) {
		return nil
	}
	if s.combines() {
		if err := o.advance(func(s *stage) (*stage, error) { return s.close(e) }); err != nil {
			return err
		}
	}
	rows, move := o.rows.fork(nil)
	o.rows, *e = rows, move(*e)
	o.move(move)
	return nil
}

// explodeStage returns a row for each element of a list in each row of a stage, and that element. A topic's records are exploded as they
// are read. Other rows hand their list to a next stage.
func (p *planner) explodeStage(s *stage, list sql.Expr) (_ *stage, element sql.Expr, err error) {
	switch {
	case p.inPipe:
		return nil, nil, sql.Errorf(list, sql.Unsupported, sourcemap.ViewAndSink, "a pipe writes at most one record for each that it reads")
	case s.windows != nil && s.windows.call.Kind == "session":
		return nil, nil, sql.Errorf(list, sql.Unsupported, "UNNEST in the query that SESSION reads, or after GROUP BY", "UNNEST between SESSION and its GROUP BY is not supported")
	case s.readsTopic() && !s.in.table && !s.in.explodes:
		x, err := scalar.Translate(list, sqltype.Type{}, s.in.scope)
		s.in.setExplode(mapping(list, "explode", formula(list, "of", x)))
		c := &column{Expr: scalar.OfPart(untyped(plan.ItemField), x.Type.Element()), name: "element", field: plan.ItemField}
		return s, s.in.derive(c.field, c).at(list), err
	case s.cuts() && !s.combines():
		return nil, nil, sql.Errorf(list, sql.Unsupported, "it in a view, and windows of that view", "UNNEST of these windows is not supported")
	case s.combines() && s.needsBounds(list):
		if s, err = s.close(&list); err != nil {
			return nil, nil, err
		}
	}
	next, err := s.close()
	if err != nil {
		return nil, nil, err
	}
	// The list is a call that no query can name, so nothing else reads its column, whose name will stand for an element.
	c, err := s.newColumn(&next.in.columns, list, "element")
	use(c.at(list))
	s.exploded = true
	next.in.setExplode(text(list, "explode", c.name))
	return next, (&column{Expr: scalar.OfPart(untyped(c.name), c.Type.Element()), name: c.name}).at(list), err
}
