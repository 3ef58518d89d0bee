package query

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// evaluator computes a value from a row.
type evaluator = func(row []crdt.Value) (crdt.Value, error)

// term is a translated expression over a row.
type term struct {
	scalar.Expr
	meter   *pace.Meter
	at      sql.Node
	needs   origins
	program evaluator // nil while the query is described
	bare    bool      // it is a value of the row as it is
}

// field is a name in translations.
type field struct {
	expr.Binding
	needs origins
}

// What a field can be of.
const (
	ofRelation = "c"
	ofGroup    = "g"
	ofFunction = "f"
)

func bindingOf(t sqltype.Type) expr.Binding {
	b := expr.Binding{Type: expr.Number | expr.Null, Time: t.IsTime()}
	switch {
	case t.Kind == sqltype.Int:
		b.Numbers = expr.Integers
	case t.Kind == sqltype.Float:
		b.Numbers = expr.Floats
	case t.Kind == sqltype.Decimal && t.Scale >= 0:
		b.Numbers, b.Scale = expr.Decimals, t.Scale
	case t.Kind != sqltype.Decimal: // its uses are checked in SQL's terms already
		b.Type = expr.Any | expr.List
	}
	return b
}

// field returns the expression that reads value i of a row.
func (l *level) field(of string, i int, t sqltype.Type, needs origins) scalar.Expr {
	name := of + strconv.Itoa(i)
	b := bindingOf(t)
	b.Slot = i
	l.fields[name] = field{b, needs}
	return scalar.Field(t, name)
}

// compute returns an expression for what no job can write. Two with the same id are equal, as GROUP BY needs; "" equals no other.
func (l *level) compute(id string, t sqltype.Type, needs origins, f evaluator) scalar.Expr {
	name, known := l.computed[id]
	if !known || id == "" {
		name = ofFunction + strconv.Itoa(len(l.fields))
		b := bindingOf(t)
		b.Compute = f
		l.fields[name] = field{b, needs}
		l.computed[id] = name
	}
	return scalar.Field(t, name)
}

// apply returns the call of a function in Go.
func (l *level) apply(function string, t sqltype.Type, args []*term, f evaluator) scalar.Expr {
	return l.compute(function+idOf(args), t, needsOf(args), func(row []crdt.Value) (crdt.Value, error) {
		values := make([]crdt.Value, len(args))
		taken, err := l.memory.evalAll(values, args, row)
		defer l.memory.give(taken)
		if err != nil {
			return crdt.Null(), err
		}
		return f(values)
	})
}

// idOf returns a text that is equal for equal terms.
func idOf(terms []*term) string {
	return "(" + strings.Join(lists.Map(terms, (*term).String), ", ") + ")"
}

func needsOf(terms []*term) (all origins) {
	for _, t := range terms {
		all |= t.needs
	}
	return all
}

func (l *level) needs(x scalar.Expr) (all origins) {
	for _, name := range x.Fields() {
		all |= l.fields[name].needs
	}
	return all
}

func (s scope) translate(e sql.Expr, want sqltype.Type) (scalar.Expr, error) {
	return s.reader.Translate(e, want, s.answer)
}

// term translates an expression. One that has no type of its own gets want.
func (s scope) term(e sql.Expr, want sqltype.Type) (*term, error) {
	x, err := s.translate(e, want)
	if err != nil {
		return nil, err
	}
	if x.Type.Kind == sqltype.Unknown {
		x.Type = want
	}
	return s.compile(x, e)
}

// typed is term for an expression that must be of one type. what names its place.
func (s scope) typed(e sql.Expr, want sqltype.Type, what string) (*term, error) {
	t, err := s.term(e, want)
	switch {
	case err != nil:
		return nil, err
	case t.Type.Kind == sqltype.Any:
		t.Type = want
	case t.Type.Base() != want.Base():
		return nil, sql.Errorf(e, sql.WrongType, sql.CastOrOther, "%s must be %s, not %s", what, want, t.Type)
	}
	return t, nil
}

// result translates an expression that may be of any type. One that has none is a text.
func (s scope) result(e sql.Expr) (*term, error) {
	t, err := s.term(e, sqltype.Type{})
	if err == nil && t.Type.Kind == sqltype.Unknown {
		t.Type = textType
	}
	return t, err
}

func (s scope) results(list []sql.Expr) ([]*term, error) { return each(list, s.result) }

// as translates an expression, and gives it a type that it has in common with others.
func (s scope) as(e sql.Expr, t sqltype.Type) (*term, error) {
	x, err := s.reader.TranslateAs(e, t, s.answer)
	if err != nil {
		return nil, err
	}
	return s.compile(x, e)
}

// alike translates expressions to the type that they have in common. what names their place.
func (s scope) alike(list []sql.Expr, what string) ([]*term, error) {
	t, err := scalar.Common(list, s.answer, what)
	if err != nil {
		return nil, err
	}
	return each(list, func(e sql.Expr) (*term, error) { return s.as(e, t) })
}

// condition returns nil for a nil expression.
func (s scope) condition(e sql.Expr, clause string) (*term, error) {
	if e == nil {
		return nil, nil
	}
	return s.typed(e, boolType, "the condition of "+clause)
}

// each maps a list, up to the first error.
func each[E, T any](list []E, f func(E) (T, error)) (out []T, err error) {
	out = make([]T, len(list))
	for i, e := range list {
		if out[i], err = f(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func newChecker() expr.Checker {
	return expr.Checker{SQLNulls: true, IsAggregate: func(string) bool { return false }}
}

func (l *level) compile(x scalar.Expr, at sql.Node) (*term, error) {
	if x.Type.Wide { // as a float it would lose its units, which a view keeps
		x = x.As(sqltype.Of(sqltype.Decimal))
	}
	t := &term{Expr: x, meter: l.meter, at: at, needs: l.needs(x)}
	if !l.running {
		return t, nil
	}
	if path := x.Path(); path != nil { // most are, and a read of one key would spend its time parsing them
		f := l.fields[path[0]]
		t.program = f.Compute
		t.bare = f.Compute == nil
		if t.bare {
			t.program = func(row []crdt.Value) (crdt.Value, error) { return row[f.Slot], nil }
		}
		return t, nil
	}
	fields := expr.Scope{What: "the row", Field: func(path []string) (expr.Binding, string) { return l.fields[path[0]].Binding, "" }}
	parsed, problem := l.checker.Parse(x.String(), "the expression")
	if problem != nil {
		return nil, sql.Errorf(at, sql.TooComplex, problem.Expected, "%s", problem.What)
	}
	program, problems := l.checker.Check(parsed, expr.Use{Where: "the expression", Scope: fields, Want: expr.Any | expr.List})
	if problems != nil {
		return nil, sql.Errorf(at, sql.WrongValue, problems[0].Expected, "%s", problems[0].What)
	}
	t.program = program.Eval
	return t, nil
}

// eval returns the term's value, as a Column of its type holds it.
func (t *term) eval(row []crdt.Value) (crdt.Value, error) {
	if !t.bare {
		if err := t.meter.Check(); err != nil {
			return crdt.Null(), err
		}
	}
	v, err := t.program(row)
	if err != nil {
		return v, cmp.Or(t.meter.Check(), t.failure(err)) // a search may have been interrupted
	}
	return conform(t.at, v, t.Type)
}

// holds reports whether a condition is true of a row. A nil term is true of all.
func (t *term) holds(row []crdt.Value) (bool, error) {
	if t == nil {
		return true, nil
	}
	v, err := t.eval(row)
	return v.Bool() && err == nil, err
}

// evalAll computes the terms into values.
func evalAll(values []crdt.Value, terms []*term, row []crdt.Value) (err error) {
	for i, t := range terms {
		if values[i], err = t.eval(row); err != nil {
			return err
		}
	}
	return nil
}

func conform(at sql.Node, v crdt.Value, t sqltype.Type) (crdt.Value, error) {
	v, ok := Conform(v, t)
	if !ok {
		return v, sql.Errorf(at, badData, "", "%s is no %s", show(v), t)
	}
	return v, nil
}

func show(v crdt.Value) string { return strict.Shorten(string(v.AppendJSON(nil))) }

// failure returns a failed evaluation as an error of the query.
func (t *term) failure(err error) error {
	failed, ok := errors.AsType[*expr.EvalError](err)
	if !ok {
		return err
	}
	code, what := badData, failed.Reason
	switch failed.Code {
	case expr.ByZero:
		code = divisionByZero
	case expr.OutOfRange:
		code = outOfRange
	}
	if failed.Text != "" {
		what += ": " + failed.Text
	}
	return sql.Errorf(cmp.Or(t.Origin(failed.At-1), t.at.Place()), code, "", "%s", what)
}
