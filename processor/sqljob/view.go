package sqljob

import (
	"cmp"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// view returns the rows of a view. One with several readers gets a closed stage, of which each has a fork.
func (p *planner) view(v *logical.View) (*operand, error) {
	s, shared := p.shared[v.Query]
	if !shared {
		var err error
		if s, err = p.rowsOfView(v); err != nil {
			return nil, err
		}
		// What has no stage yet, or is completed by its reader, is planned anew for each.
		shared = p.readers[v.Query] > 1 && !s.readsTopic() && (s.combines() || !s.cuts())
		if shared || s.ranking.explodes() {
			if s, err = s.reader(); err != nil {
				return nil, err
			}
		}
	}
	if shared {
		p.shared[v.Query] = s
		s, _ = s.fork(s.windows.next())
	}
	return p.readerOf(v, s)
}

// readerOf returns the rows of a view's stage under the view's columns.
func (p *planner) readerOf(v *logical.View, s *stage) (*operand, error) {
	values := sql.Expressions(s.items[:len(v.Own)])
	for _, c := range v.Bounds {
		bound := s.windows.find(c.Name.Text)
		if bound == nil { // its windows have become columns
			return nil, bind.MisplacedBound(v, c.Name.Text)
		}
		values = append(values, bound.at(v))
	}
	o := &operand{planner: p, rows: s, alias: cmp.Or(v.Alias, v.Name.Text)}
	o.add(v.Columns(), values)
	return o, nil
}

// rowsOfView plans the query of a view. A stage that ends in it gets its name. A materialized one is planned under its own options.
func (p *planner) rowsOfView(v *logical.View) (*stage, error) {
	declared := v.Declaration
	if declared != nil {
		defer func(ofReader []sql.Option) { p.options = ofReader }(p.options)
		p.options = declared.Options
	}
	s, err := p.rowsOf(v.Query)
	if err == nil && declared != nil {
		s, _, err = s.declare(declared, p.HasUniqueKey(v))
	}
	if err == nil && declared != nil {
		p.views.claim(declared, s)
		s, err = p.imported.keepStage(declared, s)
	}
	if err == nil && s.combines() {
		s.name = cmp.Or(s.name, v.Name.Text, v.Alias)
	}
	return s, err
}
