package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// setFunction translates a set-returning function as a job does: as the elements of an array.
func (s scope) setFunction(c *sql.Call) (*series, error) {
	f := sql.SetFunctionOf(c.Name)
	if err := f.Check(c); err != nil {
		return nil, err
	}
	if len(f.Columns) == 2 {
		return s.entries(c, f.ArrayOf(c, c.Args))
	}
	return s.elementsOf(c, f.ArrayOf(c, c.Args))
}

func (s scope) elementsOf(at sql.Node, array sql.Expr) (*series, error) {
	return s.series(&sql.Call{Pos: at.Place(), Name: "unnest", Args: []sql.Expr{array}})
}

// entries translates the elements of an array of pairs, as keys and values.
func (s scope) entries(at sql.Node, array sql.Expr) (*series, error) {
	pairs, err := s.elementsOf(at, array)
	if err != nil {
		return nil, err
	}
	return s.spread(at, pairs, []string{"key", "value"}, func(pair sql.Expr, i int) sql.Expr { return sql.Fill(at, fmt.Sprintf("$1[%d]", i+1), pair) })
}

// spread returns a series whose columns are computed from the one value of another.
func (p *planner) spread(at sql.Node, s *series, names []string, part func(value sql.Expr, i int) sql.Expr) (*series, error) {
	over, value := p.over(at, s.columns[0].Type)
	terms, err := each(upTo(len(names)), func(i int) (*term, error) { return over.result(part(value[0], i)) })
	if err != nil {
		return nil, err
	}
	columns := lists.Map(upTo(len(names)), func(i int) Column { return Column{names[i], terms[i].Type} })
	return &series{id: s.id + idOf(terms), columns: columns, run: func(row []crdt.Value, out sink) error {
		values := make([]crdt.Value, len(terms))
		return s.run(row, func(made []crdt.Value) error {
			taken, err := p.memory.evalAll(values, terms, made)
			defer p.memory.give(taken)
			if err != nil {
				return err
			}
			return out(values)
		})
	}}, p.memory.take(len(names) * columnBytes)
}

// inColumns returns a series with the columns that it has after FROM. There a record or a row has one for each member.
func (p *planner) inColumns(s *series, f *sql.From) (*series, error) {
	c, t := f.Call, s.columns[0].Type
	switch {
	case len(s.columns) > 1:
	case sql.MakesRecords(c) && f.Columns == nil:
		return nil, sql.NoRecordColumns(c)
	case sql.MakesRecords(c):
		names := lists.Map(f.Columns, func(n sql.Name) string { return n.Text })
		return p.spread(c, s, names, func(object sql.Expr, i int) sql.Expr { return sql.FieldOfRecord(object, f.Columns[i], f.Types[i]) })
	case t.Is(sqltype.RowForm):
		names := lists.Map(t.Nested.Names, func(n sqltype.Name) string { return n.Text })
		return p.spread(c, s, names, func(row sql.Expr, i int) sql.Expr { return sql.MemberOf(row, scalar.NameOf(t.Nested.Names[i], c.Pos)) })
	case sql.SetFunctionOf(c.Name).Columns != nil:
		s.columns[0].Name = sql.SetFunctionOf(c.Name).Columns[0]
	default:
		s.columns[0].Name = cmp.Or(f.As.Text, c.Name)
	}
	return s, nil
}

// zip translates unnest of several arrays. They go side by side, and the shorter ones end in nulls.
func (s scope) zip(c *sql.Call) (*series, error) {
	all, err := each(c.Args, func(array sql.Expr) (*series, error) { return s.elementsOf(c, array) })
	if err != nil {
		return nil, err
	}
	zipped := &series{id: "zip"}
	for _, one := range all {
		zipped.id += " " + one.id
		zipped.columns = append(zipped.columns, Column{c.Name, one.valueType()})
	}
	zipped.run = func(row []crdt.Value, out sink) error {
		return s.sideBySide(all, row, make([]crdt.Value, len(all)), out)
	}
	return zipped, nil
}

// sideBySide fills current with a value of each series in turn, and calls out. It streams the values of the first, and holds the others.
func (p *planner) sideBySide(all []*series, row, current []crdt.Value, out sink) error {
	memory := p.memory.part()
	defer memory.release()
	others, err := each(all[1:], func(s *series) (values []crdt.Value, _ error) {
		err := s.run(row, func(made []crdt.Value) error {
			values = append(values, s.value(made).Clone())
			return memory.take(sizeOf(made))
		})
		return values, err
	})
	if err != nil {
		return err
	}
	pass := func(first crdt.Value) error {
		clear(current)
		current[0] = first
		for i, values := range others {
			if len(values) > 0 {
				current[i+1] = values[0]
				others[i] = values[1:]
			}
		}
		return out(current)
	}
	err = all[0].run(row, func(made []crdt.Value) error { return pass(all[0].value(made)) })
	for err == nil && slices.ContainsFunc(others, func(values []crdt.Value) bool { return len(values) > 0 }) {
		err = pass(crdt.Null())
	}
	return err
}
