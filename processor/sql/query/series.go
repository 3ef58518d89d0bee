package query

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// series is a call of a function that gives rows.
type series struct {
	id      string // equal for equal calls
	columns []Column
	// run calls out with each row that the function gives for a row of its scope.
	run func(row []crdt.Value, out sink) error
}

func isSeries(c *sql.Call) bool {
	return sql.IsSetFunction(c) || sql.IsCall(c, "unnest", "_pg_expandarray")
}

func (s scope) series(c *sql.Call) (*series, error) {
	switch {
	case c.Name == "generate_series":
		return s.progression(c)
	case c.Name == "unnest" && len(c.Args) > 1:
		return s.zip(c)
	case c.Name != "generate_subscripts" && sql.IsSetFunction(c):
		return s.setFunction(c)
	}
	if c.Name == "generate_subscripts" && len(c.Args) == 2 {
		if dimension, err := s.evaluate(c.Args[1], intType, "the dimension"); err != nil || (s.running && dimension != crdt.Int(1)) {
			return nil, cmp.Or[error](err, sql.Errorf(c.Args[1], sql.Unsupported, "1", "arrays have one dimension"))
		}
		c = &sql.Call{Pos: c.Pos, Name: c.Name, Args: c.Args[:1]}
	}
	if len(c.Args) != 1 {
		return nil, sql.Errorf(c, sql.UnknownFunction, "one array, of one dimension", "function %s does not exist for these arguments", c.Name)
	}
	array, err := s.argument(c, c.Args[0], sqltype.ArrayOf(textType))
	if err != nil {
		return nil, err
	}
	if array.Type.Is(sqltype.MapForm) && c.Name == "unnest" {
		return s.entries(c, &sql.Call{Pos: c.Pos, Name: scalar.Elements, Args: c.Args})
	}
	array.Expr = array.AsArray()
	// Each gives one or both of an item and its number.
	gives := map[string]span{"unnest": {0, 1}, "generate_subscripts": {1, 2}, "_pg_expandarray": {0, 2}}[c.Name]
	columns := []Column{{"x", array.Type.Element()}, {"n", scalar.Integer}}[gives.from:gives.to]
	return &series{id: c.Name + " " + array.String(), columns: columns, run: func(row []crdt.Value, out sink) error {
		v, err := array.eval(row)
		if err != nil {
			return err
		}
		if v.IsObject() {
			return sql.Errorf(c, badData, "", "%s is no array", show(v))
		}
		pair := make([]crdt.Value, 2)
		for pair[0] = range elements(v, array.Type) {
			pair[1] = crdt.Int(pair[1].Int() + 1)
			if err := cmp.Or(out(pair[gives.from:gives.to]), s.spend(c)); err != nil {
				return err
			}
		}
		return nil
	}}, nil
}

// progression translates generate_series, of numbers or of times.
func (s scope) progression(c *sql.Call) (*series, error) {
	args, stride, err := s.stepArguments(c)
	if err != nil {
		return nil, err
	}
	t := args[0].Type.Widened()
	over, values := s.over(c, t, t, args[len(args)-1].Type)
	advance, err := over.as(&sql.Binary{Pos: c.Pos, Op: "+", X: values[0], Y: cmp.Or(stride, values[2])}, t)
	if err != nil {
		return nil, err
	}
	order := sortKey{of: t}
	return &series{id: c.Name + idOf(args) + advance.String(), columns: []Column{{Type: t}}, run: func(row []crdt.Value, out sink) error {
		state := make([]crdt.Value, len(args)) // the value, the end, and perhaps the stride
		if err := evalAll(state, args, row); err != nil || slices.ContainsFunc(state, crdt.Value.IsNull) {
			return err
		}
		for {
			next, err := advance.eval(state)
			if err = cmp.Or(err, s.spend(c)); err != nil {
				return err
			}
			direction := order.compare(next, state[0])
			if direction == 0 {
				return sql.Errorf(c, sql.WrongValue, "", "the step of generate_series is zero")
			}
			if order.compare(state[0], state[1])*direction > 0 {
				return nil
			}
			if err := out(state[:1]); err != nil {
				return err
			}
			state[0] = next
		}
	}}, nil
}

// stepArguments translates the arguments of generate_series. A stride that is a constant interval is returned as it is: it may have months.
func (s scope) stepArguments(c *sql.Call) (args []*term, stride sql.Expr, err error) {
	wrong := sql.Errorf(c, sql.UnknownFunction, "generate_series(1, 10), or two times and an interval", "function generate_series does not exist for these arguments")
	if len(c.Args) != 2 && len(c.Args) != 3 {
		return nil, nil, wrong
	}
	written := append(slices.Clone(c.Args), &sql.Literal{Pos: c.Pos, Kind: sql.Number, Text: "1"})[:3]
	var computed *term
	if constant, ok := sql.AsInterval(written[2]); ok {
		stride = constant
	} else if computed, err = s.term(written[2], intType); err != nil {
		return nil, nil, err
	}
	if stride == nil && !computed.Type.IsInterval() {
		args, err = s.alike(written, c.Name)
		return args, nil, err
	}
	t, err := scalar.Common(written[:2], s.answer, c.Name)
	if err != nil || (!t.IsTime() && t.Base() != sqltype.Text) {
		return nil, nil, cmp.Or[error](err, wrong)
	}
	if !t.IsTime() || t.IsDate() {
		t = timeType
	}
	args, err = each(written[:2], func(e sql.Expr) (*term, error) { return s.as(e, t) })
	if computed != nil {
		args = append(args, computed)
	}
	return args, stride, err
}

// tableFunction translates a call after FROM. A function that gives one value gives one row.
func (l *level) tableFunction(f *sql.From) (t *table, err error) {
	switch c := f.Call; {
	case pgcatalog.Find("", c.Name+"()") != nil:
		return l.system(&sql.From{Name: sql.Name{Pos: c.Pos, Text: c.Name + "()"}})
	case isSeries(c):
		s, err := l.rows().series(c)
		if err == nil {
			s, err = l.inColumns(s, f)
		}
		if err != nil {
			return nil, err
		}
		t = &table{columns: s.columns, run: func(r request) error { return s.run(nil, r.row) }}
	default:
		if t, err = l.valuesList([][]sql.Expr{{c}}); err != nil {
			return nil, err
		}
		t.columns[0].Name = cmp.Or(f.As.Text, c.Name)
	}
	if f.Ordinality {
		t = withOrdinality(t)
	}
	return t, nil
}

func withOrdinality(t *table) *table {
	n := len(t.columns)
	return &table{columns: append(slices.Clone(t.columns), Column{"ordinality", intType}), run: func(r request) error {
		numbered := make([]crdt.Value, n+1)
		return t.run(request{row: func(row []crdt.Value) error {
			copy(numbered, row)
			numbered[n] = crdt.Int(numbered[n].Int() + 1)
			return r.row(numbered)
		}})
	}}
}

// expansion has the functions in a select list that give rows. They go side by side, and the shorter ones end in nulls.
type expansion struct {
	scope   // of their arguments
	calls   []*series
	current []crdt.Value
}

// add translates a call. x is nil where none may stand.
func (x *expansion) add(c *sql.Call) (scalar.Expr, error) {
	if x == nil {
		return scalar.Expr{}, sql.Errorf(c, sql.Unsupported, "it after FROM, or in the select list", "set-returning function %s is not allowed here", c.Name)
	}
	if sql.MakesRecords(c) {
		return scalar.Expr{}, sql.NoRecordColumns(c)
	}
	s, err := x.series(c)
	if err != nil {
		return scalar.Expr{}, err
	}
	i := len(x.calls)
	if x.computed[s.id] == "" {
		x.calls = append(x.calls, s)
		x.current = append(x.current, crdt.Null())
	}
	return x.compute(s.id, s.valueType(), ofGroups, func([]crdt.Value) (crdt.Value, error) { return x.current[i], nil }), nil
}

// valueType returns the type of its value.
func (s *series) valueType() sqltype.Type {
	t := s.columns[0].Type
	if len(s.columns) > 1 {
		names := lists.Map(s.columns, func(c Column) sqltype.Name { return sqltype.Name{Text: c.Name, Written: c.Name} })
		t = sqltype.Type{Kind: sqltype.List, Nested: &sqltype.Nested{Form: sqltype.RowForm, Names: names, Parts: typesOf(s.columns)}}
	}
	return t
}

// value returns a row of the function as one value.
func (s *series) value(row []crdt.Value) crdt.Value {
	if len(row) == 1 {
		return row[0]
	}
	var members []crdt.Value
	for i, c := range s.columns {
		members = append(members, crdt.Text(c.Name), row[i])
	}
	return crdt.ObjectOf(members...)
}

// expander is the step of an expansion.
type expander struct {
	*expansion
	next step
}

func (x expander) add(row []crdt.Value) error {
	return x.sideBySide(x.calls, row, x.current, func([]crdt.Value) error { return x.next.add(row) })
}

func (x expander) end() error { return x.next.end() }
