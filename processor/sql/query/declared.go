package query

import (
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// maxCallDepth bounds the calls of declared functions within each other.
const maxCallDepth = 100

// declared returns the CREATE FUNCTION that a call names, or nil. The source is asked once, and only for a name that is not built in.
func (p *planner) declared(c *sql.Call) (*sql.CreateFunction, error) {
	f, known := p.functions[c.Name]
	source, ok := p.source.(FunctionFinder)
	if known || p.running || !ok || scalar.RefuseUnknown(c) == nil {
		return f, nil
	}
	p.meter.Stop()
	defer p.meter.Start()
	f, err := source.FindFunction(p.ctx, c.Name)
	if err != nil {
		return nil, err
	}
	p.functions[c.Name] = f
	return f, nil
}

// inline translates a call of a declared function as its body.
func (s scope) inline(f *sql.CreateFunction, c *sql.Call) (scalar.Expr, error) {
	switch {
	case f.Body == nil:
		return scalar.Expr{}, sql.Errorf(c, sql.Unsupported, "a materialized view that calls it", "a query can't call a processor's function, which %s is", c.Name)
	case s.callDepth == maxCallDepth:
		return scalar.Expr{}, sql.Errorf(c, sql.TooComplex, "none that calls itself", "more than %d functions within each other", maxCallDepth)
	}
	body, known := s.bodies[c]
	if !known { // a part that is translated again must be the same node; see question
		var err error
		if body, err = f.Inline(c); err != nil {
			return scalar.Expr{}, err
		}
		s.bodies[c] = body
	}
	s.callDepth++
	defer func() { s.callDepth-- }()
	return s.translate(body, sqltype.Type{})
}
