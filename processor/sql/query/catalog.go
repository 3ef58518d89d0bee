package query

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// binding is the bind.Catalog of a query that is being described. It types an expression by translating it, wherever it stands.
type binding struct{ *planner }

// stored is what a logical.Table stands for.
type stored struct {
	from   *sql.From
	fields []*logical.Field // one for each column of its table
}

// bind makes the query's plan.
func (p *planner) bind() (err error) {
	defer p.memory.release()
	p.tables, p.Parts = map[*logical.Table]stored{}, 0
	p.plan, err = bind.Query(p.ctx, p.sel, binding{p})
	return err
}

// Table implements bind.Catalog.
func (b binding) Table(f *sql.From) (*bind.Source, error) {
	t, err := b.named(f)
	if err != nil {
		return nil, err
	}
	source := &bind.Source{Table: &logical.Table{Declaration: &sql.CreateSource{Name: f.Name}}}
	fields, listed := fieldsOf(source.Table, t.columns), listedOf(t.columns, t.own)
	source.Fields = lists.Map(listed, func(i int) *logical.Field { return fields[i] })
	for i, field := range fields {
		if t.own != nil && !slices.Contains(listed, i) {
			source.Hidden = append(source.Hidden, field)
		}
	}
	b.tables[source.Table] = stored{f, fields}
	return source, nil
}

// fieldsOf returns a field for each column. of is nil for those of a function.
func fieldsOf(of *logical.Table, columns []Column) []*logical.Field {
	return lists.Map(columns, func(c Column) *logical.Field {
		return &logical.Field{Table: of, Name: c.Name, Origin: c.Name, Type: c.Type}
	})
}

// anywhere returns a scope that takes every column, aggregate and window function. What is misplaced shows when the plan is translated.
func (b binding) anywhere() scope {
	l := b.level(surroundings{})
	l.onlyTypes = true
	s := scope{level: l, windows: &windowing{scope: l.rows()}}
	s.sets = &expansion{scope: s}
	return s
}

// Series implements bind.Catalog.
func (b binding) Series(f *sql.From) ([]*logical.Field, error) {
	t, err := b.anywhere().tableFunction(f)
	if err != nil {
		return nil, err
	}
	return fieldsOf(nil, t.columns), nil
}

// TypeOf implements bind.Catalog.
func (b binding) TypeOf(e sql.Expr, want sqltype.Type) (sqltype.Type, error) {
	t, err := b.anywhere().term(e, want)
	switch {
	case err != nil:
		return sqltype.Type{}, err
	case t.Type.Kind == sqltype.Unknown:
		return textType, nil
	}
	return t.Type, nil
}

// CommonType implements bind.Catalog.
func (b binding) CommonType(list []sql.Expr, what string) (sqltype.Type, error) {
	written := lists.Map(list, func(e sql.Expr) sql.Expr {
		if c := logical.ColumnOf(e); c != nil && c.Constant != nil {
			return c.Constant
		}
		return e
	})
	return scalar.Common(written, b.anywhere().answer, what)
}

// Aggregates implements bind.Catalog.
func (binding) Aggregates(e sql.Expr) bool { return isAggregate(e) }

// partBytes is about what a plan takes for each step of its binding.
const partBytes = 48

// Count implements bind.Catalog.
func (b binding) Count(at sql.Node) error {
	b.Parts++
	return cmp.Or(b.count(at), b.memory.take(partBytes))
}

// typeOfGroups is answer for an aggregate or for grouping, where only its type is asked for.
func (s scope) typeOfGroups(c *sql.Call) (scalar.Expr, error) {
	if isGrouping(c) {
		return s.compute("", scalar.Integer, 0, nil), nil
	}
	return s.rows().aggregate(c, false, func(a *aggregation) (scalar.Expr, error) { return s.compute("", a.gives, 0, nil), nil })
}

// Explain returns the query's logical plan as text.
func (q *Query) Explain() string { return (&logical.Deriver{InQuery: true}).Explain(q.plan) }
