package sqljob

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// function is a CREATE FUNCTION.
type function struct {
	*sql.CreateFunction
	open bool // its body is being bound
}

// processed is the one call of a processor's function that a source can have.
type processed struct {
	call  *sql.Call
	gives []sql.Item
}

func (p *planner) defineFunction(f *sql.CreateFunction) error {
	name := f.Name.Text
	if p.functions[name] != nil || scalar.IsAggregate(&sql.Call{Name: name, Declared: true}) {
		return sql.Errorf(f.Name, sql.WrongValue, "another name", "function %q already exists", name)
	}
	for _, o := range f.Options {
		if path := strings.Join(o.Path, "."); path != "version" && (path != "gives" || f.Table != nil) {
			return sql.Errorf(o, sql.WrongValue, "version; or gives, for the name of a single result", "a function has no option %s", strict.Shorten(path))
		}
	}
	p.functions[name] = &function{CreateFunction: f}
	return nil
}

// ownCall binds a call of a declared function.
func (b *binder) ownCall(f *function, call *sql.Call) sql.Expr {
	if f.Call != nil && f.Table == nil {
		return b.processorCall(f, call)
	}
	bound := b.arguments(f, call)
	switch {
	case b.err != nil:
	case f.Table != nil:
		b.err = sql.Errorf(call, sql.Unsupported, "it after FROM: LATERAL TABLE("+call.Name+"(...))", "%s returns a table", call.Name)
	case f.open:
		b.err = sql.Errorf(call, sql.Unsupported, "", "%s calls itself", call.Name)
	default:
		parameters := new(relation)
		for i, def := range f.Takes {
			parameters.items = append(parameters.items, sql.Item{Expr: bound.Args[i], As: def.Name})
		}
		inner := &binder{planner: b.planner, names: namespace{parameters}}
		f.open = true
		body := inner.record(sql.CopyInZone(f.Body, call.Zone))
		f.open = false
		b.err = inner.err
		return &sql.Cast{Pos: call.Pos, X: body, To: f.Returns}
	}
	return call
}

// processorCall binds a call where the relation that it names was read. Its result follows the rows from there, as a column does.
func (b *binder) processorCall(f *function, call *sql.Call) sql.Expr {
	var named namespace
	sql.Walk(call, func(e sql.Expr) bool {
		named = append(named, b.names.having(e)...)
		return true
	})
	if named = slices.Compact(named); len(named) != 1 {
		b.arguments(f, call) // it reports an unknown name
		b.err = cmp.Or(b.err, notOfRecords(call))
		return call
	}
	asRead := *named[0]
	asRead.path = nil
	inner := &binder{planner: b.planner, names: namespace{&asRead}}
	bound := inner.arguments(f, call)
	var gives []sql.Item
	b.err = inner.err
	if b.err == nil {
		gives, b.err = f.process(bound)
	}
	if b.err != nil {
		return call
	}
	return named[0].mention(gives[0], call.Pos).Expr
}

// arguments returns a call whose arguments are bound, and have the types of the parameters.
func (b *binder) arguments(f *function, call *sql.Call) *sql.Call {
	if len(call.Args) != len(f.Takes) || call.Distinct || call.Filter != nil || call.OrderBy != nil || call.Over != nil {
		names := lists.Map(f.Takes, func(def sql.ColumnDef) string { return def.Name.Written })
		b.err = sql.Errorf(call, sql.UnknownFunction, call.Name+"("+strings.Join(names, ", ")+")", "function %s does not exist for these arguments", call.Name)
		return call
	}
	bound := &sql.Call{Pos: call.Pos, Name: call.Name, Declared: true}
	for i, arg := range call.Args {
		bound.Args = append(bound.Args, &sql.Cast{Pos: arg.Place(), X: b.bind(arg), To: f.Takes[i].Type})
	}
	return bound
}

// tableFunction joins the rows that a function returns to the operand's, and returns their columns.
func (p *planner) tableFunction(o *operand, from *sql.From) ([]sql.Item, error) {
	f := p.functions[from.Call.Name]
	switch {
	case f == nil || f.Table == nil:
		return nil, sql.Errorf(from.Call, sql.UnknownFunction, "UNNEST, or a CREATE FUNCTION with RETURNS TABLE", "table function %q does not exist", strict.Shorten(from.Call.Name))
	case from.Ordinality:
		return nil, sql.Errorf(from.Call, sql.Unsupported, "a number among its columns", "WITH ORDINALITY of a function is not supported")
	case !o.rows.readsTopic() || o.rows.in.sharesOffsets():
		return nil, notOfRecords(from.Call)
	}
	b := &binder{planner: p, names: o.names}
	bound := b.arguments(f, from.Call)
	if b.err != nil {
		return nil, b.err
	}
	return f.process(bound)
}

func notOfRecords(call *sql.Call) error {
	return sql.Errorf(call, sql.Unsupported, "one call for each source of events, over its own columns and without UNNEST; a function can return several columns",
		"a processor's function can't be called here")
}

// process makes a bound call the function of the source whose columns it takes, and returns the columns that it gives.
func (f *function) process(call *sql.Call) ([]sql.Item, error) {
	s := cmp.Or(columnOf(first(call, func(e sql.Expr) bool { return columnOf(e) != nil })), new(column)).source
	foreign := func(e sql.Expr) bool { return scalar.Aggregates(e) || (columnOf(e) != nil && columnOf(e).source != s) }
	switch {
	case s != nil && s.processed != nil && sql.Equal(s.processed.call, call):
		return s.processed.gives, nil
	case s == nil || s.table || s.sharesOffsets() || first(call, foreign) != nil:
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
	s.processed = &processed{call: call}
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
func (f *function) results() []sql.ColumnDef {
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
	before, after := take(sql.Conjuncts(s.where), func(e sql.Expr) bool { return s.in.needsFunction(e) != nil })
	if after != nil {
		s.where = allOf(before)
	}
	return allOf(after)
}
