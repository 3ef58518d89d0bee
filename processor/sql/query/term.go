package query

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// term is a translated expression over a row.
type term struct {
	scalar.Expr
	meter   *pace.Meter
	at      sql.Node
	program *expr.Program // nil while the query is described
	bare    bool          // it is a value of the row as it is
}

// The rows that a field can be of.
const (
	ofRelation = "c"
	ofGroup    = "g"
)

// field returns the expression that reads value i of a row.
func (p *planner) field(of string, i int, t scalar.Type) scalar.Expr {
	b := expr.Binding{Slot: i, Type: expr.Number | expr.Null, Time: t.Kind == scalar.Time}
	switch {
	case t.Kind == scalar.Int:
		b.Numbers = expr.Integers
	case t.Kind == scalar.Float:
		b.Numbers = expr.Floats
	case t.Kind == scalar.Decimal && t.Scale >= 0:
		b.Numbers, b.Scale = expr.Decimals, t.Scale
	case t.Kind != scalar.Decimal: // its uses are checked in SQL's terms already
		b.Type = expr.Any | expr.List
	}
	name := of + strconv.Itoa(i)
	p.fields[name] = b
	return scalar.Field(t, name)
}

// term translates an expression. One that has no type of its own gets want.
func (p *planner) term(e sql.Expr, want scalar.Type, s scalar.Scope) (*term, error) {
	x, err := scalar.Translate(e, want, s)
	if err != nil {
		return nil, err
	}
	if x.Type.Kind == scalar.Unknown {
		x.Type = want
	}
	return p.compile(x, e)
}

// typed is term for an expression that must be of one type. what names its place.
func (p *planner) typed(e sql.Expr, want scalar.Type, s scalar.Scope, what string) (*term, error) {
	t, err := p.term(e, want, s)
	if err != nil {
		return nil, err
	}
	if t.Type.Kind != want.Kind && t.Type.Kind != scalar.Any {
		return nil, sql.Errorf(e, sql.WrongType, want.String(), "%s is %s", what, t.Type)
	}
	t.Type = want
	return t, nil
}

func newChecker() expr.Checker {
	return expr.Checker{Version: 2, SQLNulls: true, WideDecimals: true,
		HasFunction: func(string) bool { return true }, IsAggregate: func(string) bool { return false }}
}

func (p *planner) compile(x scalar.Expr, at sql.Node) (*term, error) {
	t := &term{Expr: x, meter: p.meter, at: at}
	if !p.running {
		return t, nil
	}
	fields := expr.Scope{What: "the row", Field: func(path []string) (expr.Binding, string) { return p.fields[path[0]], "" }}
	t.bare = x.Path() != nil
	if t.bare { // most are, and a read of one key would spend its time parsing them
		t.program, _ = expr.Named(x.Path(), fields)
		return t, nil
	}
	parsed, problem := p.checker.Parse(x.String(), "the expression")
	if problem != nil {
		return nil, sql.Errorf(at, sql.TooComplex, problem.Expected, "%s", problem.What)
	}
	program, problems := p.checker.Check(parsed, expr.Use{Where: "the expression", Scope: fields, Want: expr.Any | expr.List})
	if problems != nil {
		return nil, sql.Errorf(at, sql.WrongValue, problems[0].Expected, "%s", problems[0].What)
	}
	t.program = program
	return t, nil
}

// eval returns the term's value, as a Column of its type holds it.
func (t *term) eval(row []crdt.Value) (crdt.Value, error) {
	if !t.bare {
		defer t.meter.Stop()
		if err := t.meter.Check(); err != nil {
			return crdt.Null(), err
		}
	}
	v, err := t.program.Eval(row)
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

func conform(at sql.Node, v crdt.Value, t scalar.Type) (crdt.Value, error) {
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
