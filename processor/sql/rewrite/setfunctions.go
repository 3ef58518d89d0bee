package rewrite

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file rewrites PostgreSQL's set-returning functions into UNNEST of an array that has their rows.

// givesRows reports whether an expression is a call of a set-returning function that the file's dialect has.
func (p *Pass) givesRows(e sql.Expr) bool {
	return sql.IsSetFunction(e) && p.Engine != transpile.Flink
}

// setCall is a translated call of a set-returning function.
type setCall struct {
	sql.SetFunction
	unnest  *sql.Call
	typ     transpile.Type // of the last column of unnest
	respell bool           // that column is JSON, and stands for its text
}

func (sc *Scope) setCall(c *sql.Call) setCall {
	s := setCall{SetFunction: sql.SetFunctionOf(c.Name)}
	if err := s.Check(c); err != nil {
		panic(err)
	}
	s.respell = s.OfJSON != "" && !sc.isNative()
	if s.respell {
		s.Array, s.Gives = s.OfJSON, "jsonb"
	}
	if s.Gives == "array" && !sc.isNative() { // the engine's rules have its regular expressions
		array := sc.Translate(c, c)
		s.unnest, s.typ = &sql.Call{Pos: c.Pos, Name: "unnest", Args: []sql.Expr{array.Expr}}, array.Type.Element()
		return s
	}
	args := lists.Map(c.Args, sc.Expr)
	exprs := lists.Map(args, func(x transpile.Typed) sql.Expr { return x.Expr })
	array := s.ArrayOf(c, exprs)
	switch s.Gives {
	case "":
		s.typ = sc.typeOfSeries(c, args)
	case "array": // the planner knows its elements
	default:
		s.typ = sc.TypeNamed(s.Gives)
	}
	s.unnest = &sql.Call{Pos: c.Pos, Name: "unnest", Args: []sql.Expr{array}}
	return s
}

// typeOfSeries returns what a script's engine gives for generate_series.
func (sc *Scope) typeOfSeries(c *sql.Call, args []transpile.Typed) (typ transpile.Type) {
	if sc.isNative() || len(args) < 2 {
		return typ
	}
	typ = sc.Engine.Common(args[0].Type, args[1].Type)
	switch {
	case typ.IsInstant() && sc.Zone != "":
		refuse(c, "timestamps without a zone", "generate_series in the session's time zone is not supported")
	case !typ.IsInteger() && !typ.IsTimestamp():
		refuse(c, "a CAST of both bounds to integers or timestamps", "generate_series of %s and %s is not supported", args[0].Type, args[1].Type)
	}
	return typ
}

// selectedRows translates a set-returning function in the items of a SELECT.
func (sc *Scope) selectedRows(c *sql.Call) (none transpile.Typed) {
	if !sc.isNative() && strings.HasPrefix(c.Name, "jsonb_array_elements") { // the engine's rules have those
		return none
	}
	s := sc.setCall(c)
	if len(s.Columns) > 1 || sql.MakesRecords(c) {
		refuse(c, "it after FROM: FROM t, "+c.Name+"(t.doc) AS e", "%s gives several columns, and is not supported here", c.Name)
	}
	x := transpile.Typed{Expr: s.unnest, Type: s.typ}
	if s.respell {
		return sc.over(textOfJSON(c), x)
	}
	return x
}

// selectedColumn translates (jsonb_each(doc)).key in the items of a SELECT. It returns nothing for other expressions.
func (sc *Scope) selectedColumn(e *sql.Index) (none transpile.Typed) {
	if !e.Dot || !sc.givesRows(e.X) {
		return none
	}
	s := sc.setCall(e.X.(*sql.Call))
	i := slices.Index(s.Columns, strings.ToLower(e.At.(*sql.Literal).Text))
	if i < 0 || len(s.Columns) < 2 {
		refuse(e, "key or value of jsonb_each; or the function after FROM", "this column of a set-returning function is not supported here")
	}
	x := transpile.Typed{Expr: &sql.Index{Pos: e.Pos, X: s.unnest, At: sql.Fill(e, strconv.Itoa(i+1))}, Type: s.typ}
	switch {
	case i == 0:
		x.Type = sc.TypeNamed("text")
	case s.respell:
		return sc.over(textOfJSON(e), x)
	}
	return x
}

func textOfJSON(at sql.Node) sql.Expr { return sql.Fill(at, "$1 #>> '{}'") }

// over translates an expression in which $1 is a translated value.
func (sc *Scope) over(e sql.Expr, x transpile.Typed) transpile.Typed {
	inner := sc.Binder.Scope()
	inner.Arguments = []transpile.Typed{x}
	return inner.Expr(e)
}

// setFunction translates a set-returning function after FROM into out, and gives its relation the columns.
func (sc *Scope) setFunction(f *sql.From, r *Relation, out *sql.From) {
	s := sc.setCall(f.Call)
	r.name = cmp.Or(r.name, f.Call.Name)
	out.Call = s.unnest
	names := s.Columns
	if names == nil {
		names = []string{r.name}
	}
	stored := lists.Map(names, func(name string) *Column { return Stored(Column{Name: name, Type: sc.TypeNamed("text")}) })
	last := len(stored) - 1
	stored[last].Type = s.typ
	if f.Ordinality {
		stored = append(stored, Stored(Column{Name: "ordinality", Type: sc.TypeNamed("bigint")}))
	}
	if !sql.MakesRecords(f.Call) {
		stored = sc.underNames(stored, f.Columns)
	}

	// Some columns are computed from the last one of UNNEST. That then has a name of its own, so that no USING can take it for them.
	computed := map[*Column]sql.Expr{}
	r.Columns = slices.Clone(stored)
	switch {
	case sql.MakesRecords(f.Call):
		r.Columns = slices.Replace(r.Columns, last, last+1, sc.fieldsOfRecord(f, computed)...)
	case s.respell:
		r.Columns[last] = Stored(Column{Name: stored[last].Name, Type: sc.TypeNamed("text")})
		computed[r.Columns[last]] = textOfJSON(f.Call)
	}
	if len(computed) > 0 {
		stored[last].Name = UnusedName("_json", r.Columns)
	}
	out.Columns = lists.Map(stored, func(c *Column) sql.Name { return sql.NameAt(f.Call, c.Name) })
	if len(names) == 1 && !sql.MakesRecords(f.Call) {
		r.whole = Stored(Column{Name: r.name, Type: r.Columns[0].Type})
	}
	r.Constant = func(c *Column) sql.Expr {
		read := func(c *Column) sql.Expr {
			return sql.Reference(sql.NameAt(f.Call, r.alias), sql.NameAt(f.Call, c.Name))
		}
		if c == r.whole {
			c = r.Columns[0]
		}
		if computed[c] == nil {
			return read(c)
		}
		return sc.over(computed[c], transpile.Typed{Expr: read(stored[last]), Type: s.typ}).Expr
	}
}

// fieldsOfRecord returns the columns that a query declares for an object of JSON, and adds their expressions over that object to a map.
func (sc *Scope) fieldsOfRecord(f *sql.From, computed map[*Column]sql.Expr) (columns []*Column) {
	if f.Columns == nil {
		panic(sql.NoRecordColumns(f.Call))
	}
	for i, name := range f.Columns {
		c := Stored(Column{Name: sc.Spelled(name).Text, Type: sc.Engine.TypeOf(f.Types[i])})
		computed[c] = sql.FieldOfRecord(&sql.Param{Pos: name.Pos, Number: 1}, sc.Spelled(name), f.Types[i])
		columns = append(columns, c)
	}
	return columns
}
