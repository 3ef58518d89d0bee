package sqljob

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// processed is the one call of a processor's function that a source can have.
type processed struct {
	call  *sql.Call
	gives []sql.Item
}

// processorCall makes a call the function of the source whose columns it takes. Its result follows the rows from there, as a column does.
func (o *operand) processorCall(call *sql.Call) sql.Expr {
	named := slices.Compact(lists.Map(logical.ColumnsIn(call), o.relationOf))
	if len(named) != 1 {
		o.lost = cmp.Or(o.lost, notOfRecords(call))
		return call
	}
	asRead := &operand{planner: o.planner, relations: []*relation{{values: named[0].values}}}
	gives, err := asRead.process(o.functions[call.Name], call)
	o.lost = cmp.Or(o.lost, err)
	if o.lost != nil {
		return call
	}
	return named[0].follow(gives[0].Expr, call.Pos, false)
}

// process has the operand's source call a function, and returns the columns that this gives.
func (o *operand) process(f *sql.CreateFunction, call *sql.Call) ([]sql.Item, error) {
	bound := *call
	bound.Args = o.exprs(call.Args)
	if o.lost != nil {
		return nil, o.lost
	}
	return function{f}.process(&bound)
}

// function is that of a processor.
type function struct{ *sql.CreateFunction }

// tableFunction returns the rows that a function gives for each record.
func (p *planner) tableFunction(n *logical.TableFunction) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	if !o.rows.readsTopic() || o.rows.in.explodes {
		return nil, notOfRecords(n.Call)
	}
	gives, err := o.process(n.Function, n.Call)
	if err == nil {
		o.add(n.Gives, sql.Expressions(gives))
	}
	return o, err
}

func notOfRecords(call *sql.Call) error {
	return sql.Errorf(call, sql.Unsupported, "one call for each source of events, over its own columns and without UNNEST; a function can return several columns",
		"a processor's function can't be called here")
}

// process makes a bound call the function of the source whose columns it takes, and returns the columns that it gives.
func (f function) process(call *sql.Call) ([]sql.Item, error) {
	s := cmp.Or(columnOf(sql.FirstPart(call, func(e sql.Expr) bool { return columnOf(e) != nil })), new(column)).source
	foreign := func(e sql.Expr) bool { return scalar.Aggregates(e) || (columnOf(e) != nil && columnOf(e).source != s) }
	switch {
	case s != nil && s.processed != nil && sql.Equal(s.processed.call, call):
		return s.processed.gives, nil
	case s == nil || s.table || s.explodes || sql.FirstPart(call, foreign) != nil:
		return nil, notOfRecords(call)
	}
	takes, with := mapping(f, "takes"), mapping(call, "with")
	for i, def := range f.Takes {
		x, err := scalar.Translate(call.Args[i], sqltype.Type{}, s.scope)
		if err != nil {
			return nil, err
		}
		if x.Type.Kind == sqltype.List {
			return nil, sql.Errorf(def.Type, sql.Unsupported, "its members one by one, or a column of JSON", "a processor takes no nested values")
		}
		takes.add(text(def.Name, def.Name.Written, cmp.Or(typeNames[x.Type.Base()], "text")))
		with.add(formula(call.Args[i], def.Name.Written, x))
	}
	version := cmp.Or(optionAt(f.Options, "version"), &sql.Literal{Pos: f.Pos, Kind: sql.Number, Text: "1"})
	gives := mapping(f, "gives")
	s.node.add(tall(mapping(call, "process", text(f.Call, "call", f.Call.Text), optionValue(sql.Option{Pos: f.Pos, Value: version}, "version"), takes, with, gives)))
	s.processed, s.explodes = &processed{call: call}, true
	for _, def := range f.results() {
		c, err := s.given(def, gives)
		if err != nil {
			return nil, err
		}
		s.processed.gives = append(s.processed.gives, sql.Item{Expr: c.at(call), As: def.Name})
	}
	return s.processed.gives, nil
}

// results returns the fields that the function gives. A single one has the name of the processor's function, unless an option names it.
func (f function) results() []sql.ColumnDef {
	if f.Table != nil {
		return f.Table
	}
	_, name, _ := strings.Cut(f.Call.Text, ".")
	if own := optionAt(f.Options, "gives"); own != nil {
		name = own.Text
	}
	return []sql.ColumnDef{{Name: sql.Name{Pos: f.Name.Pos, Text: name, Written: name}, Type: f.Returns}}
}

// given adds a field to those that the source's function gives, and returns its column. Times and decimals come as texts.
func (s *source) given(def sql.ColumnDef, gives *node) (*column, error) {
	name := def.Name.Written
	if slices.ContainsFunc(s.columns, func(c *column) bool { return c.field == name }) {
		return nil, sql.Errorf(def.Name, sql.Unsupported, "another name for the function's result", "the function gives %s, which would hide that column of %s", name, s.create.Name.Written)
	}
	t, err := scalar.TypeOf(def.Type)
	if err != nil {
		return nil, err
	}
	if typeNames[t.Base()] == "" {
		t = sqltype.Type{Kind: sqltype.Text}
	}
	gives.add(text(def.Name, name, typeNames[t.Base()]))
	c, err := s.castColumn(&column{Expr: s.path(name).As(t)}, def.Type)
	c.name = def.Name.Text
	c.given = true
	return s.derive(name, c), err
}

// afterFunction takes from the stage's condition what needs its source's function, and returns that.
func (s *stage) afterFunction() sql.Expr {
	before, after := lists.Partition(sql.Conjuncts(s.where), func(e sql.Expr) bool { return s.in.needsFunction(e) != nil })
	if after != nil {
		s.where = sql.Conjunction(before)
	}
	return sql.Conjunction(after)
}
